// Tells which entries of the trash a restore job takes. Pure.
#pragma once

#include <vector>

#include "cairn/v1/trash_records.pb.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

bool PassesFilter(const v1::TrashFilter& filter, const v1::TrashEntry& entry);
// Does not check where the entry lies.
bool FitsSelection(const v1::TrashSelection& selection, const v1::TrashEntry& entry);

// The restores whose results have not appeared yet.
class RunningRestores {
 public:
  static Result<RunningRestores> Load(const ReadView& view);

  // Also true for entries that the same deletions have in other directories.
  bool MayNeed(const v1::TrashEntry& entry) const;

 private:
  std::vector<v1::TrashSelection> selections_;
};

}  // namespace cairn
