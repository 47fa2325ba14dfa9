// A disk in memory that meets a passing error, with what a server does about that: each opening of
// its stores gets a real ShortageWatch, whose verdict must be that the disk only pauses.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "tests/common/forgetful_files.h"
#include "tests/common/shortage_episode.h"

namespace cairn::shortage {

// A write that fails may have written some sectors. A flush that fails loses unsynced sectors, and
// the cache goes on showing them. Confined to the run.
class ShortDisk {
 public:
  // Both must outlive the object. `ended` may be empty, and hears once that an opening has ended.
  ShortDisk(Episode& episode, ForgetfulFiles& medium, std::function<void()> ended = nullptr);
  ~ShortDisk();

  // Returns the files of the next opening. `below` leads to the medium.
  FileSystem& Attach(FileSystem& below, bool unclean_boot);
  // The stores have recovered. The kernel then evicts its cache, so that it hides nothing.
  void NoteOpened();
  // The process is gone: what it still calls neither counts nor fails.
  void Detach();

  // The stores cannot go on. It is a violation unless the watch takes that for a shortage.
  void End(const Status& failure);
  bool has_ended() const { return has_ended_; }
  // A flush has failed, and no opening has succeeded since.
  bool cache_lost() const { return cache_lost_; }
  // Returns the time until the next opening, which doubles as that of a server does.
  Duration NextRest();

 private:
  class Opening;
  class ShortFile;

  Episode& episode_;
  ForgetfulFiles& medium_;
  const std::function<void()> ended_;
  std::vector<std::unique_ptr<Opening>> openings_;  // Files of earlier ones may still be open.
  Opening* current_ = nullptr;
  bool has_ended_ = false;
  bool cache_lost_ = false;
  Duration rest_{};
};

}  // namespace cairn::shortage
