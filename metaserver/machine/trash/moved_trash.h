// The trash of a directory moves with it. This hides the entries from those who could not reach
// them in the place where they were removed (decision 0061). Pure.
#pragma once

#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "metaserver/machine/rows/trash_rows.h"

namespace cairn {

// The directory `moved` has just left `old_parent`. Records in it which entries are hidden.
void HideTrashOfMoved(const ReadView& view, InodeId old_parent, uint64_t last_entry,
                      v1::InodeRecord& moved);

// Thread-compatible. Its arguments must outlive it.
class TrashVisibility {
 public:
  TrashVisibility(const ReadView& view, const v1::Caller& caller, bool is_of_export)
      : view_(view), caller_(caller), is_of_export_(is_of_export) {}

  bool Shows(InodeId directory, const v1::TrashEntry& entry) const;

 private:
  struct LastHidden {
    uint64_t from_exports = 0;
    uint64_t from_others = 0;
  };

  LastHidden FindLastHidden(InodeId directory) const;

  const ReadView& view_;
  const v1::Caller& caller_;
  const bool is_of_export_;
  mutable absl::flat_hash_map<InodeId, LastHidden> known_;
};

}  // namespace cairn
