// Finds the names that share a file, in the source and in the target. Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "cli/copy/node.h"

namespace cairn::copying {

class HardLinks {
 public:
  // The copy of the first name of a file.
  struct First {
    std::string path;
    std::optional<FileId> target;  // Unset if there is none.
    timespec source_change_time{};
  };
  using Link = std::function<void(const First&)>;

  // Returns true for the first name of the file, which the caller must copy and pass to Finish().
  // For any other, `link` runs once that has happened.
  bool Visit(const Stat& source, Link link);
  void Finish(const Stat& source, const First& first);

  // Returns false if another file of the source has already found this target file as its copy.
  bool Claim(const Stat& source, const Stat& target);

 private:
  struct Group {
    nlink_t unvisited = 0;  // The group is forgotten when all names are visited.
    std::optional<First> first;
    std::vector<Link> waiting;
  };

  absl::Mutex mu_;
  std::map<FileId, Group> groups_ ABSL_GUARDED_BY(mu_);
  std::map<FileId, FileId> claims_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::copying
