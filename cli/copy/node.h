// System calls on the files of a tree. All are relative to an open directory and follow no symbolic
// link, so a user who changes the tree meanwhile cannot lead a copy out of it. Errors name the
// operation but not the path.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/descriptor.h"
#include "common/status.h"

namespace cairn::copying {

using Stat = struct stat;
using FileId = std::pair<dev_t, ino_t>;

inline FileId IdOf(const Stat& status) {
  return {status.st_dev, status.st_ino};
}
inline uint64_t SizeOf(const Stat& status) {
  return static_cast<uint64_t>(status.st_size);
}
inline uint64_t AllocatedBytes(const Stat& status) {
  return static_cast<uint64_t>(status.st_blocks) * 512;
}
inline bool IsSparse(const Stat& status) {
  return AllocatedBytes(status) < SizeOf(status);
}
int64_t Nanoseconds(const timespec& time);

// An open file of any type, and its attributes at the time of the open.
struct Node {
  Descriptor descriptor;
  Stat status{};

  int get() const { return descriptor.get(); }
  // Leads to this very file, even if it is a symbolic link or was opened with O_PATH.
  std::string ProcPath() const;
  Node Duplicate() const;
};

// Returns the error of a system call that has returned `result`.
Status Check(int64_t result, std::string_view what);

inline bool IsLackOfSpace(const Status& failure) {
  return failure.code() == ErrorCode::kNoSpace || failure.code() == ErrorCode::kQuotaExceeded;
}

// Opens a directory that the user has named, and so follows symbolic links.
Result<Node> OpenRoot(const std::string& path);
// Reading does not change the access time, if the caller may ask for that.
Result<Node> OpenAt(int directory, const std::string& name, int flags, mode_t new_mode = 0600);
Result<Node> Reopen(const Node& node, int flags);
// Opens a relative path with O_PATH. The empty path is `root` itself.
Result<Node> OpenBelow(int root, std::string_view path);
Result<std::optional<Stat>> StatAt(int directory, const std::string& name);
Result<std::string> ReadLink(int directory, const std::string& name);
// Returns the names that are `wanted`, sorted. It may stop once it has `enough` of them.
Result<std::vector<std::string>> ListNames(
    const Node& directory, size_t enough = SIZE_MAX,
    const std::function<bool(const std::string&)>& wanted = nullptr);

// Gives the owner these permissions, unless the caller is root. A later error shows a failure.
void GrantOwner(const Node& node, mode_t permissions);
// Keeps the state that root writes in a user's directory accessible to that user.
void CopyOwner(const Node& directory, const Node& file);
// Removes the entry with everything below it, but enters no other file system. It may be missing.
Status RemoveTree(const Node& directory, const std::string& name);
// Returns the directory or the nearest of its parents that matches, opened with O_PATH.
std::optional<Node> FindAbove(const Node& directory,
                              const std::function<bool(const Node&)>& matches);
// Returns whether `ancestor` is the directory or one of its parents.
bool LiesIn(const Node& directory, FileId ancestor);
bool IsOnCairn(const Node& node);
// Returns UINT64_MAX if the file system does not say.
uint64_t AvailableBytes(const Node& node);
// Fails if the file system no longer answers, or the directory has gone.
Status CheckResponds(const Node& directory);

// Replaces a small file atomically and durably. Only its owner can read it, unless it `is_public`.
Status SaveFileAt(const Node& directory, const std::string& name, std::string_view contents,
                  bool is_public = false);
Result<std::optional<std::string>> LoadFileAt(const Node& directory, const std::string& name);

}  // namespace cairn::copying
