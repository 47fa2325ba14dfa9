// The cluster version says which log entries and disk formats a cluster may use (decision 0015).
#pragma once

#include <algorithm>
#include <cstdint>

namespace cairn {

// Release 0.1.
inline constexpr uint32_t kFirstClusterVersion = 1;
// The newest version that this program supports. Version N came with release 0.N.
inline constexpr uint32_t kMaxClusterVersion = 4;
// A restored cluster has at least this version, because its log begins with the restore.
inline constexpr uint32_t kRestoreClusterVersion = 2;
// From this version on a chunk store may keep a journal (decision 0021).
inline constexpr uint32_t kJournalClusterVersion = 2;
// From this version on servers may store what shows that a disk is damaged, cloned or out of date,
// and what a mount has lost.
inline constexpr uint32_t kFaultRecordsClusterVersion = 3;
// From this version on several sessions may write ranges of one file (decision 0038).
inline constexpr uint32_t kWriteRangesClusterVersion = 3;
// From this version on, writes go along chains, replicas answer reads, and slow disks are passed
// by.
inline constexpr uint32_t kDataPathClusterVersion = 3;
// From this version on mounts open files under their leases, give leases back, and commit access
// times in batches (decision 0037).
inline constexpr uint32_t kSmallFilesClusterVersion = 3;
// From this version on the map may outgrow one message, full disks are passed by, and the grace is
// a setting (decisions 0039 and 0040).
inline constexpr uint32_t kLargeMapClusterVersion = 3;
// From this version on confined mounts and very large directories are delegated, and a grant
// recalls readers (decision 0044).
inline constexpr uint32_t kWideDelegationsClusterVersion = 3;
// From this version on the metaservers keep sums, a change feed and quotas (decisions 0045 and
// 0046).
inline constexpr uint32_t kBooksClusterVersion = 3;
// From this version on the trash records deletions and early purges (decision 0057).
inline constexpr uint32_t kDeletionsClusterVersion = 4;
// From this version on a snapshot schedule may follow a calendar, and spare existing snapshots.
inline constexpr uint32_t kCalendarClusterVersion = 4;
// From this version on folds have a cursor, and retained space is measured (decision 0058).
inline constexpr uint32_t kRetainedSpaceClusterVersion = 4;
// From this version on a restore keeps directories and their settings (decision 0059).
inline constexpr uint32_t kInPlaceRestoreClusterVersion = 4;
// From this version on unused placement groups and pools can be retired.
inline constexpr uint32_t kRetiredGroupsClusterVersion = 4;
// From this version on commands respect capabilities, sticky queues and the former places of
// directories, the feed records arrivals, and lost writes mark their file (decisions 0061, 0062).
inline constexpr uint32_t kSharedHostsClusterVersion = 4;
// From this version on there are default quotas, and a transaction's quota error has a path.
inline constexpr uint32_t kDefaultQuotasClusterVersion = 4;
// From this version on a synced append needs no commit, journals may be inline, and small files are
// committed in batches (decisions 0067 and 0068).
inline constexpr uint32_t kFewerCommitsClusterVersion = 4;
// From this version on directories may have mirrors (decision 0069).
inline constexpr uint32_t kMirrorsClusterVersion = 4;
// From this version on disks and pools have classes, and a pool's copies can change (decision
// 0070).
inline constexpr uint32_t kDiskClassesClusterVersion = 4;
// From this version on layers move between pools, which may be erasure-coded (decision 0071).
inline constexpr uint32_t kMovesClusterVersion = 4;

// The version that a proto field stands for. Release 0.1 has no such fields, so 0 means 1.
constexpr uint32_t ClusterVersionFrom(uint32_t field) {
  return std::max(field, kFirstClusterVersion);
}

}  // namespace cairn
