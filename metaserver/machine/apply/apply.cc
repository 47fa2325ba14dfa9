#include "metaserver/machine/apply/apply.h"

#include "metaserver/machine/apply/command_table.h"
#include "metaserver/machine/apply/observers.h"
#include "metaserver/machine/apply/required_version.h"
#include "metaserver/machine/cluster/restore.h"
#include "metaserver/machine/rows/replies.h"

namespace cairn {

namespace {

v1::Outcome FailedOutcome(const Status& status) {
  v1::Outcome outcome;
  outcome.set_code(static_cast<uint32_t>(status.code()));
  outcome.set_message(status.message());
  return outcome;
}

Result<v1::Outcome> Run(const v1::Command& command, MetadataTransaction& txn) {
  const Operation::Run run = TraitsOf(command).operation.run;
  if (run == nullptr) {
    return Fail(ErrorCode::kUnimplemented,
                "the command has no operation that this version supports");
  }
  CommandObservers observers(txn, command);
  ASSIGN_OR_RETURN(v1::Outcome outcome, run(command, txn));
  txn.EndChange(command.time());
  if (const Status kept = observers.Finish(); !kept.ok()) {
    txn.RollBack();
    outcome = FailedOutcome(kept);
    *outcome.mutable_quotas()->mutable_contended() = observers.quota_news().contended();
  } else if (observers.quota_news().ByteSizeLong() > 0) {
    outcome.mutable_quotas()->MergeFrom(observers.quota_news());
  }
  if (outcome.has_transacted()) {
    outcome.mutable_transacted()->set_revision(txn.state().books().revision());
  }
  return outcome;
}

v1::Outcome RunOrRollBack(const v1::Command& command, MetadataTransaction& txn) {
  txn.Mark();
  Result<v1::Outcome> outcome = Run(command, txn);
  if (outcome) return *std::move(outcome);
  txn.RollBack();
  return FailedOutcome(outcome.error());
}

// "Busy" asks the client to try the same request again, so it must not become its answer.
bool IsFinal(const v1::Outcome& outcome) {
  return outcome.code() != static_cast<uint32_t>(ErrorCode::kBusy);
}

}  // namespace

v1::Outcome ApplyCommand(const v1::Command& command, MetadataTransaction& txn) {
  if (txn.state().has_restore() && !TraitsOf(command).runs_during_restore) {
    return FailedOutcome(RestoreNotConfirmed());
  }
  if (txn.state().cluster_id().empty() && !command.has_found_cluster() && !command.has_restore()) {
    return FailedOutcome(Status(ErrorCode::kUnavailable, "the cluster is not initialized"));
  }
  const Status allowed = CheckRequiredVersion(command, txn.state());
  if (!allowed.ok()) return FailedOutcome(allowed);
  const v1::RequestId* id = RequestIdOf(command);
  if (id == nullptr || id->session() == 0) return RunOrRollBack(command, txn);

  Result<std::optional<v1::Outcome>> reply = FindReply(*id, txn);
  if (!reply) return FailedOutcome(reply.error());
  if (*reply) return **std::move(reply);
  v1::Outcome outcome = RunOrRollBack(command, txn);
  if (IsFinal(outcome)) StoreReply(*id, outcome, txn);
  return outcome;
}

}  // namespace cairn
