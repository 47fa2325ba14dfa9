#include "metaserver/leader/sessions/notices.h"

#include <algorithm>
#include <utility>

namespace cairn {

namespace {

constexpr Duration kRepeat = std::chrono::seconds(1);
// A recall has this time if its lease may have passed on without an answer. Any reply renews all
// leases, and the one before it may have been lost, so each must carry such a recall (rule L2).
constexpr BootTime kToldWithEachReply{Duration::max()};

void Answer(std::optional<std::pair<Notices::Listener, v1::ListenResponse>> delivery) {
  if (delivery) delivery->first.answer(std::move(delivery->second));
}

}  // namespace

std::optional<Notices::Delivery> Notices::Deliver(Mailbox& mailbox, bool anyhow) const {
  if (!mailbox.listener) return std::nullopt;
  const BootTime now = clock_.Now();
  if (mailbox.listener->has_hung_up()) {
    mailbox.gone_since = now;
    mailbox.listener.reset();
    return std::nullopt;
  }
  v1::ListenResponse news;
  for (auto& [number, told] : mailbox.recalls) {
    if (told.at == kToldWithEachReply) continue;
    if (told.at != BootTime{} && now - told.at < kRepeat) continue;
    told.at = now;
    *news.add_recalls() = told.recall;
  }
  for (const uint64_t sequence : std::exchange(mailbox.locks, {})) news.add_locks(sequence);
  for (const uint64_t quota : std::exchange(mailbox.allowances, {})) {
    news.add_recalled_allowances(quota);
  }
  if (mailbox.announcement == Announcement::kDue) {
    mailbox.announcement = Announcement::kSent;
  } else if (!anyhow && news.ByteSizeLong() == 0) {
    return std::nullopt;
  }
  for (const auto& [number, told] : mailbox.recalls) {
    if (told.at == kToldWithEachReply) *news.add_recalls() = told.recall;
  }
  Listener listener = *std::move(mailbox.listener);
  mailbox.listener.reset();
  return Delivery(std::move(listener), std::move(news));
}

void Notices::Listen(SessionId session, Duration patience, Listener listener) {
  std::optional<Delivery> earlier;
  std::optional<Delivery> now;
  {
    absl::MutexLock lock(&mu_);
    Mailbox& mailbox = mailboxes_[session];
    if (mailbox.listener) earlier = Delivery(*std::move(mailbox.listener), v1::ListenResponse());
    mailbox.listener = std::move(listener);
    const bool was_away =
        mailbox.gone_since || (mailbox.last_heard != BootTime{} &&
                               clock_.Now() - mailbox.last_heard >= timing::kMountLeaseEnded);
    const bool has_missed = was_away && !mailbox.recalls.empty();
    if (has_missed) {
      for (auto& [number, told] : mailbox.recalls) told.at = kToldWithEachReply;
    }
    mailbox.last_heard = clock_.Now();
    mailbox.until = mailbox.last_heard + patience;
    mailbox.gone_since.reset();
    if (mailbox.announcement == Announcement::kSent) mailbox.announcement = Announcement::kHeard;
    now = Deliver(mailbox, has_missed || patience == Duration::zero());
  }
  if (!now) on_due_(patience);
  Answer(std::move(earlier));
  Answer(std::move(now));
}

void Notices::Recall(SessionId session, const v1::Recall& recall) {
  std::optional<Delivery> delivery;
  {
    absl::MutexLock lock(&mu_);
    Mailbox& mailbox = mailboxes_[session];
    mailbox.recalls[recall.number()] = {recall, {}};
    delivery = Deliver(mailbox, false);
  }
  on_due_(Duration::zero());  // The session may have been silent for long enough already.
  Answer(std::move(delivery));
}

void Notices::Answered(SessionId session, uint64_t recall) {
  absl::MutexLock lock(&mu_);
  if (auto found = mailboxes_.find(session); found != mailboxes_.end()) {
    found->second.recalls.erase(recall);
  }
}

void Notices::LockDecided(SessionId session, uint64_t sequence) {
  std::optional<Delivery> delivery;
  {
    absl::MutexLock lock(&mu_);
    Mailbox& mailbox = mailboxes_[session];
    mailbox.locks.push_back(sequence);
    delivery = Deliver(mailbox, false);
  }
  Answer(std::move(delivery));
}

void Notices::RecallAllowance(SessionId session, uint64_t quota) {
  absl::ReleasableMutexLock lock(&mu_);
  const auto found = mailboxes_.find(session);
  if (found == mailboxes_.end()) return;
  found->second.allowances.insert(quota);
  std::optional<Delivery> delivery = Deliver(found->second, false);
  lock.Release();
  Answer(std::move(delivery));
}

bool Notices::IsRecallingAllowance(SessionId session) const {
  absl::MutexLock lock(&mu_);
  const auto found = mailboxes_.find(session);
  return found != mailboxes_.end() && !found->second.allowances.empty();
}

void Notices::Announce(SessionId session) {
  absl::ReleasableMutexLock lock(&mu_);
  const auto found = mailboxes_.find(session);
  if (found == mailboxes_.end()) return;
  found->second.announcement = Announcement::kDue;
  std::optional<Delivery> delivery = Deliver(found->second, false);
  lock.Release();
  Answer(std::move(delivery));
}

void Notices::AnnounceToAll() {
  for (const SessionId session : Listeners()) Announce(session);
}

size_t Notices::CountUnaware() const {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  return static_cast<size_t>(std::ranges::count_if(mailboxes_, [&](const auto& each) {
    return each.second.announcement != Announcement::kHeard && !each.second.gone_since &&
           now - each.second.last_heard < timing::kMountLeaseEnded;
  }));
}

std::vector<SessionId> Notices::Listeners() const {
  absl::MutexLock lock(&mu_);
  std::vector<SessionId> sessions;
  sessions.reserve(mailboxes_.size());
  for (const auto& [session, mailbox] : mailboxes_) sessions.push_back(session);
  return sessions;
}

std::optional<Duration> Notices::SilentFor(SessionId session) const {
  absl::MutexLock lock(&mu_);
  const auto found = mailboxes_.find(session);
  if (found == mailboxes_.end() || found->second.last_heard == BootTime{}) return std::nullopt;
  return clock_.Now() - found->second.last_heard;
}

std::optional<Duration> Notices::GoneFor(SessionId session) const {
  absl::MutexLock lock(&mu_);
  const auto found = mailboxes_.find(session);
  if (found == mailboxes_.end() || !found->second.gone_since) return std::nullopt;
  return clock_.Now() - *found->second.gone_since;
}

void Notices::Forget(SessionId session) {
  std::optional<Delivery> last;
  {
    absl::MutexLock lock(&mu_);
    const auto found = mailboxes_.find(session);
    if (found == mailboxes_.end()) return;
    last = Deliver(found->second, true);
    mailboxes_.erase(found);
  }
  Answer(std::move(last));
}

void Notices::ForgetAll() {
  absl::MutexLock lock(&mu_);
  for (auto& [session, mailbox] : mailboxes_) {
    if (!mailbox.listener) continue;
    left_over_.emplace_back(*std::move(mailbox.listener), v1::ListenResponse());
  }
  mailboxes_.clear();
}

void Notices::Tick() {
  std::vector<Delivery> due;
  {
    absl::MutexLock lock(&mu_);
    due.swap(left_over_);
    const BootTime now = clock_.Now();
    for (auto& [session, mailbox] : mailboxes_) {
      if (auto delivery = Deliver(mailbox, now >= mailbox.until))
        due.push_back(*std::move(delivery));
    }
  }
  for (Delivery& delivery : due) Answer(std::move(delivery));
}

Duration Notices::TimeUntilDue(Duration longest) const {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  Duration shortest = longest;
  for (const auto& [session, mailbox] : mailboxes_) {
    if (mailbox.listener) shortest = std::min(shortest, mailbox.until - now);
  }
  return shortest;
}

}  // namespace cairn
