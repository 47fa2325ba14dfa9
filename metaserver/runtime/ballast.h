// Room on a metaserver's disk that nobody else can take: a file that stands for it. When the disk
// is full, whoever filled it, the file goes, so that users can remove theirs. It comes back when
// there is room again.
#pragma once

#include <atomic>
#include <string>

#include "common/clock.h"
#include "common/file.h"

namespace cairn {

class Ballast {
 public:
  // `files` must outlive it.
  Ballast(FileSystem& files, const std::string& directory)
      : files_(files), directory_(directory), path_(directory + "/ballast") {}

  // Looks at the disk: makes the file, or removes it. Returns the time until the next call.
  Duration Tend();
  // Removes it if the disk is full: before a server starts, which writes a little.
  void GiveWay();

  // The room is for those who remove something: nothing else is to be taken. Thread-safe.
  bool is_given_up() const { return is_given_up_; }

 private:
  void Take(uint64_t size_bytes);
  void GiveUp(uint64_t available_bytes);

  FileSystem& files_;
  const std::string directory_;
  const std::string path_;
  bool is_whole_ = false;                                      // confined to whoever tends
  Deadline next_attempt_ = Deadline::After(Duration::zero());  // the same
  std::atomic<bool> is_given_up_{false};
};

}  // namespace cairn
