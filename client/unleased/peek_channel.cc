#include "client/unleased/peek_channel.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/hash.h"

namespace cairn::client {
namespace {

constexpr Duration kShortestPeekWait = std::chrono::milliseconds(500);
constexpr Duration kLongestPeekWait = std::chrono::seconds(8);

// Another metaserver may have a valid certificate, a later release or a sound disk.
bool AnotherMayAnswer(ErrorCode code) {
  return code >= ErrorCode::kIoError;
}

}  // namespace

PeekChannel::PeekChannel(ChannelPool& channels, LeaderChannel& leader, Session& session)
    : channels_(channels),
      leader_(leader),
      session_(session),
      preferred_(RandomBits() >> 1),
      patience_(kShortestPeekWait) {}

Result<Peeked> PeekChannel::Ask(const Address& address, v1::PeekRequest& request,
                                Deadline deadline) {
  Peeked peeked;
  peeked.reader = session_.Current();
  request.set_reader(peeked.reader.value);
  peeked.asked = SystemClock().Now();
  Result<v1::PeekResponse> response = channels_.Get(address)->Call<v1::PeekResponse>(
      v1::METADATA_PEEK, request, Earlier(deadline, patience_.load()));
  if (!response && response.error().code() == ErrorCode::kUnknownSession) {
    session_.CheckSoon();  // It may be a leader that has been replaced without knowing.
    return Fail(ErrorCode::kUnavailable, "{}", response.error().message());
  }
  RETURN_IF_ERROR(response);
  peeked.answered = SystemClock().Now();
  peeked.response = *std::move(response);
  return peeked;
}

Result<Peeked> PeekChannel::AskAny(v1::PeekRequest& request, Deadline deadline) {
  if (session_.Current() == SessionId()) {
    (void)session_.Ensure(Earlier(deadline, kShortestPeekWait));
  }
  const std::vector<Address> members = leader_.MemberAddresses();
  const size_t first = preferred_;
  Status failure(ErrorCode::kDeadlineExceeded, "no metaserver responded in time");
  bool is_one_slow = false;
  for (size_t turn = first; turn < first + members.size() && !deadline.Passed(); ++turn) {
    Result<Peeked> peeked = Ask(members[turn % members.size()], request, deadline);
    if (peeked || !AnotherMayAnswer(peeked.error().code())) {
      preferred_ = turn;
      if (peeked && peeked->answered - peeked->asked < kShortestPeekWait / 2) {
        patience_ = kShortestPeekWait;
      }
      return peeked;
    }
    is_one_slow |= peeked.error().code() == ErrorCode::kDeadlineExceeded;
    // What may pass is worth more than a refusal by one of them.
    if (turn == first || !IsTransient(failure.code())) failure = std::move(peeked.error());
  }
  if (is_one_slow) patience_ = std::min(2 * patience_.load(), kLongestPeekWait);
  return Fail(std::move(failure));
}

Result<Peeked> PeekChannel::AskLeader(v1::PeekRequest& request) {
  return Ask(leader_.LeaderAddress(), request, Deadline::After(kShortestPeekWait));
}

}  // namespace cairn::client
