// Restores a named database and its journals with one job, so that they appear together or not at
// all.
#pragma once

#include <utility>
#include <vector>

#include "cli/trash/undo_plan.h"
#include "cli/trash/undo_scope.h"

namespace cairn {

// Moves each journal that has its own step into the step of its database. A job that takes several
// entries keeps their names, so this does nothing for a restore to another place.
void JoinJournalSteps(const std::vector<std::pair<const UndoScope*, UndoPlan*>>& plans);

// Turns the addressed request of such a step into a merge of exactly its entries.
Status SelectWithJournals(const MountCaller& mount, const UndoStep& step,
                          v1::RestoreTrashRequest& request);

}  // namespace cairn
