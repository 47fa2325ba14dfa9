#include "client/chunks/hedged_read.h"

#include <algorithm>
#include <utility>

#include "common/await.h"
#include "common/cancellation.h"
#include "common/retry.h"
#include "rpc/attempt_deadline.h"

namespace cairn::client {
namespace {

constexpr Duration kCancelCheckPeriod = std::chrono::seconds(1);
constexpr Duration kHedgeRetryPeriod = std::chrono::milliseconds(10);

ReadBalancer::Outcome OutcomeOfReply(const Result<RawReply>& reply) {
  if (reply.has_value()) return ReadBalancer::Outcome::kAnswered;
  return IsUnreachable(reply.error().code()) ? ReadBalancer::Outcome::kUnreachable
                                             : ReadBalancer::Outcome::kRefused;
}

}  // namespace

ReadRange RangeOf(const v1::ReadChunkRequest& request) {
  const ChunkId chunk{InodeId(request.chunk().inode()), request.chunk().index()};
  return {chunk, request.offset(), request.length()};
}

HedgedRead::HedgedRead(ChannelPool& channels, std::shared_ptr<ReadBalancer> balancer,
                       const std::vector<Copy>& copies, v1::ReadChunkRequest request,
                       Duration timeout, Deadline deadline)
    : balancer_(std::move(balancer)),
      request_(std::move(request)),
      timeout_(timeout),
      deadline_(deadline),
      is_coded_(std::ranges::any_of(copies, &Copy::decodes)) {
  attempts_.reserve(copies.size());
  for (const Copy& copy : copies) {
    // A second request for a cell must not queue behind the readahead of the disk that decodes it.
    const bool is_urgent = is_coded_ && !attempts_.empty();
    const Traffic traffic = is_urgent ? Traffic::kSmall : TrafficOf(request_.length());
    attempts_.push_back({copy, channels.Get(copy.route.address, copy.route.server, traffic)});
  }
}

Result<RawReply> HedgedRead::Run() {
  absl::ReleasableMutexLock lock(&mu_);
  BeginNext(/*prefer_primary=*/false);
  const std::shared_ptr<Channel> channel = attempts_.front().channel.lock();
  const v1::ReadChunkRequest& request = RequestFor(attempts_.front().copy);
  const Duration patience = attempts_.size() > 1 ? Patience() : timeout_;
  lock.Release();
  if (std::optional<Result<RawReply>> reply =
          channel->CallOrDetach(v1::CHUNK_READ, request, AttemptDeadline(deadline_, timeout_),
                                Deadline::After(patience), CallbackOf(0))) {
    OnReply(0, *std::move(reply));
  }
  return Await(deadline_);
}

void HedgedRead::Start(Done done) {
  {
    absl::MutexLock lock(&mu_);
    done_ = std::move(done);
    BeginNext(/*prefer_primary=*/false);
  }
  Send(0);
}

Result<RawReply> HedgedRead::Await(Deadline deadline) {
  const auto has_result = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return result_.has_value(); };
  while (true) {
    absl::ReleasableMutexLock lock(&mu_);
    if (result_) return *result_;
    if (deadline.Passed() && Cancellation::IsThreadCancelled()) {
      return Fail(ErrorCode::kDeadlineExceeded, "the calling process has exited");
    }
    const bool has_spare =
        !deadline.Passed() && std::ranges::any_of(attempts_, &Attempt::is_unasked);
    const Duration patience = Patience();
    const bool is_late = has_spare && patience == Duration::zero();
    if (is_late && !is_hedged_) is_hedged_ = balancer_->TryBeginHedge();
    if (is_late && is_hedged_) {
      const std::optional<size_t> next = BeginNext(/*prefer_primary=*/false);
      lock.Release();
      if (next) Send(*next);
      continue;
    }
    // The patience shrinks when other reads end, so it is looked at again now and then.
    const Duration pause =
        is_late ? kHedgeRetryPeriod : std::min(patience, ReadBalancer::kMinPatience);
    AwaitUntil(mu_, has_result, Deadline::After(has_spare ? pause : kCancelCheckPeriod));
  }
}

std::optional<size_t> HedgedRead::BeginNext(bool prefer_primary) {
  std::optional<size_t> next;
  for (size_t i = 0; i < attempts_.size(); ++i) {
    if (!attempts_[i].is_unasked()) continue;
    if (!next || (prefer_primary && attempts_[i].copy.is_primary)) next = i;
  }
  if (!next) return std::nullopt;
  Attempt& attempt = attempts_[*next];
  attempt.call = balancer_->Begin(attempt.copy, RangeOf(request_));
  attempt.state = Attempt::State::kPending;
  return next;
}

const v1::ReadChunkRequest& HedgedRead::RequestFor(const Copy& copy) {
  if (!copy.decodes) return request_;
  if (!decoding_request_) decoding_request_.emplace(request_).set_decodes(true);
  return *decoding_request_;
}

Duration HedgedRead::Patience() const {
  Duration longest{0};
  for (const Attempt& attempt : attempts_) {
    if (!attempt.is_pending()) continue;
    longest = std::max(longest, is_coded_ ? balancer_->PatienceForCell(attempt.call)
                                          : balancer_->Patience(attempt.call));
  }
  return longest;
}

Channel::Callback HedgedRead::CallbackOf(size_t attempt) {
  return [self = shared_from_this(), attempt](Result<RawReply> reply) {
    self->OnReply(attempt, std::move(reply));
  };
}

void HedgedRead::Send(size_t attempt) {
  absl::ReleasableMutexLock lock(&mu_);
  const std::shared_ptr<Channel> channel = attempts_[attempt].channel.lock();
  const v1::ReadChunkRequest& request = RequestFor(attempts_[attempt].copy);
  lock.Release();
  if (channel == nullptr)
    return OnReply(attempt, Fail(ErrorCode::kCancelled, "the mount is shutting down"));
  channel->CallAsync(v1::CHUNK_READ, request, {}, AttemptDeadline(deadline_, timeout_),
                     CallbackOf(attempt));
}

void HedgedRead::OnReply(size_t attempt, Result<RawReply> reply) {
  absl::ReleasableMutexLock lock(&mu_);
  Attempt& ended = attempts_[attempt];
  ended.state = Attempt::State::kEnded;
  balancer_->End(ended.call, OutcomeOfReply(reply));
  if (result_) return;
  std::optional<size_t> next;
  if (reply.has_value()) {
    for (const Attempt& other : attempts_) {
      const bool was_overtaken = other.is_pending() && other.call.sent < ended.call.sent &&
                                 balancer_->Patience(other.call) == Duration::zero();
      if (was_overtaken) balancer_->NoteOvertaken(other.call);
    }
    result_ = std::move(reply);
  } else {
    next = OnFailure(ended.copy, reply.error());
  }
  if (result_ && is_hedged_) balancer_->EndHedge();
  const Done done = result_ ? std::exchange(done_, nullptr) : nullptr;
  const std::optional<Result<RawReply>> result = done ? result_ : std::nullopt;
  lock.Release();
  if (result) done(*result);
  if (next) Send(*next);
}

std::optional<size_t> HedgedRead::OnFailure(const Copy& copy, const Status& status) {
  const ErrorCode code = status.code();
  const bool is_silent = IsUnreachable(code);
  if (copy.is_primary) primary_error_ = status;
  const bool knows_cause = copy.is_primary || copy.decodes;
  if (!knows_cause && !is_silent) balancer_->PreferPrimary(copy.route.group);
  if (code == ErrorCode::kStaleEpoch || code == ErrorCode::kCancelled ||
      (knows_cause && !is_silent)) {
    result_ = Fail(status);
    return std::nullopt;
  }
  if (std::ranges::any_of(attempts_, &Attempt::is_pending)) return std::nullopt;
  const std::optional<size_t> next = BeginNext(/*prefer_primary=*/!is_silent);
  if (!next) result_ = Fail(primary_error_);
  return next;
}

}  // namespace cairn::client
