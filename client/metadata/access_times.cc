#include "client/metadata/access_times.h"

#include <algorithm>
#include <utility>

#include "client/metadata/conversions.h"
#include "common/backoff.h"

namespace cairn::client {

namespace {

constexpr int64_t kDaySeconds = int64_t{24} * 60 * 60;
constexpr Duration kCommitDelay = std::chrono::seconds(1);
// Commits pause after this many: reading a whole tree must not make the metaservers write as much
// as creating it.
constexpr int kAccessTimesPerBatch = 100;
// Each costs as much as several queued changes, so fewer are sent while the mount has such changes.
constexpr int kAccessTimesPerBusyBatch = 10;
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
  if (!IsAccessTimeDue(rule_, times, now)) return;
  {
    absl::MutexLock lock(&mu_);
    if (pending_.size() >= kMaxPending && !pending_.contains(inode)) return;
    auto [entry, fresh] = pending_.try_emplace(inode, now);
    times.access = entry->second;
    if (!fresh && IsAccessTimeDue(rule_, times, now)) entry->second = now;
    if (std::exchange(armed_, true)) return;
  }
  pool_->RunAfter(kCommitDelay, [this] { CommitSome(); });
}

void AccessTimes::Overlay(v1::Attributes& attributes) const {
  absl::MutexLock lock(&mu_);
  const auto entry = pending_.find(InodeId(attributes.inode()));
  if (entry == pending_.end() || entry->second <= FromTime(attributes.access_time())) return;
  *attributes.mutable_access_time() = ToTime(entry->second);
}

std::optional<v1::Time> AccessTimes::Pending(InodeId inode) const {
  absl::MutexLock lock(&mu_);
  const auto entry = pending_.find(inode);
  return entry == pending_.end() ? std::nullopt : std::optional(ToTime(entry->second));
}

void AccessTimes::Committed(InodeId inode, const v1::Time& time) {
  absl::MutexLock lock(&mu_);
  const auto entry = pending_.find(inode);
  if (entry != pending_.end() && entry->second == FromTime(time)) pending_.erase(entry);
}

void AccessTimes::Forget(InodeId inode, const Deadline& deadline) {
  absl::MutexLock lock(&mu_);
  pending_.erase(inode);
  auto settled = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return committing_ != inode; };
  (void)AwaitUntil(mu_, settled, deadline);
}

void AccessTimes::OnRemoved(InodeId inode) {
  absl::MutexLock lock(&mu_);
  pending_.erase(inode);
}

bool AccessTimes::CommitOne() {
  v1::CommitWriteRequest request;
  InodeId inode;
  {
    absl::MutexLock lock(&mu_);
    auto alone = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return committing_ == InodeId{}; };
    if (!AwaitUntil(mu_, alone, Deadline::After(kCommitTimeout)) || pending_.empty()) return false;
    inode = committing_ = pending_.begin()->first;
    request.set_inode(inode.value);
    *request.mutable_access_time() = ToTime(pending_.begin()->second);
  }
  const auto entry = metadata_.Change<v1::EntryResponse>(v1::METADATA_COMMIT_WRITE, request);
  if (entry.has_value()) on_committed_(inode, *entry);
  const bool again = !entry.has_value() && IsTransient(entry.error().code());
  if (!again) Committed(inode, request.access_time());
  absl::MutexLock lock(&mu_);
  committing_ = InodeId{};
  return !again;
}

void AccessTimes::CommitSome() {
  for (int sent = 1; CommitOne() && sent < kAccessTimesPerBatch; ++sent) {
    if (sent < kAccessTimesPerBusyBatch) continue;
    if (metadata_.delegation().SessionAtRisk() != SessionId()) break;
  }
  {
    absl::MutexLock lock(&mu_);
    armed_ = !pending_.empty();
    if (!armed_) return;
  }
  pool_->RunAfter(kCommitDelay, [this] { CommitSome(); });
}

void AccessTimes::CommitAll(const Deadline& deadline) {
  while (!deadline.Passed() && CommitOne()) {
  }
}

}  // namespace cairn::client
