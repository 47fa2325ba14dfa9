#include "metaserver/operations/apply.h"

#include "metaserver/operations/operations.h"
#include "metaserver/operations/replies.h"
#include "metaserver/operations/required_version.h"
#include "metaserver/operations/restore.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/delegable.h"

namespace cairn {

namespace {

Result<v1::Outcome> Run(const v1::Command& command, MetadataTransaction& txn) {
  switch (command.operation_case()) {
    case v1::Command::kFoundCluster:
      return FoundCluster(command, txn);
    case v1::Command::kOpenSession:
      return OpenSession(command, txn);
    case v1::Command::kCloseSession:
      return CloseSession(command, txn);
    case v1::Command::kRotateTokenKey:
      return RotateTokenKey(command, txn);
    case v1::Command::kReserveInodes:
      return ReserveInodes(command, txn);
    case v1::Command::kCreate:
    case v1::Command::kMakeNode:
    case v1::Command::kMakeDirectory:
    case v1::Command::kMakeSymlink:
    case v1::Command::kLink:
    case v1::Command::kUnlink:
    case v1::Command::kRemoveDirectory:
    case v1::Command::kRename:
    case v1::Command::kSetAttributes:
    case v1::Command::kSetXattr:
    case v1::Command::kOpenTruncate:
    case v1::Command::kCommitWrite:
    case v1::Command::kExtend:
    case v1::Command::kEndExtend:
    case v1::Command::kReleaseOrphan:
      return RunDelegable(command, txn);
    case v1::Command::kCommitChanges:
      return CommitChanges(command, txn);
    case v1::Command::kCommitAccessTimes:
      return CommitAccessTimes(command.commit_access_times(), txn);
    case v1::Command::kLock:
      return Lock(command, txn);
    case v1::Command::kCancelLock:
      return CancelLock(command, txn);
    case v1::Command::kBreakLock:
      return BreakLock(command, txn);
    case v1::Command::kRemoveOrphan:
      return RemoveOrphan(command, txn);
    case v1::Command::kFinishTrim:
      return FinishTrim(command, txn);
    case v1::Command::kJoinServer:
      return JoinServer(command, txn);
    case v1::Command::kNoteFault:
      return NoteFault(command, txn);
    case v1::Command::kCreateGroups:
      return CreateGroups(command, txn);
    case v1::Command::kUpdateGroups:
      return UpdateGroups(command, txn);
    case v1::Command::kSetPool:
      return SetPool(command, txn);
    case v1::Command::kActivateGroups:
      return ActivateGroups(command, txn);
    case v1::Command::kSetServer:
      return SetServer(command, txn);
    case v1::Command::kRemoveServer:
      return RemoveServer(command, txn);
    case v1::Command::kSetSettings:
      return SetSettings(command, txn);
    case v1::Command::kNoteRepair:
      return NoteRepair(command, txn);
    case v1::Command::kRaiseClusterVersion:
      return RaiseClusterVersion(command, txn);
    case v1::Command::kSetExport:
      return SetExport(command, txn);
    case v1::Command::kRemoveExport:
      return RemoveExport(command, txn);
    case v1::Command::kSetLayout:
      return SetLayout(command, txn);
    case v1::Command::kStartScrub:
      return StartScrub(command, txn);
    case v1::Command::kNameMetaserver:
      return NameMetaserver(command, txn);
    case v1::Command::kMarkHash:
      return v1::Outcome();  // whoever applies the entry knows index and hash
    case v1::Command::kRestore:
      return Restore(command, txn);
    case v1::Command::OPERATION_NOT_SET:
      break;
  }
  return Fail(ErrorCode::kUnimplemented, "a command without an operation this version knows");
}

v1::Outcome FailedOutcome(const Status& status) {
  v1::Outcome outcome;
  outcome.set_code(static_cast<uint32_t>(status.code()));
  outcome.set_message(status.message());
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
  if (txn.state().has_restore() && !RunsDuringRestore(command)) {
    return FailedOutcome(RestoreNotConfirmed());
  }
  if (txn.state().cluster_id().empty() && !command.has_found_cluster() && !command.has_restore()) {
    return FailedOutcome(Status(ErrorCode::kUnavailable, "the cluster is not founded"));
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
