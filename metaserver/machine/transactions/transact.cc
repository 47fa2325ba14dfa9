// Decides the conditions of a transaction, runs its steps, and describes what has come of them.
#include <algorithm>
#include <utility>

#include "common/hash.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/transactions/request_check.h"
#include "metaserver/machine/transactions/steps.h"
#include "metaserver/machine/transactions/transaction_run.h"
#include "metaserver/machine/usage/readiness.h"

namespace cairn {
namespace {

using StepFunction = Status (*)(TransactionRun&, const v1::Step&, v1::StepResult&);

StepFunction FunctionOfTimer(v1::TimerKind kind) {
  if (kind == v1::TIMER_THAW) return EndThaw;
  return kind == v1::TIMER_JOB_DELAY || kind == v1::TIMER_JOB_TIMEOUT ? ExpireJob : ExpireFile;
}

StepFunction FunctionOfStep(const v1::Step& step) {
  // clang-format off
  switch (step.kind()) {
    case v1::Step::GET:        return RunGet;
    case v1::Step::PUT:        return RunPut;
    case v1::Step::MKDIR:      return RunMkdir;
    case v1::Step::SYMLINK:    return RunSymlink;
    case v1::Step::LINK:       return RunLink;
    case v1::Step::RENAME:
    case v1::Step::EXCHANGE:   return RunRename;
    case v1::Step::REMOVE:     return RunRemove;
    case v1::Step::KEEP:       return RunKeep;
    case v1::Step::MAKE_QUEUE: return RunMakeQueue;
    case v1::Step::TAKE:       return RunTake;
    case v1::Step::EXTEND:     return RunExtend;
    case v1::Step::RELEASE:    return RunRelease;
    case v1::Step::RECORD_FAILURE: return RunRecordFailure;
    case v1::Step::FREEZE:     return RunFreeze;
    case v1::Step::THAW:       return RunThaw;
    case v1::Step::EXPIRE:     return FunctionOfTimer(step.timer());
    default:                   return nullptr;
  }
  // clang-format on
}

// A restored cluster has another id, because it gives out versions a second time (rule T2).
std::string TagOf(const v1::Attributes& attributes, const v1::StateRecord& state) {
  return fmt::format("{:08x}-{:x}-{:x}", NameHash(state.cluster_id()) & UINT32_MAX,
                     attributes.inode(), attributes.version());
}

// The locks of a session that is shut out stay in the row until its fence has passed (rule T6).
Result<bool> IsLockHeld(const MetadataTransaction& txn, InodeId inode, uint64_t token) {
  const std::optional<v1::JobRecord> job = FindJob(txn, inode);
  if (job && IsRewritten(*job)) return false;
  ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn));
  for (const v1::LockEntry& lock : locks.record().held()) {
    const bool is_meant = TokenOf(lock, txn.state()) == token || MetaBugIs(MetaBug::kAnyTokenHolds);
    if (!is_meant) continue;
    ASSIGN_OR_RETURN(const auto session, txn.Get(schema::SessionKey(SessionId(lock.session()))));
    if (session) return true;
  }
  return false;
}

Result<bool> ConditionHolds(TransactionRun& run, const v1::Condition& condition) {
  ASSIGN_OR_RETURN(const PathPlace place, run.Follow(condition.path()));
  const bool exists = place.inode != InodeId();
  // Otherwise a mount could get a delegation, and change the answer before the steps have run.
  run.Hold(exists ? place.inode : place.directory);
  if (condition.kind() == v1::Condition::ABSENT) return !exists;
  if (condition.kind() == v1::Condition::EXISTS || !exists) return exists;
  if (condition.kind() == v1::Condition::LOCKED) {
    return IsLockHeld(run.txn(), place.inode, condition.token());
  }
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(run.txn(), place.inode));
  return TagOf(inode.attributes(), run.txn().state()) == condition.tag();
}

Status DescribeResult(const MetadataTransaction& txn, v1::StepResult& result) {
  if (result.inode() == 0) return OkStatus();
  const InodeId id(result.inode());
  ASSIGN_OR_RETURN(const auto inode, FindInodeRow(txn, id));
  if (!inode) return OkStatus();
  result.set_tag(TagOf(inode->attributes(), txn.state()));
  result.set_mode(inode->attributes().mode());
  result.set_size(inode->attributes().size());
  if (inode->attributes().frozen_top() == 0) return OkStatus();
  ASSIGN_OR_RETURN(const auto freeze, LoadRow<v1::FreezeRecord>(txn, schema::FreezeKey(id)));
  result.set_is_frozen(true);
  result.set_is_thawing(freeze && freeze->thaw_id() != 0);
  result.set_seconds(freeze ? freeze->notice_seconds() : 0);
  return OkStatus();
}

// The leader lists them in ascending order.
bool AreListed(const std::set<InodeId>& inodes,
               const google::protobuf::RepeatedField<uint64_t>& listed) {
  return std::ranges::includes(listed, inodes, {}, {}, &InodeId::value);
}

// A failure changes nothing, so it is enough that it rests on no name which a mount had queued.
bool IsPrepared(const Footprint& footprint, const v1::TransactCommand& transact, bool changes) {
  if (!AreListed(footprint.directories, transact.directories())) return false;
  if (!changes) return true;
  return AreListed(footprint.held, transact.held()) &&
         std::ranges::includes(transact.victims(), footprint.victims, {},
                               &v1::TransactCommand::Victim::inode, &InodeId::value);
}

}  // namespace

Result<v1::Outcome> RunTransaction(const v1::Command& command, MetadataTransaction& txn,
                                   Footprint& footprint) {
  RETURN_IF_ERROR(CheckHasTransactions(txn.state()));
  TransactionRun run(command, txn, footprint);
  const v1::TransactRequest& request = run.request();
  v1::TransactResponse& response = *run.outcome().mutable_transacted();
  response.set_revision(txn.state().books().revision());
  for (int i = 0; i < request.conditions_size(); ++i) {
    const Result<bool> holds = ConditionHolds(run, request.conditions(i));
    if (!holds) return Fail(ErrorOfCondition(i, request.conditions(i), holds.error()));
    if (*holds) continue;
    response.set_failed_condition(static_cast<uint32_t>(i));
    return std::move(run.outcome());
  }
  for (int i = 0; i < request.steps_size(); ++i) {
    const v1::Step& step = request.steps(i);
    const StepFunction function = FunctionOfStep(step);
    if (function == nullptr) return Fail(ErrorCode::kUnimplemented, "unknown step type");
    const Status ran = function(run, step, *response.add_results());
    if (!ran.ok()) return Fail(ErrorOfStep(i, step, ran));
  }
  for (v1::StepResult& result : *response.mutable_results()) {
    RETURN_IF_ERROR(DescribeResult(txn, result));
  }
  response.set_has_succeeded(true);
  return std::move(run.outcome());
}

Result<v1::Outcome> Transact(const v1::Command& command, MetadataTransaction& txn) {
  Footprint footprint;
  Result<v1::Outcome> outcome = RunTransaction(command, txn, footprint);
  const bool changes = outcome && outcome->transacted().has_succeeded();
  if (IsPrepared(footprint, command.transact(), changes) ||
      MetaBugIs(MetaBug::kTouchesUnrecalled)) {
    return outcome;
  }
  return Fail(ErrorCode::kBusy, "the files of the transaction keep changing");
}

}  // namespace cairn
