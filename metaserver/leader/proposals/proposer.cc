#include "metaserver/leader/proposals/proposer.h"

#include <memory>
#include <utility>
#include <vector>

#include "metaserver/machine/apply/command_table.h"

namespace cairn {

bool ChangesOnlyMetadata(const v1::Command& command) {
  if (!command.has_set_attributes()) return command.has_link() || command.has_set_xattr();
  const v1::SetAttributesRequest& set = command.set_attributes();
  return (set.has_mode() || set.has_uid() || set.has_gid()) && !set.has_size() &&
         !set.has_modify_time() && !set.modify_time_now();
}

void Proposer::RecallAndPropose(SessionId session, v1::Command command, Done done) {
  std::vector<InodeId> inodes = InodesChangedBy(command);
  const auto shared = std::make_shared<Done>(std::move(done));
  const auto begin =
      ChangesOnlyMetadata(command) ? &LeaseTable::BeginMetadataChange : &LeaseTable::BeginChange;
  (leases_.*begin)(
      session, std::move(inodes),
      [this, command = std::move(command), shared](auto change) mutable {
        Propose(std::move(command), std::move(*shared), std::move(change));
      },
      [shared](Status cause) { (*shared)(Fail(std::move(cause))); });
}

void Proposer::Propose(v1::Command command, Done done, LeaseTable::Change change) {
  WriteGate::Passage passage = gate_.Enter(command);
  if (passage.held_by) {
    return gate_.Await(*passage.held_by,
                       [this, command = std::move(command), done = std::move(done),
                        change = std::move(change)]() mutable {
                         Propose(std::move(command), std::move(done), std::move(change));
                       });
  }
  const v1::RequestId* id = TraitsOf(command).request_id;
  const SessionId session(id == nullptr ? 0 : id->session());
  state_.Propose(std::move(command),
                 [this, session, done = std::move(done), ticket = std::move(passage.ticket),
                  change = std::move(change)](Result<v1::Outcome> outcome) {
                   if (outcome) TellWoken(*outcome);
                   if (outcome && outcome->has_quotas()) quotas_.Follow(session, *outcome);
                   if (outcome && outcome->code() != 0) {
                     const auto code = static_cast<ErrorCode>(outcome->code());
                     outcome = Fail(quotas_.Translate(session, Status(code, outcome->message())));
                   }
                   done(outcome);
                 });
}

// Views show the grant by now, because a session that is told asks again at once.
void Proposer::TellWoken(const v1::Outcome& outcome) {
  for (int i = 0; i + 1 < outcome.woken_size(); i += 2) {
    notices_.LockDecided(SessionId(outcome.woken(i)), outcome.woken(i + 1));
  }
}

}  // namespace cairn
