// The rows of snapshots (decision 0050). Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr size_t kMostSnapshotsOfDirectory = 1000;

std::string SavedRowPrefix(std::string_view key);
std::string SavedRowKey(std::string_view key, uint64_t until);

Result<std::optional<v1::SnapshotRow>> FindSnapshotOfSlot(const ReadView& view, uint32_t slot);
// These two return the oldest first, in any state.
Result<std::vector<v1::SnapshotRow>> FindSnapshots(const ReadView& view, InodeId directory);
Result<std::vector<v1::SnapshotRow>> FindUnsettledSnapshots(const ReadView& view, size_t most);
// Returns the era of the newest snapshot of the cover that holds rows. A removed one does so until
// it has a cursor: from its first COLLECT, or from REMOVE if it was not shown.
Result<std::optional<uint64_t>> FindNewestSnapshot(const ReadView& view, const v1::Cover& cover);
// Returns whether it is found in `.snapshots`.
bool IsShown(const v1::SnapshotRow& snapshot);
// Returns kNotFound unless such a snapshot is shown.
Result<v1::SnapshotRow> LoadShownSnapshot(const ReadView& view, InodeId directory,
                                          std::string_view name);
// Returns the number that its top directory has.
InodeId RootOf(const v1::SnapshotRow& snapshot);

// The message says what is wrong with the name.
Status CheckSnapshotName(std::string_view name);

// Returns whether the inode is the directory, or has a name below it.
Result<bool> LiesInTree(const ReadView& view, InodeId inode, InodeId directory);

}  // namespace cairn
