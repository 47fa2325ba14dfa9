// What a restore knows about one path: the entries at and below it, and what exists at the target.
#pragma once

#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cairn/v1/trash.pb.h"

namespace cairn {

struct TrashTree {
  // Their paths are relative to the top, whose own entries have the path "". For a pattern, the
  // top is the directory before its first wildcard.
  std::vector<v1::TrashItem> items;
  std::vector<v1::TrashGap> gaps;
  std::map<uint64_t, uint64_t> deletion_sizes;  // As in ListTrashResponse.
  std::set<uint64_t> written;  // Entries whose files a program had open for writing.
  size_t named_depth = 0;      // Number of names in the pattern, or 0.
  std::string top_path;        // Begins as near to the mount point as the caller can list.
  bool is_live_directory = false;
  bool is_in_place = true;
  bool supports_filters = true;  // As in ListTrashResponse.
  std::function<std::optional<struct stat>(const std::string& path)> stat_target;
  std::function<std::string(const std::string& path)> acl_of_target;
  // Whether the target has a database for this journal, or a journal for this database.
  std::function<bool(const v1::TrashItem& item)> has_foreign_partner;

  // Returns whether the user has named the item, and not only a directory above it.
  bool IsNamed(const v1::TrashItem& item) const {
    const auto slashes = static_cast<size_t>(std::ranges::count(item.path(), '/'));
    return (item.path().empty() ? 0 : slashes + 1) == named_depth;
  }
  // Saves the system call where the listing already tells that the name is free.
  std::optional<struct stat> FindAtTarget(const v1::TrashItem& item) const {
    const bool is_free = is_in_place && !item.is_in_removed_directory() && !item.is_taken();
    return is_free ? std::nullopt : stat_target(item.path());
  }
  // Returns the last directory of the top's path if it has come back, here or elsewhere, or null.
  const v1::TrashItem* FindRestoredTop() const {
    const v1::TrashItem* top = nullptr;
    for (const v1::TrashItem& item : items) {
      if (item.path().empty() && (top == nullptr || item.id() > top->id())) top = &item;
    }
    return top != nullptr && top->is_restored() ? top : nullptr;
  }
  bool HasTargetDirectory(const std::string& path) const {
    const std::optional<struct stat> found = stat_target(path);
    return found && S_ISDIR(found->st_mode);
  }
};

inline std::string ParentInTrashTree(const std::string& path) {
  const size_t slash = path.rfind('/');
  return path.substr(0, slash == std::string::npos ? 0 : slash);
}

}  // namespace cairn
