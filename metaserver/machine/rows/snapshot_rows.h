// The rows of snapshots (decision 0050). Pure.
//
//   ~ <directory:8> <era:8>                 SnapshotRow
//   m <slot:4>                              the key of that row
//   } <directory:8> <era:8>                 empty: it is being taken or removed
//   C <directory:8>                         SnapshotSchedule
//   h <key> 0x00 <until:8>                  SavedRow: the `i` or `d` row until that era began
//   I <directory:8> <era:8> <key of that>   empty: no newer snapshot of the directory holds it
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr size_t kMostSnapshotsOfDirectory = 1000;

// These two come after all other keys. They are often scanned to their end, and such a scan steps
// over every tombstone up to the next row.
inline constexpr std::string_view kSnapshotPrefix = "~";
inline constexpr std::string_view kUnsettledSnapshotPrefix = "}";
inline constexpr std::string_view kSchedulePrefix = "C";
std::string SnapshotPrefix(InodeId directory);
std::string SnapshotKey(InodeId directory, uint64_t era);
std::string SnapshotSlotKey(uint32_t slot);
std::string UnsettledSnapshotKey(InodeId directory, uint64_t era);
std::string ScheduleKey(InodeId directory);
std::string SavedRowPrefix(std::string_view key);
std::string SavedRowKey(std::string_view key, uint64_t until);
std::string SavedRowListPrefix(InodeId directory, uint64_t era);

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

// All steps of a command take effect, or none. Those that take snapshots share one new era, which
// asks for a sync, and each snapshot has the era before that.
//
// TAKE fails with kBusy while a living session has a delegation in the tree or writes a file of it
// that the command does not list as recalled (rule S2). A command takes one of a directory. It
// fails with kExists for a name that is taken. With the nonce of the snapshot that has the name, it
// does nothing. FINISH and REMOVE change the directory, so its leases must be recalled.
// COLLECT must wait until an era has passed that began after REMOVE (rule S7).
Result<v1::Outcome> RunSnapshotCommand(const v1::Command& command, MetadataTransaction& txn);

// Returns the delegated directories and the files with writers that TAKE has to know of.
Result<std::vector<InodeId>> FindBusyInodes(const ReadView& view, InodeId directory);
// Returns whether the inode is the directory, or has a name below it.
Result<bool> LiesInTree(const ReadView& view, InodeId inode, InodeId directory);

}  // namespace cairn
