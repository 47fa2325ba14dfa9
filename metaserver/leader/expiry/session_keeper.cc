#include "metaserver/leader/expiry/session_keeper.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/leader/proposals/delegation_grants.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

// What the rows say of the leases of an earlier term.
struct EarlierLeases {
  std::vector<SessionId> readers;  // They are in order. What they hold is not known.
  std::vector<std::pair<SessionId, InodeId>> writers;
  std::vector<std::pair<SessionId, InodeId>> sharers;
  std::map<SessionId, uint64_t> fences;
};

// Unless the file is shared, all but the last session have been recalled and have committed.
void AddWriters(InodeId inode, const v1::ExtendRecord& record, EarlierLeases& leases) {
  if (const SessionId ended(record.recovering_session()); ended != SessionId()) {
    leases.writers.emplace_back(ended, inode);
    leases.fences.try_emplace(ended, 0);  // A session that closed itself has no fence.
  }
  const int count = record.sessions_size();
  for (int i = record.shared() ? 0 : std::max(0, count - 1); i < count; ++i) {
    const SessionId session(record.sessions(i));
    if (!std::ranges::binary_search(leases.readers, session)) continue;
    (record.shared() ? leases.sharers : leases.writers).emplace_back(session, inode);
  }
}

// After an error `leases` has what was read so far.
Status LoadEarlierLeases(const ReadView& view, EarlierLeases& leases) {
  const auto add_reader = [&](std::string_view, const v1::SessionRecord& session) {
    if (session.leases()) leases.readers.emplace_back(session.id());
  };
  const auto add_writers = [&](std::string_view key, const v1::ExtendRecord& record) {
    AddWriters(schema::KeyInode(key), record, leases);
  };
  // A session that was shut out may write its files until the fence has passed (rule L1).
  const auto add_fenced = [&](std::string_view, const v1::Fence& fence) {
    const SessionId session(fence.session());
    for (const uint64_t inode : fence.written()) leases.writers.emplace_back(session, inode);
    leases.fences[session] = fence.sequence();
  };
  RETURN_IF_ERROR(VisitRows<v1::SessionRecord>(view, schema::kSessionPrefix, add_reader));
  RETURN_IF_ERROR(VisitRows<v1::ExtendRecord>(view, schema::kExtendPrefix, add_writers));
  return VisitRows<v1::Fence>(view, schema::kFencePrefix, add_fenced);
}

// Returns whether the session has a flock, or a lock on a file with waiters. Elections and queues
// observe flocks without asking for them, to detect that their holder has failed.
Result<bool> HasObservedLock(const ReadView& view, SessionId session) {
  ASSIGN_OR_RETURN(const auto owned,
                   LoadKeys(view, schema::LockOwnerPrefix(session), schema::LockedInode));
  const std::set<InodeId> files(owned.begin(), owned.end());
  const auto is_own_flock = [session](const v1::LockEntry& lock) {
    return lock.flock() && lock.session() == session.value;
  };
  for (const InodeId file : files) {
    ASSIGN_OR_RETURN(const auto locks, LoadRow<v1::LockRecord>(view, schema::LockKey(file)));
    if (!locks) continue;
    if (!locks->waiting().empty() || std::ranges::any_of(locks->held(), is_own_flock)) return true;
  }
  return false;
}

// Returns whether the same client has mounted the same directory again, as after a crash. A later
// mount that is silent too proves nothing: both may run on a host that is cut off.
Result<bool> HasSuccessor(const ReadView& view, const Notices& notices, SessionId session) {
  ASSIGN_OR_RETURN(const auto old, LoadRow<v1::SessionRecord>(view, schema::SessionKey(session)));
  if (!old) return false;
  const auto opened = [](const v1::SessionRecord& record) {
    return std::pair(record.opened().seconds(), record.opened().nanoseconds());
  };
  bool found = false;
  const auto check = [&](std::string_view, const v1::SessionRecord& other) {
    const std::optional<Duration> silence = notices.SilentFor(SessionId(other.id()));
    if (!silence || *silence >= timing::kMountLeaseEnded) return true;
    found = opened(other) > opened(*old) && other.host() == old->host() &&
            other.mount_point() == old->mount_point() && other.user() == old->user() &&
            other.certificate() == old->certificate();
    return !found;
  };
  RETURN_IF_ERROR(ScanRows<v1::SessionRecord>(view, schema::kSessionPrefix, check));
  return found;
}

}  // namespace

void SessionKeeper::OnLeadership(Term term) {
  follower_.SetLeads(term != Term());
  notices_.ForgetAll();
  recovering_.Clear();
  if (term == Term()) return leases_.Abandon();
  // A store that cannot be read has stopped the process before this.
  const Status restored = sessions_.Restore(*state_.View());
  if (!restored.ok()) LOG_ERROR("cannot load sessions error={}", restored);
  RestoreLeases(term);
}

void SessionKeeper::RestoreLeases(Term term) {
  const std::unique_ptr<ReadView> view = state_.View();
  EarlierLeases earlier;
  Status status = LoadEarlierLeases(*view, earlier);
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [session, fence] : earlier.fences) fenced_[session] = fence;
  }
  auto delegated = LoadDelegated(*view);
  if (status.ok() && !delegated) status = delegated.error();
  if (!status.ok()) LOG_ERROR("cannot load leases error={}", status);
  if (!delegated) delegated = EarlierDelegations();
  leases_.Restore(term, earlier.readers, earlier.writers, delegated->inodes, earlier.sharers);
  for (const SessionId session : delegated->with_unlisted_files) {
    leases_.RestoreUnlistedFiles(session);
  }
}

void SessionKeeper::ShutOut(SessionId session, std::function<void(const Status&)> done) {
  v1::Command command;
  const Result<v1::StateRecord> state = LoadState(*state_.View());
  if (state && state->cluster_version() >= kSharedHostsClusterVersion) {
    for (const InodeId file : sessions_.WritableFiles(session))
      command.mutable_close_session()->add_writable_files(file.value);
  }
  ProposeFence(session, std::move(command), std::move(done));
}

void SessionKeeper::CloseCrashed(SessionId session, const v1::CloseSessionRequest& request,
                                 std::function<void(const Status&)> done) {
  v1::Command command;
  *command.mutable_close_session()->mutable_intact_files() = request.intact_files();
  *command.mutable_close_session()->mutable_lost_files() = request.lost_files();
  ProposeFence(session, std::move(command), std::move(done));
}

void SessionKeeper::ProposeFence(SessionId session, v1::Command command,
                                 std::function<void(const Status&)> done) {
  command.mutable_close_session()->set_session(session.value);
  command.mutable_close_session()->set_fence(true);
  proposer_.Propose(std::move(command), [this, session, done = std::move(done)](const auto& ended) {
    if (ended) {
      // Its fence is no later than the newest there is.
      const Result<v1::StateRecord> state = LoadState(*state_.View());
      absl::MutexLock lock(&mu_);
      fenced_[session] = state ? state->next_fence() : 0;
    }
    done(internal::StatusOf(ended));
  });
}

void SessionKeeper::OnClosed(SessionId session) {
  {
    absl::MutexLock lock(&mu_);
    if (fenced_.contains(session)) return;
  }
  recovering_.ReleaseLeases(session);
}

void SessionKeeper::CloseSilent(SessionId session) {
  ShutOut(session, [this, session](const Status& status) {
    if (!status.ok()) return sessions_.KeepAfterAll(session);
    LOG_WARN("unresponsive session closed session={}", session);
  });
}

bool SessionKeeper::BlocksOthers(SessionId session) const {
  return leases_.IsRecallingWrites(session) || notices_.IsRecallingAllowance(session) ||
         HasObservedLock(*state_.View(), session).value_or(true);
}

void SessionKeeper::ExpireSilentSessions() {
  if (!state_.Serves()) return;
  std::set<SessionId> blocking;
  for (const SessionId session : sessions_.Overdue()) {
    const bool has_crashed = HasSuccessor(*state_.View(), notices_, session).value_or(false);
    if (has_crashed || BlocksOthers(session)) blocking.insert(session);
  }
  for (const SessionId session : sessions_.TakeSilent(blocking)) CloseSilent(session);
}

bool SessionKeeper::AwaitsFences() const {
  if (!state_.Serves()) return false;
  absl::MutexLock lock(&mu_);
  return !fenced_.empty();
}

void SessionKeeper::TendLeases(uint64_t passed_fences) {
  if (!state_.Serves()) {  // The requests that wait are to hear that.
    notices_.Tick();
    (void)leases_.Tick();
    return;
  }
  std::vector<SessionId> passed;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [session, fence] : fenced_) {
      if (fence <= passed_fences || MetaBugIs(MetaBug::kRecoversBeforeFence))
        passed.push_back(session);
    }
    for (const SessionId session : passed) fenced_.erase(session);
  }
  for (const SessionId session : passed) recovering_.ReleaseLeases(session);
  notices_.Tick();
  for (const SessionId session : leases_.Tick()) CloseSilent(session);
}

}  // namespace cairn
