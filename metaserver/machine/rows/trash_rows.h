// The rows of the trash, and its clock (decision 0052). One that does not parse counts as absent,
// as in all of the books. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/trash_records.pb.h"
#include "common/cluster_version.h"
#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"
#include "namespace/rows/schema.h"

namespace cairn {

inline constexpr uint32_t kDefaultTrashSeconds = 24 * 3600;
inline constexpr uint32_t kMostTrashSeconds = 3650 * kDefaultTrashSeconds;
inline constexpr int kMostTrashEntriesOfName = 10;
// Removals without a deletion id belong together if there is no longer pause between them.
inline constexpr uint64_t kLongestRemovalPauseMs = 60'000;
// The trash's clock advances by at most so much at once, however far the leader's has jumped.
inline constexpr uint64_t kLongestTrashClockStepMs = uint64_t{15} * 60'000;

std::string TrashQueueKey(const v1::TrashEntry& entry);

v1::TrashedName FindTrashedName(const ReadView& view, InodeId directory, std::string_view name);
// It finds each directory, and each file that is a user of a layer.
std::optional<v1::TrashedInode> FindTrashedInode(const ReadView& view, InodeId inode);
std::optional<v1::TrashedDirectory> FindTrashedDirectory(const ReadView& view, InodeId directory);

struct NameInTrash {
  std::string name;
  v1::TrashedName row;
};
// Returns the names in order, beginning at `from`.
Result<std::vector<NameInTrash>> FindTrashedNames(const ReadView& view, InodeId directory,
                                                  std::string_view from, size_t most);
// Returns the `from` that goes on behind a name.
inline std::string AfterTrashedName(std::string_view name) {
  return std::string(name) + '\0';
}

// Returns what the trash's clock shows when the leader's shows `now`.
uint64_t ReadTrashClock(const v1::TrashBooks& trash, const v1::Time& now);

inline bool RecordsDeletions(const v1::StateRecord& state) {
  return state.cluster_version() >= kDeletionsClusterVersion;
}

// Returns whether some directory may have a retention.
inline bool IsTrashInUse(const v1::TrashBooks& trash) {
  return trash.root_seconds() != 0 || trash.rule_count() != 0;
}
// Returns the retention of a live directory in seconds. It climbs only if one but the root has any.
uint32_t FindRetention(const ReadView& view, const v1::TrashBooks& trash, InodeId directory);

// Root, the owner and the remover may restore an entry, and remove it.
bool MayRestore(const v1::TrashEntry& entry, const v1::Caller& caller);

// So may whoever could restore a directory that went with it, from cluster version 4 on.
bool MayRestoreFrom(const ReadView& view, InodeId directory, const v1::TrashEntry& entry,
                    const v1::Caller& caller);

}  // namespace cairn
