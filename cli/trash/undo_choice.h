// Decides which deletion a restore undoes (decision 0057). It changes nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/trash/deletions.h"
#include "cli/trash/trash_tree.h"
#include "common/status.h"

namespace cairn {

// What the user has said besides the path.
struct UndoCriteria {
  uint64_t entry = 0;
  std::vector<std::string> deletions;
  std::optional<uint64_t> since_ms;
  std::optional<std::string> program;
};

struct UndoChoice {
  std::vector<TrashDeletion> chosen;  // Only their wanted items. Empty if the choice is unclear.
  std::vector<TrashDeletion> others;  // Further deletions that the user may have meant.
};

// Both lists are empty if there is nothing to restore. The result points into `tree`.
// kNotFound: none of the ids occurs. kPermission: the caller may not restore the named entry.
Result<UndoChoice> ChooseUndo(const TrashTree& tree, const UndoCriteria& criteria);

}  // namespace cairn
