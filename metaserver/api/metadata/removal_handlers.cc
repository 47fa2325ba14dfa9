// The requests that take a name away: unlink, rmdir and rename. They find their inodes by name, so
// they look again after the recall.
#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/apply/command_table.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr int kMostLooksAtVictim = 64;

using RemovedDone = std::function<void(const Result<v1::RemovedResponse>&)>;

struct RemovalTargets {
  InodeId victim;               // It loses its name, and may be 0.
  std::vector<InodeId> others;  // These change too.

  friend bool operator==(const RemovalTargets&, const RemovalTargets&) = default;
};

// A name that cannot be read counts as absent, because the operation reads it again.
RemovalTargets FindTargets(const ReadView& view, const v1::Command& command) {
  const auto child_of = [&](const NamedEntry& entry) {
    const auto child = FindEntry(view, entry.directory, entry.name);
    return child && *child ? InodeId((*child)->inode()) : InodeId();
  };
  const CommandTargets named = TargetsOf(command);
  RemovalTargets targets{child_of(named.entries.back()), InodesChangedBy(command)};
  if (command.has_rename()) targets.others.push_back(child_of(named.entries.front()));
  return targets;
}

Result<v1::RemovedResponse> DescribeRemoval(const ReadView& view, const v1::Outcome& outcome) {
  v1::RemovedResponse response;
  response.set_inode(outcome.inode());
  response.set_still_open(outcome.still_open());
  if (outcome.inode() == 0) return response;
  ASSIGN_OR_RETURN(const auto inode, FindInodeRow(view, InodeId(outcome.inode())));
  if (inode) response.set_links(inode->attributes().links());
  return response;
}

// Nobody new opens the victim from the look at its holders until the name is gone (rule C11).
void ProposeRemoval(const HandlerParts& parts, SessionId session, const RemovalTargets& targets,
                    v1::Command command, LeaseTable::Change change, const RemovedDone& done) {
  // The holders are known for this term only.
  command.set_only_in_term(parts.state.ServingTerm().value);
  if (command.only_in_term() == 0) {
    return done(Fail(NotLeaderError()));
  }
  const InodeId victim = targets.victim;
  command.set_expected_victim(victim.value);
  for (SessionId holder : parts.leases.PresumedHolders(victim)) command.add_holders(holder.value);
  for (SessionId holder : parts.sessions.BeginRemoval(victim)) command.add_holders(holder.value);
  const auto reply = [&parts, session, targets, done](const Result<v1::Outcome>& outcome) {
    Result<v1::RemovedResponse> response =
        outcome ? DescribeRemoval(*parts.state.View(), *outcome) : Fail(outcome.error());
    if (outcome && outcome->still_open()) parts.orphans.ReleaseStrangers(InodeId(outcome->inode()));
    if (outcome) parts.replies.ForgetIfGone(InodeId(outcome->inode()));
    parts.sessions.EndRemoval(targets.victim);
    if (response) {
      for (const InodeId other : targets.others) {
        *response->add_also() = parts.replies.WitnessOf(session, other);
      }
      const bool exchanged = response->inode() == 0 && targets.victim != InodeId();
      if (exchanged) *response->add_also() = parts.replies.WitnessOf(session, targets.victim);
    }
    done(response);
  };
  parts.proposer.Propose(std::move(command), reply, std::move(change));
}

void RecallForRemoval(const HandlerParts& parts, SessionId session, v1::Command command,
                      int tries_left, const RemovedDone& done) {
  const RemovalTargets targets = FindTargets(*parts.state.View(), command);
  std::vector<InodeId> changed = targets.others;
  changed.push_back(targets.victim);
  // A view finds `.snapshots`, and an operation would not.
  if (std::ranges::any_of(changed, IsInSnapshot)) return done(Fail(SnapshotIsReadOnly()));
  parts.leases.BeginRemoval(
      session, std::move(changed),
      [=, &parts, command = std::move(command)](LeaseTable::Change change) mutable {
        if (FindTargets(*parts.state.View(), command) == targets) {
          return ProposeRemoval(parts, session, targets, std::move(command), std::move(change),
                                done);
        }
        // Another inode has come under one of the names while the leases were recalled.
        change.reset();
        if (tries_left == 0) {
          return done(Fail(ErrorCode::kBusy, "the directory entry keeps changing"));
        }
        RecallForRemoval(parts, session, std::move(command), tries_left - 1, done);
      },
      [done](Status cause) { done(Fail(std::move(cause))); });
}

template <typename Request>
void HandleRemoval(const HandlerParts& parts,
                   const PendingRequest<Request, v1::RemovedResponse>& call) {
  parts.sessions.RegisterClose(call.session(), TargetsIn(call.request()).closed);
  RecallForRemoval(parts, call.session(), CommandOf(call.request()), kMostLooksAtVictim,
                   [call](const auto& response) { call.Finish(response); });
}

}  // namespace

void RegisterRemovalHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_UNLINK, Effect::kWrite, &HandleRemoval<v1::UnlinkRequest>);
  pipeline.Serve(v1::METADATA_REMOVE_DIRECTORY, Effect::kWrite,
                 &HandleRemoval<v1::RemoveDirectoryRequest>);
  pipeline.Serve(v1::METADATA_RENAME, Effect::kWrite, &HandleRemoval<v1::RenameRequest>);
}

}  // namespace cairn
