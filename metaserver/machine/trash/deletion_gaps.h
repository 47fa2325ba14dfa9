// Records where the trash lacks names of a deletion, so that its restore can report them. The row
// of a deletion lives for as long as entries refer to it. Pure.
#pragma once

#include <optional>
#include <string>

#include "cairn/v1/trash_records.pb.h"
#include "common/ids.h"
#include "namespace/rows/transaction.h"

namespace cairn {

using DeletionGap = v1::TrashedDeletion::Gap;

// Only such entries refer to a deletion's row. There are none before cluster version 4.
bool IsRemoval(const v1::TrashEntry& entry);
std::string TrashedDeletionKey(const v1::TrashEntry& entry);
std::optional<v1::TrashedDeletion> FindTrashedDeletion(const ReadView& view,
                                                       const std::string& key);

// A placeholder is a hold, or the entry of a restored directory.
enum class DeletionReference { kEntry, kPlaceholder };
void ReferenceDeletion(const std::string& key, DeletionReference kind, MetadataTransaction& txn);
void ReleaseDeletion(const std::string& key, DeletionReference kind, MetadataTransaction& txn);

// Counts a name of the directory as missing. Does nothing if its deletion has no row.
void AddDeletionGap(InodeId directory, const v1::TrashEntry& entry, DeletionGap::Cause cause,
                    MetadataTransaction& txn);

}  // namespace cairn
