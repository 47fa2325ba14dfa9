#include "client/metadata/transactions.h"

#include <algorithm>
#include <utility>

#include "client/metadata/call_requests.h"
#include "client/metadata/conversions.h"
#include "client/metadata/delegation.h"
#include "common/backoff.h"

namespace cairn::client {
namespace {

constexpr Duration kEndLocksTimeout = std::chrono::seconds(1);
constexpr Duration kHeldJobRecheck = std::chrono::milliseconds(100);
// No leader proposes a request that it has had for so long.
constexpr Duration kLateTransaction = std::chrono::seconds(10);

bool TakesLock(const v1::Step& step) {
  return step.is_ephemeral() || step.kind() == v1::Step::TAKE;
}

Status UnknownOutcome(const Status& cause) {
  return Status::Error(ErrorCode::kOutcomeUnknown, "the transaction may or may not have run: {}",
                       cause.message());
}

}  // namespace

Result<std::string> Transactions::Run(const Identity& who, const TransactionOrigin& origin,
                                      std::string_view bytes,
                                      const std::function<Status()>& admit) {
  ASSIGN_OR_RETURN(v1::TransactRequest request, PrepareTransaction(ToCaller(who), origin, bytes));
  const Deadline deadline = Deadline::After(timeout_);
  RETURN_IF_ERROR(session_.delegation().Flush(deadline));
  ASSIGN_OR_RETURN(RawReply reply, OnlyGets(request)
                                       ? leader_.Call(v1::FILES_TRANSACT, request, deadline).reply
                                       : Change(request, admit, deadline));
  NoteTakenJob(request, reply.body);
  return std::move(reply.body);
}

Result<RawReply> Transactions::Change(v1::TransactRequest& request,
                                      const std::function<Status()>& admit, Deadline deadline) {
  (void)session_.numbers().AwaitRoom(deadline);
  HeldNumber number(session_.numbers(), *request.mutable_id());
  bool is_repeated = false;
  for (Backoff backoff;;) {
    if (!is_repeated) {
      ASSIGN_OR_RETURN(const SessionId session, session_.Ensure(deadline));
      RETURN_IF_ERROR(admit());
      request.mutable_id()->set_session(session.value);
      NoteHoldings(request, /*is_unsure=*/false);
    }
    LeaderChannel::Answer answer = leader_.Call(v1::FILES_TRANSACT, request, deadline);
    if (answer.reply) return std::move(answer.reply);
    is_repeated = is_repeated || answer.repeated;
    const ErrorCode code = answer.reply.error().code();
    if (code == ErrorCode::kUnknownSession) session_.Lost(SessionId(request.id().session()));
    const bool may_retry =
        code == ErrorCode::kBusy || (code == ErrorCode::kUnknownSession && !is_repeated);
    if (!may_retry || !backoff.Sleep(deadline)) {
      if (!is_repeated) return std::move(answer.reply);
      NoteHoldings(request, /*is_unsure=*/true);
      return Fail(UnknownOutcome(answer.reply.error()));
    }
    if (!is_repeated) number.Renew();
  }
}

void Transactions::NoteHoldings(const v1::TransactRequest& request, bool is_unsure) {
  if (std::ranges::none_of(request.steps(), TakesLock)) return;
  const absl::MutexLock lock(&mu_);
  Holdings& holdings = owners_[request.owner()];
  if (!is_unsure) holdings.session = SessionId(request.id().session());
  holdings.is_unsure |= is_unsure;
  Record(request.owner(), &holdings);
}

void Transactions::NoteTakenJob(const v1::TransactRequest& request, const std::string& reply) {
  const auto take = std::ranges::find(request.steps(), v1::Step::TAKE, &v1::Step::kind);
  v1::TransactResponse response;
  if (take == request.steps().end() || !response.ParseFromString(reply)) return;
  const auto index = static_cast<int>(take - request.steps().begin());
  const absl::MutexLock lock(&mu_);
  const auto owner = owners_.find(request.owner());
  if (owner != owners_.end() && index < response.results_size())
    owner->second.last_job = InodeId(response.results(index).inode());
}

void Transactions::EndOwner(uint64_t owner) {
  const absl::MutexLock lock(&mu_);
  const auto ended = owners_.extract(owner);
  if (ended.empty()) return;
  EndLocksAfter(Duration::zero(), owner, ended.mapped());
}

void Transactions::EndLocksAfter(Duration delay, uint64_t owner, const Holdings& holdings) {
  ++ending_;
  pool_.RunAfter(delay, [this, owner, holdings] {
    EndLocks(owner, holdings);
    --ending_;
  });
}

// The end of the session ends the locks too.
void Transactions::EndLocks(uint64_t owner, Holdings holdings) {
  if (session_.Current() != holdings.session) return Record(owner, nullptr);
  if (holds_job_(holdings.last_job, holdings.waited)) {
    holdings.waited += kHeldJobRecheck;
    return EndLocksAfter(kHeldJobRecheck, owner, holdings);
  }
  v1::CloseRequest request;
  request.set_session(holdings.session.value);
  request.set_lock_owner(owner);
  const Status ended = internal::StatusOf(
      leader_.Call(v1::METADATA_CLOSE, request, Deadline::After(kEndLocksTimeout)).reply);
  if (ended.code() == ErrorCode::kUnknownSession) return session_.Lost(holdings.session);
  if (ended.ok() && !std::exchange(holdings.is_unsure, false)) return Record(owner, nullptr);
  EndLocksAfter(ended.ok() ? kLateTransaction : kEndLocksTimeout, owner, holdings);
}

}  // namespace cairn::client
