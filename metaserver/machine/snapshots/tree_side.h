// One side of a comparison: a snapshot of a directory, or the directory as it is now. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/records.pb.h"
#include "namespace/rows/read_view.h"
#include "namespace/snapshot_ids.h"

namespace cairn {

// It knows only of the names that the caller could list. Its functions take the number that an
// inode has on any side. Thread-compatible. `view` is a PastView, and it and `caller` must outlive
// this.
class TreeSide {
 public:
  TreeSide(const ReadView& view, uint32_t slot, InodeId top, const v1::Caller& caller)
      : view_(view), slot_(slot), top_(top), caller_(caller) {}

  InodeId NumberOf(InodeId inode) const { return InodeInSlot(slot_, LiveInodeOf(inode)); }
  Result<std::optional<v1::InodeRecord>> Find(InodeId inode) const;

  // Returns what the paths of the directory's names begin with: nothing for the top, and otherwise
  // its path and a slash. It is unset if the directory is outside the tree, or cannot be listed.
  Result<std::optional<std::string>> FindPrefix(InodeId directory);
  // Returns the path of an inode that has one name, and holds it in its row.
  Result<std::optional<std::string>> FindOnlyPath(const v1::InodeRecord& inode);
  // Returns all of them, for which it may have to read the directories that the inode is in.
  Result<std::vector<std::string>> FindPaths(const v1::InodeRecord& inode);
  // Returns whether a path was withheld, because the caller may not list a directory on it.
  bool has_hidden() const { return has_hidden_; }

 private:
  struct Place {
    std::optional<std::string> prefix;  // It is unset if the caller cannot get through it.
    bool can_list = false;
    bool is_inside = false;  // It lies in the tree, whatever the caller may see.
  };
  Place PlaceOf(const v1::InodeRecord& directory, const Place& above) const;

  const ReadView& view_;
  const uint32_t slot_;
  const InodeId top_;
  const v1::Caller& caller_;
  std::map<InodeId, Place> places_;
  bool has_hidden_ = false;
};

}  // namespace cairn
