#include "metaserver/leader/sessions/change_follower.h"

#include <algorithm>
#include <optional>

namespace cairn {

ChangeFollower::ChangeFollower(ReplicatedState& state, SessionTable& sessions, LeaseTable& leases)
    : sessions_(sessions), leases_(leases) {
  state.Subscribe([this](const ReplicatedState::AppliedCommand& applied) { Follow(applied); });
}

void ChangeFollower::Follow(const ReplicatedState::AppliedCommand& applied) {
  const auto& [command, outcome, changes] = applied;
  for (const ChangeSet& change : changes) {
    for (const v1::Attributes& attributes : change.vanished) removed_.Add(attributes, change.time);
  }
  if (outcome.code() != 0 || !leads_) return;
  switch (command.operation_case()) {
    case v1::Command::kOpenSession: {
      const v1::OpenSessionCommand& open = command.open_session();
      return sessions_.Add(SessionId(outcome.session()),
                           open.has_user() ? std::optional(open.user()) : std::nullopt);
    }
    case v1::Command::kCloseSession:
      return sessions_.Remove(SessionId(outcome.session()));
    case v1::Command::kSetPool:
    case v1::Command::kRemoveServer:
    case v1::Command::kRaiseClusterVersion:
      // A mount learns the generations of the pools, and the cluster version, with a grant.
      return leases_.RecallAllDelegations([] {});
    case v1::Command::kCommitChanges:
      // The mount has followed these ChangeSets itself. Its batch has the result, in order with the
      // opens and closes that change no row.
      return;
    default:
      for (const ChangeSet& change : changes) FollowNewFiles(change);
  }
}

// A file that existed before is registered and recalled by the handler, before it proposes.
void ChangeFollower::FollowNewFiles(const ChangeSet& changes) {
  for (const FileUse& use : changes.uses) {
    const auto makes_file = [&](const InodeChange& change) {
      return change.inode == use.inode && !change.before;
    };
    if (std::ranges::none_of(changes.inodes, makes_file)) continue;
    if (use.kind == FileUse::Kind::kOpened) sessions_.RegisterNew(use.session, use.inode);
    if (use.kind == FileUse::Kind::kBeganWriting) leases_.MakeWriter(use.session, use.inode);
  }
}

}  // namespace cairn
