#include "cli/mirror/staging.h"

#include <fcntl.h>

#include <cerrno>
#include <cstdio>
#include <memory>

#include "absl/strings/numbers.h"
#include "cli/copy/work_stack.h"

namespace cairn::mirroring {
namespace {

using copying::Change;

class Placement {
 public:
  Placement(const Node& staging, copying::CopyReport& report)
      : staging_(staging), report_(report) {}

  void Add(const Change& directory, Node opened) {
    copying::GrantOwner(opened, S_IRWXU);
    const auto parent = std::make_shared<Node>(std::move(opened));
    for (const auto& child : directory.children) {
      if (child.second.holds_staged)
        tasks_.Push([this, parent, &child] { Place(*parent, child.first, child.second); });
    }
  }
  void Run(int jobs) { tasks_.Run(jobs); }

 private:
  void Place(const Node& parent, const std::string& name, const Change& change) {
    if (!change.staged_name.empty()) {
      errno = 0;
      report_.moved_files += copying::TakeStaged(change, staging_, parent, name);
      if (errno == EXDEV) report_.needs_whole_walk = true;
    } else if (change.is_new) {
      (void)::mkdirat(parent.get(), name.c_str(), S_IRWXU);
    }
    if (change.children.empty()) return;
    Result<Node> below = copying::OpenAt(parent.get(), name, O_PATH | O_DIRECTORY);
    if (below) Add(change, *std::move(below));
  }

  const Node& staging_;
  copying::CopyReport& report_;
  copying::WorkStack tasks_;
};

}  // namespace

void PlaceStagedFiles(const Change& root, const Node& target, const Node& staging, int jobs,
                      copying::CopyReport& report) {
  if (!root.holds_staged) return;
  Result<Node> opened = copying::Reopen(target, O_PATH);
  if (!opened) return;
  Placement placement(staging, report);
  placement.Add(root, *std::move(opened));
  placement.Run(jobs);
}

Result<std::map<uint64_t, std::string>> ListStagedFiles(const Node& staging) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, copying::ListNames(staging));
  std::map<uint64_t, std::string> files;
  for (const std::string& name : names) {
    uint64_t inode = 0;
    if (absl::SimpleAtoi(name.substr(name.find('-') + 1), &inode)) files[inode] = name;
  }
  return files;
}

Status RemoveStagedLinks(const Node& staging) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, copying::ListNames(staging));
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const auto file, copying::StatAt(staging.get(), name));
    if (file && !S_ISDIR(file->st_mode) && file->st_nlink > 1)
      RETURN_IF_ERROR(copying::RemoveTree(staging, name));
  }
  return OkStatus();
}

}  // namespace cairn::mirroring
