// The walk from a directory up to the root:
//
//   for (AncestorWalk at(view, directory); at; at.Up()) {
//     ASSIGN_OR_RETURN(const v1::InodeRecord record, at.LoadDirectory());
//   }
#pragma once

#include <optional>
#include <set>
#include <utility>

#include "namespace/rows/rows.h"

namespace cairn {

// Reads a row only on request, so a caller can stop at an id without a read. Thread-compatible.
class AncestorWalk {
 public:
  // With `visited`, the walk adds each directory to that set, and ends at one that is already in
  // it. That ends a cycle in corrupt rows, and lets several walks skip their common ancestors.
  AncestorWalk(const ReadView& view, InodeId start, std::set<InodeId>* visited = nullptr)
      : view_(view), visited_(visited), next_(start) {
    Up();
  }

  explicit operator bool() const { return id_ != InodeId(); }
  InodeId id() const { return id_; }  // 0 after the end.

  // Returns nullopt if the row is missing.
  Result<std::optional<v1::InodeRecord>> FindInode() {
    auto row = FindInodeRow(view_, id_);
    if (row && *row) next_ = InodeId((*row)->parent());
    return row;
  }
  // Fails if the row is missing or is not a directory.
  Result<v1::InodeRecord> LoadDirectory() {
    auto row = cairn::LoadDirectory(view_, id_);
    if (row) next_ = InodeId(row->parent());
    return row;
  }
  // Continues through a row that is stored elsewhere, such as in the trash.
  void UseRow(const v1::InodeRecord& row) { next_ = InodeId(row.parent()); }

  // Moves to the parent. Ends the walk after the root, or if the current row was not read.
  void Up() {
    if (id_ == kRootInode) next_ = InodeId();
    id_ = std::exchange(next_, InodeId());
    if (*this && visited_ != nullptr && !visited_->insert(id_).second) id_ = InodeId();
  }

 private:
  const ReadView& view_;
  std::set<InodeId>* visited_;
  InodeId id_;
  InodeId next_;
};

}  // namespace cairn
