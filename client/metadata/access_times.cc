#include "client/metadata/access_times.h"

#include <algorithm>
#include <utility>

#include "client/metadata/conversions.h"
#include "common/backoff.h"
#include "common/cluster_version.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {

namespace {

constexpr int64_t kDaySeconds = int64_t{24} * 60 * 60;
constexpr Duration kCommitDelay = std::chrono::seconds(1);
// This outlasts a call that took its attributes before the commit of their access time.
constexpr Duration kKeepCommitted = std::chrono::seconds(10);
// One log entry takes so many, and other changes wait while it is applied.
constexpr size_t kAccessTimesPerEntry = 500;
// Commits pause after so many log entries: reading a whole tree must not make the metaservers write
// as much as creating it. They pause earlier while the mount has queued changes.
struct CommitPace {
  int entries;
  int entries_while_busy;
};
constexpr CommitPace kPaceOfBatches{10, 1};
constexpr CommitPace kPaceOfSingleTimes{100, 10};
constexpr size_t kMaxPending = 1u << 16;  // Reads of further inodes are not recorded.

}  // namespace

InodeTimes TimesOf(const v1::Attributes& attributes) {
  return {FromTime(attributes.access_time()), FromTime(attributes.modify_time()),
          FromTime(attributes.change_time())};
}

bool IsAccessTimeDue(AccessTimeRule rule, const InodeTimes& times, const WallTime& now) {
  if (rule == AccessTimeRule::kNever || now <= times.access) return false;
  if (rule == AccessTimeRule::kAlways) return true;
  return times.access <= std::max(times.modify, times.change) ||
         now.seconds - times.access.seconds >= kDaySeconds;
}

void AccessTimes::NoteRead(InodeId inode, InodeTimes times) {
  const WallTime now = metadata_.session().file_clock().Now();
  if (IsInSnapshot(inode) || !IsAccessTimeDue(rule_, times, now)) return;
  {
    absl::MutexLock lock(&mu_);
    if (pending_.size() >= kMaxPending && !pending_.contains(inode)) return;
    const Read read{now, times.change};
    auto [entry, fresh] = pending_.try_emplace(inode, read);
    times.access = entry->second.time;
    if (!fresh && IsAccessTimeDue(rule_, times, now)) entry->second = read;
    if (std::exchange(armed_, true)) return;
  }
  pool_->RunAfter(kCommitDelay, [this] { CommitSome(); });
}

void AccessTimes::Overlay(v1::Attributes& attributes) const {
  const InodeId inode(attributes.inode());
  const auto raise_to = [&](const WallTime& time) {
    if (time > FromTime(attributes.access_time())) *attributes.mutable_access_time() = ToTime(time);
  };
  absl::MutexLock lock(&mu_);
  if (const auto pending = pending_.find(inode); pending != pending_.end()) {
    raise_to(pending->second.time);
  }
  const auto committed = committed_.find(inode);
  if (committed == committed_.end() || committed->second.kept_until.Passed()) return;
  const Read& read = committed->second.read;
  if (FromTime(attributes.change_time()) <= read.change) raise_to(read.time);
}

std::optional<v1::Time> AccessTimes::Pending(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto entry = pending_.find(inode);
  return entry == pending_.end() ? std::nullopt : std::optional(ToTime(entry->second.time));
}

void AccessTimes::Committed(InodeId inode, const v1::Time& time) {
  absl::MutexLock lock(&mu_);
  const auto entry = pending_.find(inode);
  if (entry == pending_.end() || entry->second.time != FromTime(time)) return;
  committed_.insert_or_assign(inode, CommittedRead{entry->second, Deadline::After(kKeepCommitted)});
  pending_.erase(entry);
}

void AccessTimes::Forget(InodeId inode, const Deadline& deadline) {
  absl::MutexLock lock(&mu_);
  pending_.erase(inode);
  committed_.erase(inode);
  auto settled = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return !committing_.contains(inode); };
  (void)AwaitUntil(mu_, settled, deadline);
}

void AccessTimes::OnRemoved(InodeId inode) {
  absl::MutexLock lock(&mu_);
  pending_.erase(inode);
}

bool AccessTimes::CanBatch() {
  return metadata_.session().cluster_version() >= kSmallFilesClusterVersion;
}

size_t AccessTimes::CountPending() const {
  absl::MutexLock lock(&mu_);
  return pending_.size();
}

bool AccessTimes::CommitNext() {
  const bool batches = CanBatch();
  std::vector<Access> accesses;
  {
    absl::MutexLock lock(&mu_);
    auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return committing_.empty(); };
    if (!AwaitUntil(mu_, alone, Deadline::After(kCommitTimeout)) || pending_.empty()) return false;
    for (const auto& [inode, read] : pending_) {
      committing_.insert(inode);
      Access& access = accesses.emplace_back();
      access.set_inode(inode.value);
      *access.mutable_time() = ToTime(read.time);
      if (!batches || accesses.size() == kAccessTimesPerEntry) break;
    }
  }
  v1::CommitAccessTimesRequest request;
  bool done = true;
  for (Access& access : accesses) {
    // The time of a delegated inode belongs into the mount's own rows and its queue.
    if (!batches || metadata_.delegation().AnswersAtOnce(InodeId(access.inode()))) {
      done = done && CommitAlone(access);
    } else {
      *request.add_accesses() = std::move(access);
    }
  }
  done = done && (request.accesses().empty() || CommitTogether(request));
  absl::MutexLock lock(&mu_);
  committing_.clear();
  return done;
}

bool AccessTimes::CommitAlone(const Access& access) {
  const InodeId inode(access.inode());
  v1::CommitWriteRequest request;
  request.set_inode(inode.value);
  *request.mutable_access_time() = access.time();
  const auto entry = metadata_.Change<v1::EntryResponse>(v1::METADATA_COMMIT_WRITE, request);
  if (!entry && IsTransient(entry.error().code())) return false;
  if (entry) on_committed_(inode, entry->attributes().version(), entry->attributes().access_time());
  Committed(inode, access.time());
  return true;
}

bool AccessTimes::CommitTogether(const v1::CommitAccessTimesRequest& request) {
  // The leader must know the inodes. None is delegated, so the wait is the same for each.
  const InodeId first(request.accesses(0).inode());
  if (!metadata_.delegation().AwaitChangesOf(first, Deadline::After(kCommitTimeout))) return false;
  std::vector<uint64_t> versions;
  for (const Access& access : request.accesses()) {
    versions.push_back(metadata_.leases().VersionOf(InodeId(access.inode())));
  }
  const auto reply =
      metadata_.Change<v1::CommitAccessTimesResponse>(v1::METADATA_COMMIT_ACCESS_TIMES, request);
  if (!reply && IsTransient(reply.error().code())) return false;
  auto version = versions.begin();
  for (const Access& access : request.accesses()) {
    const InodeId inode(access.inode());
    if (reply) {
      metadata_.leases().LearnAccessTime(inode, *version, access.time());
      on_committed_(inode, *version, access.time());
    }
    Committed(inode, access.time());
    ++version;
  }
  return true;
}

void AccessTimes::CommitSome() {
  const CommitPace pace = CanBatch() ? kPaceOfBatches : kPaceOfSingleTimes;
  for (int sent = 1; CommitNext() && sent < pace.entries; ++sent) {
    if (CanBatch() && CountPending() < kAccessTimesPerEntry) break;  // The rest waits for more.
    if (sent < pace.entries_while_busy) continue;
    if (metadata_.delegation().SessionAtRisk() != SessionId()) break;
  }
  {
    absl::MutexLock lock(&mu_);
    absl::erase_if(committed_, [](const auto& entry) { return entry.second.kept_until.Passed(); });
    armed_ = !pending_.empty();
    if (!armed_) return;
  }
  pool_->RunAfter(kCommitDelay, [this] { CommitSome(); });
}

void AccessTimes::CommitAll(const Deadline& deadline) {
  while (!deadline.Passed() && CommitNext()) {
  }
}

}  // namespace cairn::client
