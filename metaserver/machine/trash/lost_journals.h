// Marks a removed database as incomplete when its journal leaves the trash without it. Pure.
#pragma once

#include <string_view>

#include "cairn/v1/trash_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Does nothing unless the entry is a journal that was deleted together with its database, and
// that is closed. An open one can still apply its log.
void RecordLostJournal(InodeId directory, std::string_view name, const v1::TrashEntry& journal,
                       MetadataTransaction& txn);

}  // namespace cairn
