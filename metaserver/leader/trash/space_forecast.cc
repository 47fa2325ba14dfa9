#include "metaserver/leader/trash/space_forecast.h"

#include <algorithm>

#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/rows/layer_rows.h"
#include "metaserver/machine/rows/trash_rows.h"

namespace cairn {
namespace {

// The disks report their space within this time after chunks have gone.
constexpr Duration kDisksReportWithin = std::chrono::milliseconds(1500);
// Released bytes count as free for so long when the leader decides whether more has to go,
constexpr Duration kReleaseCountsFor = std::chrono::seconds(10);
// and writers to full disks wait for them at most so long.
constexpr Duration kReleaseIsAwaitedFor = std::chrono::seconds(60);
// Writers to full disks wait for the space of a removed snapshot or file. It may free nothing, so
// a series of removals is interrupted, and they get ENOSPC before they time out.
constexpr Duration kRemovalWait = std::chrono::seconds(10);
constexpr Duration kMaxRemovalWait = std::chrono::seconds(20);
constexpr Duration kPauseBetweenRemovalWaits = std::chrono::seconds(3);
// A smaller purge or removal hardly ends the shortage of a full disk.
constexpr uint64_t kMinAwaitedBytes = 1u << 20;
// Writers wait for less than that only so long. A database that keeps failing removes a journal
// each time, and would make them all time out.
constexpr Duration kSmallFilesAreAwaitedFor = std::chrono::seconds(5);
constexpr int kMaxMarksExamined = 1000;

// Writers must not wait for a fold that waits for them.
bool IsCollectorBusy(const ReadView& view) {
  bool has_any = false;
  int seen = 0;
  const auto note = [&](std::string_view key, std::string_view) {
    has_any = !AwaitsFreeze(view, schema::KeyInode(key));
    return !has_any && ++seen < kMaxMarksExamined;
  };
  return !view.Scan(schema::kLayerMarkPrefix, schema::kLayerMarkPrefix, note).ok() || has_any;
}

bool RemovesAllocatedBytes(const ChangeSet& changes) {
  return changes.removal && std::ranges::any_of(changes.inodes, [](const InodeChange& change) {
           return change.before && change.before->allocated_bytes > 0;
         });
}

// The hidden snapshot of a job does not change its directory.
bool RemovesVisibleSnapshot(const ReplicatedState::AppliedCommand& applied) {
  const auto removes = [](const auto& step) { return step.kind() == v1::SnapshotCommand::REMOVE; };
  const auto changes_inode = [](const ChangeSet& changes) { return !changes.inodes.empty(); };
  return std::ranges::any_of(applied.command.snapshot().steps(), removes) &&
         std::ranges::any_of(applied.changes, changes_inode);
}

// Covers truncations, holes, removals and the last close of a removed file.
bool ReleasesFileSpace(const ReplicatedState::AppliedCommand& applied) {
  const auto held = [](const std::optional<InodeSummary>& inode) {
    return inode && !inode->is_released ? inode->allocated_bytes : 0;
  };
  uint64_t bytes = 0;
  for (const ChangeSet& changes : applied.changes) {
    for (const InodeChange& change : changes.inodes) {
      bytes += held(change.before) - std::min(held(change.before), held(change.after));
    }
  }
  return bytes >= kMinAwaitedBytes;
}

}  // namespace

void SpaceForecast::Follow(const ReplicatedState::AppliedCommand& applied) {
  if (RemovesVisibleSnapshot(applied) || ReleasesFileSpace(applied)) ExtendRemovalWait();
  const v1::TrashSums& purged = applied.outcome.purged();
  const bool is_first =
      awaits_large_ && std::ranges::any_of(applied.changes, RemovesAllocatedBytes);
  if (!is_first && purged.bytes() == 0) return;
  absl::MutexLock lock(&mu_);
  releases_.push_back({clock_.Now(), purged.disk_bytes()});
  released_bytes_ += purged.disk_bytes();
  if (ignores_small_files_ && released_bytes_ < kMinAwaitedBytes) return;
  if (!last_release_) is_release_large_ = false;
  if (std::max(released_bytes_, purged.bytes()) >= kMinAwaitedBytes) is_release_large_ = true;
  last_release_ = last_busy_ = clock_.Now();
  if (purged.disk_bytes() >= kMinAwaitedBytes) awaits_disks_ = true;
  if (awaits_large_.exchange(false)) publish_(0);
}

void SpaceForecast::ExtendRemovalWait() {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  if (now >= removal_wait_end_ + kPauseBetweenRemovalWaits) {
    removal_wait_limit_ = now + kMaxRemovalWait;
  }
  removal_wait_end_ = std::min(now + kRemovalWait, removal_wait_limit_);
  if (!expects_space_ && now < removal_wait_end_) publish_(0);
}

// The bytes count as free a tick later, when no disk would refuse a write for good any more.
void SpaceForecast::Tick(const ReadView& view, const v1::TrashBooks& trash, Situation situation) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  if (last_release_ && IsCollectorBusy(view)) last_busy_ = now;
  if (last_release_ &&
      (now - last_busy_ > kDisksReportWithin || now - *last_release_ > kReleaseIsAwaitedFor)) {
    last_release_.reset();
  }
  // A flow of small files also keeps the collector busy.
  if (ignores_small_files_ && !is_release_large_) last_release_.reset();
  while (!releases_.empty() &&
         (!last_release_ || now - releases_.front().time > kReleaseCountsFor)) {
    released_bytes_ -= releases_.front().bytes;
    releases_.pop_front();
  }
  if (!situation.has_full_disk) {
    last_not_full_ = now;
    removal_wait_limit_ = now + kMaxRemovalWait;
  }
  ignores_small_files_ = now - last_not_full_ >= kSmallFilesAreAwaitedFor;
  if (ignores_small_files_ && trash.sums().disk_bytes() < kMinAwaitedBytes)
    situation.can_purge = false;
  // A busy disk needs longer to free the space.
  awaits_disks_ = awaits_disks_ && now - last_busy_ <= kReleaseCountsFor && situation.has_full_disk;
  const uint64_t bytes = expects_space_ ? trash.sums().disk_bytes() + released_bytes_ : 0;
  expects_space_ = situation.can_purge || situation.disks_free_space || last_release_.has_value() ||
                   awaits_disks_ || now < removal_wait_end_;
  publish_(expects_space_ ? std::optional(bytes) : std::nullopt);
  awaits_large_ = !expects_space_ && IsTrashInUse(trash);
}

uint64_t SpaceForecast::released_bytes() const {
  absl::MutexLock lock(&mu_);
  return released_bytes_;
}

}  // namespace cairn
