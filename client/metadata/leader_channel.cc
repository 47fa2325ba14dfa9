#include "client/metadata/leader_channel.h"

#include <algorithm>
#include <optional>

#include "common/call_trace.h"
#include "common/cancellation.h"
#include "rpc/attempt_deadline.h"
#include "rpc/refusal_log.h"

namespace cairn::client {

namespace {
// A server that is silent for this long may be paused or cut off, so the others are queried.
constexpr Duration kLeaderSilenceTimeout = std::chrono::milliseconds(500);
// A server gets this longer timeout if it is the only one, or has replied to a query meanwhile.
constexpr Duration kLongestTry = std::chrono::seconds(5);
// It outlasts the leader's wait for the disks, or the cause of that wait would never arrive.
constexpr Duration kLongestPatientTry = std::chrono::seconds(25);
// A server answers FindLeader at once, from memory.
constexpr Duration kFindLeaderTimeout = std::chrono::milliseconds(200);
// That timeout doubles this often while nobody answers: on a congested link a connection takes
// longer. It does so too while the others name a leader that is too slow to answer.
constexpr int kMaxSilentRounds = 3;
// A larger batch is not repeated just to find out whether the leader is alive.
constexpr size_t kMaxCheapRequestBytes = 8U << 10;
// The backoff stays short because an election may end at any moment.
constexpr Duration kMaxLeaderBackoff = std::chrono::milliseconds(50);
// It grows with the number of waiting calls, so that together they poll at a bounded rate.
constexpr int kCallsPerBackoff = 16;
constexpr Duration kMaxCrowdedBackoff = std::chrono::seconds(1);
// Callers reuse the result of a round for this long.
constexpr Duration kRoundGap = std::chrono::milliseconds(5);

// Holds the reply to an asynchronous call. Thread-safe.
class SlowAnswer {
 public:
  void Set(Result<RawReply> reply) {
    absl::MutexLock lock(&mu_);
    reply_ = std::move(reply);
  }
  std::optional<Result<RawReply>> Await(Duration timeout) {
    absl::MutexLock lock(&mu_);
    auto there = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return reply_.has_value(); };
    AwaitUntil(mu_, there, Deadline::After(timeout));
    return reply_;
  }

 private:
  absl::Mutex mu_;
  std::optional<Result<RawReply>> reply_ ABSL_GUARDED_BY(mu_);
};
}  // namespace

LeaderChannel::LeaderChannel(ChannelPool* channels, const std::vector<Address>& addresses)
    : channels_(channels), members_(addresses), current_(channels->Get(addresses.at(0))) {}

LeaderChannel::ChannelPointer LeaderChannel::Current() {
  absl::MutexLock lock(&mu_);
  return current_;
}

Address LeaderChannel::LeaderAddress() {
  return Current()->address();
}

std::vector<Address> LeaderChannel::MemberAddresses() {
  absl::MutexLock lock(&mu_);
  return members_.addresses();
}

LeaderChannel::Answer LeaderChannel::Call(v1::Method method,
                                          const google::protobuf::MessageLite& request,
                                          Deadline deadline, bool leader_is_slow) {
  const ScopedWait waiting(WaitCause::kMetaserver);
  const Duration longest_try = leader_is_slow ? kLongestPatientTry : kLongestTry;
  const bool is_large_batch =
      method == v1::METADATA_COMMIT_CHANGES && request.ByteSizeLong() > kMaxCheapRequestBytes;
  RetryState retry;
  bool repeated = false;
  bool refused = false;
  ChannelPointer channel = Current();
  for (;;) {
    auto [reply, may_have_arrived] =
        leader_is_slow || is_large_batch
            ? Channel::Attempt{TrySlowLeader(channel, method, request, deadline, longest_try)}
            : Try(channel, method, request, deadline);
    // A running mount waits for another leader or a renewed certificate, as it does in an outage.
    if (!reply.has_value() && IsHandshakeRefusal(reply.error().code()) && learned_) {
      reply = Fail(Status(ErrorCode::kUnavailable, reply.error().message()));
    }
    // The bad certificate or the wrong port may be that of this one metaserver only.
    if (!reply.has_value() && IsHandshakeRefusal(reply.error().code()) && !refused) {
      refused = true;
      // The others may need several rounds: a handshake can be slow, or an election under way.
      const Deadline search = Earlier(deadline, kLongestTry);
      if (ChannelPointer other = Next(channel, /*answered=*/true, retry, search)) {
        channel = std::move(other);
        continue;
      }
    }
    if (reply.has_value() || !IsTransient(reply.error().code())) {
      if (reply.has_value() && !learned_.exchange(true)) LearnMembers(deadline);
      return {std::move(reply), repeated};
    }
    const ErrorCode code = reply.error().code();
    repeated = repeated || (may_have_arrived && code != ErrorCode::kNotLeader);
    if (on_trouble_) on_trouble_();
    ChannelPointer next = Next(channel, code == ErrorCode::kNotLeader, retry, deadline);
    if (next == nullptr) {
      return {Fail(ErrorCode::kDeadlineExceeded, "no metaserver responded in time; {}: {}",
                   channel->address().ToString(), reply.error().message()),
              repeated};
    }
    leader_is_slow = next == channel && code == ErrorCode::kDeadlineExceeded;
    channel = std::move(next);
  }
}

Channel::Attempt LeaderChannel::Try(const ChannelPointer& channel, v1::Method method,
                                    const google::protobuf::MessageLite& request,
                                    Deadline deadline) {
  Duration timeout = kLongestTry;
  {
    absl::MutexLock lock(&mu_);
    if (members_.servers() > 1) timeout = kLeaderSilenceTimeout;
  }
  return channel->TryCall(method, request, {}, AttemptDeadline(deadline, timeout));
}

Result<RawReply> LeaderChannel::TrySlowLeader(const ChannelPointer& channel, v1::Method method,
                                              const google::protobuf::MessageLite& request,
                                              Deadline deadline, Duration longest) {
  auto answer = std::make_shared<SlowAnswer>();
  channel->CallAsync(method, request, {}, AttemptDeadline(deadline, longest),
                     [answer](Result<RawReply> reply) { answer->Set(std::move(reply)); });
  // The call ends by itself when it makes no progress, so only another leader cuts it short.
  for (Duration wait = kLeaderSilenceTimeout;;) {
    if (std::optional<Result<RawReply>> reply = answer->Await(wait)) return *std::move(reply);
    if (deadline.Passed() && Cancellation::IsThreadCancelled()) {
      return Fail(ErrorCode::kDeadlineExceeded, "the calling process has exited");
    }
    const ChannelPointer leader = FindLeader(channel->address(), /*answered=*/false, deadline);
    if (leader != nullptr && leader != channel) {
      return Fail(ErrorCode::kUnavailable, "the metaserver is unresponsive and is not the leader");
    }
    wait = leader == nullptr ? kMaxLeaderBackoff : kLeaderSilenceTimeout;
  }
}

LeaderChannel::ChannelPointer LeaderChannel::Next(const ChannelPointer& failed, bool answered,
                                                  RetryState& retry, Deadline deadline) {
  retry.tried.push_back(failed);
  for (;;) {
    ChannelPointer leader = FindLeader(failed->address(), answered, deadline);
    const auto& tried = retry.tried;
    if (leader != nullptr && std::find(tried.begin(), tried.end(), leader) == tried.end()) {
      return leader;
    }
    if (!WaitBeforeRetry(retry.backoff, deadline)) return nullptr;
    retry.tried.clear();
  }
}

// The wait ends early when another caller finds a leader.
bool LeaderChannel::WaitBeforeRetry(Backoff& backoff, Deadline deadline) {
  Duration delay = backoff.Next();
  while (delay > kMaxLeaderBackoff) delay /= 2;
  if (deadline.Left() <= delay) return false;
  absl::MutexLock lock(&mu_);
  delay = std::min(delay * (1 + backing_off_ / kCallsPerBackoff), kMaxCrowdedBackoff);
  ++backing_off_;
  WaitAWhile(leader_changed_, mu_, Earlier(deadline, delay));
  --backing_off_;
  return true;
}

LeaderChannel::ChannelPointer LeaderChannel::FindLeader(const Address& doubted, bool answered,
                                                        Deadline deadline) {
  if (deadline.Passed()) return nullptr;  // Other callers would share its empty result.
  {
    absl::MutexLock lock(&mu_);
    if (finding_leader_) {
      const BootTime previous = last_round_;
      while (last_round_ == previous && !deadline.Passed()) WaitAWhile(round_ended_, mu_, deadline);
      return leader_;
    }
    if (SystemClock().Now() - last_round_ < kRoundGap) return leader_;
    finding_leader_ = true;
  }
  ChannelPointer leader = AskRound({doubted, answered, {}, {}, {}}, deadline);
  absl::MutexLock lock(&mu_);
  finding_leader_ = false;
  last_round_ = SystemClock().Now();
  if (leader != nullptr && leader != leader_) leader_changed_.SignalAll();
  round_ended_.SignalAll();
  leader_ = leader;
  if (leader != nullptr) current_ = leader;
  return leader;
}

LeaderChannel::ChannelPointer LeaderChannel::AskRound(LeaderFinder::Round round,
                                                      Deadline deadline) {
  ChannelPointer refusing, doubted;
  size_t refusals = 0;
  const BootTime began = SystemClock().Now();
  while (!deadline.Passed()) {
    std::optional<Address> address;
    {
      absl::MutexLock lock(&mu_);
      address = members_.Next(round, SystemClock().Now());
    }
    if (!address.has_value()) break;
    round.asked.push_back(*address);
    ChannelPointer channel = channels_->Get(*address);
    const ProbeResult probe = Ask(*channel, round, deadline);
    if (probe == ProbeResult::kLeads && *address != round.previous) return channel;
    // This server just failed the request. It may be slow, or not know yet that it was replaced.
    if (probe == ProbeResult::kLeads) doubted = channel;
    if (probe != ProbeResult::kRefuses) continue;
    refusing = channel;
    ++refusals;
    // A refusal ends a new mount, so a server that was slow once must count too.
    if (!learned_) round.asks_hung = true;
  }
  if (round.heard.empty()) silent_rounds_ = std::min(silent_rounds_ + 1, kMaxSilentRounds);
  const bool lacks_leader =
      round.named != ServerId{} && !std::ranges::contains(round.heard, round.named);
  if (lacks_leader && SystemClock().Now() - began >= kFindLeaderTimeout)
    slow_leader_rounds_ = std::min(slow_leader_rounds_ + 1, kMaxSilentRounds);
  // A mount that was never served does not wait for a silent minority.
  if (!learned_ && round.heard.empty() && 2 * refusals > round.asked.size()) return refusing;
  // If all refuse, the request itself will say what is wrong.
  return refusals > 0 && refusals == round.asked.size() ? refusing : doubted;
}

LeaderChannel::ProbeResult LeaderChannel::Ask(Channel& channel, LeaderFinder::Round& round,
                                              Deadline deadline) {
  const BootTime began = SystemClock().Now();
  const int doublings = std::max(silent_rounds_.load(), slow_leader_rounds_.load());
  const auto answer = channel.Call<v1::FindLeaderResponse>(
      v1::METADATA_FIND_LEADER, v1::FindLeaderRequest(),
      AttemptDeadline(deadline, kFindLeaderTimeout * (1 << doublings)));
  if (answer.has_value() && on_reached_) ReportReached(*answer);
  absl::MutexLock lock(&mu_);
  if (!answer.has_value()) {
    const ErrorCode code = answer.error().code();
    // A server does not count as hanging if the caller's deadline cut the query short.
    if (code == ErrorCode::kDeadlineExceeded && !deadline.Passed()) {
      members_.Hangs(channel.address(), SystemClock().Now());
    }
    // A server of an older version lacks FindLeader. It is alone in its group, so it leads.
    if (code == ErrorCode::kUnimplemented) return ProbeResult::kLeads;
    return IsTransient(code) ? ProbeResult::kSilent : ProbeResult::kRefuses;
  }
  const bool is_quick = SystemClock().Now() - began < kFindLeaderTimeout / 4;
  if (is_quick) silent_rounds_ = 0;
  members_.Heard(channel.address(), *answer);
  round.heard.push_back(ServerId(answer->server()));
  if (answer->leader() != 0) round.named = ServerId(answer->leader());
  const bool leads = answer->leader() != 0 && answer->leader() == answer->server();
  if (leads) leader_answer_ = *answer;
  if (leads && is_quick) slow_leader_rounds_ = 0;
  return leads ? ProbeResult::kLeads : ProbeResult::kFollows;
}

void LeaderChannel::ReportReached(const v1::FindLeaderResponse& answer) const {
  for (const v1::MetaserverMember& member : answer.members()) {
    if (member.server() != answer.server()) continue;
    for (const bool allow_unix : {false, true}) {
      on_reached_(ChooseAddress(member.address().frames(), allow_unix));
    }
  }
}

void LeaderChannel::LearnMembers(Deadline deadline) {
  LeaderFinder::Round round;
  (void)Ask(*Current(), round, deadline);
}

}  // namespace cairn::client
