// Refuses a restore under a running database server. Its processes open files by path, so they
// would write some pages to the removed files, and others to the restored ones.
#pragma once

#include <vector>

#include "cli/trash/deletions.h"
#include "cli/trash/undo_scope.h"

namespace cairn {

Status CheckServersHaveClosed(const UndoScope& scope, const std::vector<TrashDeletion>& deletions);

}  // namespace cairn
