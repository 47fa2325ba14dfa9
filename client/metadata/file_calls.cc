#include "client/metadata/file_calls.h"

#include <algorithm>
#include <utility>

#include "client/metadata/call_requests.h"
#include "common/backoff.h"

namespace cairn::client {
namespace {

constexpr uint32_t kLongestWaitMs = 20'000;
// A follower takes up to 3 s to say that it hears no leader.
constexpr Duration kTimeAfterWait = std::chrono::seconds(5);

Result<std::string> BodyOf(Result<RawReply> reply) {
  RETURN_IF_ERROR(reply);
  return std::move(reply->body);
}

}  // namespace

void FileCalls::Call(ChannelPool& channels, v1::Method method, const v1::Caller& caller,
                     const CallOrigin& origin, std::string_view request,
                     const std::function<Status()>& admit, const Done& done) {
  const Result<PreparedCall> call = PrepareFileCall(method, caller, origin, request);
  if (!call) return done(Fail(call.error()));
  if (!call->changes && call->wait_ms == 0) return done(Read(method, *call->request));
  if (!call->changes) {
    if (origin.on_waiting) origin.on_waiting();
    const std::chrono::milliseconds wait(std::min(call->wait_ms, kLongestWaitMs));
    const auto finish = [done](Result<RawReply> reply) { done(BodyOf(std::move(reply))); };
    return channels.Get(leader_.LeaderAddress())
        ->CallAsync(method, *call->request, {}, Deadline::After(wait + kTimeAfterWait), finish);
  }
  if (Status admitted = admit(); !admitted.ok()) return done(Fail(std::move(admitted)));
  const Deadline deadline = Deadline::After(timeout_);
  threads_.Submit(caller.uid(), [this, method, deadline, done, request = call->request] {
    done(Change(method, *request, deadline));
  });
}

bool FileCalls::IsBehindBacklog(const Status& error) const {
  return error.code() == ErrorCode::kDeadlineExceeded && session_.AwaitsBacklog();
}

Result<std::string> FileCalls::Read(v1::Method method, const Message& request) {
  const Deadline deadline = Deadline::After(timeout_);
  RETURN_IF_ERROR(delegation_.Flush(deadline));
  Result<RawReply> reply = leader_.Call(method, request, deadline).reply;
  while (!reply && IsBehindBacklog(reply.error())) {
    reply = leader_.Call(method, request, Deadline::After(timeout_)).reply;
  }
  return BodyOf(std::move(reply));
}

Result<std::string> FileCalls::Change(v1::Method method, const Message& request,
                                      Deadline deadline) {
  RETURN_IF_ERROR(delegation_.Flush(deadline));
  bool is_repeated = false;
  for (Backoff backoff;;) {
    LeaderChannel::Answer answer = leader_.CallPatiently(method, request, deadline);
    if (answer.reply) return std::move(answer.reply->body);
    is_repeated = is_repeated || answer.repeated;
    const Status& error = answer.reply.error();
    if (error.code() == ErrorCode::kBusy && backoff.Sleep(deadline)) continue;
    if (IsBehindBacklog(error)) {
      is_repeated = true;
      deadline = Deadline::After(timeout_);
      continue;
    }
    // An earlier try may have made what exists now, or have removed what is missing.
    const bool may_have_run = error.code() == ErrorCode::kNotFound ||
                              error.code() == ErrorCode::kExists || IsTransient(error.code());
    if (!is_repeated || !may_have_run) return Fail(error);
    return Fail(ErrorCode::kOutcomeUnknown, "an earlier attempt may have succeeded: {}",
                error.message());
  }
}

}  // namespace cairn::client
