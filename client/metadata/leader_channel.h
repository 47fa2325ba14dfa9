// Sends a request to the metaserver that currently leads.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "common/backoff.h"
#include "rpc/channel_pool.h"
#include "rpc/leader_finder.h"

namespace cairn::client {

// If a metaserver does not serve a request, or is silent for half a second, the channel asks all
// known members which one leads. It resends the request to the member that names itself. Thread-
// safe.
class LeaderChannel {
 public:
  // The channel never forgets `addresses`, and learns the other members of the group.
  // REQUIRES: `addresses` is not empty.
  LeaderChannel(ChannelPool* channels, const std::vector<Address>& addresses);

  // The observer runs on any thread when a metaserver does not reply or does not lead, and must not
  // block. Set it before the first call.
  void OnTrouble(std::function<void()> observer) { on_trouble_ = std::move(observer); }
  // The same holds for this observer. It gets the listed addresses of each metaserver that answers
  // the question who leads, by whichever address.
  void OnReached(std::function<void(const Address&)> observer) {
    on_reached_ = std::move(observer);
  }

  struct Answer {
    Result<RawReply> reply;
    bool repeated = false;  // An earlier attempt may have run although no reply arrived.
  };
  // Retries the same request until a leader gives a final reply, and backs off while there is no
  // leader. kDeadlineExceeded names the server that failed last and the cause.
  Answer Call(v1::Method method, const google::protobuf::MessageLite& request, Deadline deadline) {
    return Call(method, request, deadline, /*leader_is_slow=*/false);
  }
  // Does the same for a request that may take a leader seconds, and so is not resent as early.
  Answer CallPatiently(v1::Method method, const google::protobuf::MessageLite& request,
                       Deadline deadline) {
    return Call(method, request, deadline, /*leader_is_slow=*/true);
  }

  template <typename Response>
  Result<Response> Fetch(v1::Method method, const google::protobuf::MessageLite& request,
                         Deadline deadline) {
    Answer answer = Call(method, request, deadline);
    RETURN_IF_ERROR(answer.reply);
    return answer.reply->Parse<Response>();
  }

  // Returns the address that the next request will go to.
  Address LeaderAddress();
  // Returns all known addresses of metaservers, in the same order each time.
  std::vector<Address> MemberAddresses();

  // Fetches the current members of the group. The channel does so after its first reply. Repeat it
  // periodically, because a mount may outlive every metaserver it was started with.
  void LearnMembers(Deadline deadline);

  // The members and the leader, for a successor (decision 0072).
  void Save(v1::SavedSession& saved);
  void Restore(const v1::SavedSession& saved);

 private:
  using ChannelPointer = std::shared_ptr<Channel>;
  // The retry state of one call.
  struct RetryState {
    std::vector<ChannelPointer> tried;  // These failed since the last backoff.
    Backoff backoff;
  };

  Answer Call(v1::Method method, const google::protobuf::MessageLite& request, Deadline deadline,
              bool leader_is_slow);
  ChannelPointer Current();
  Channel::Attempt Try(const ChannelPointer& channel, v1::Method method,
                       const google::protobuf::MessageLite& request, Deadline deadline);
  // Tries a server that is alive but slow. Waits until it replies or no longer leads.
  Result<RawReply> TrySlowLeader(const ChannelPointer& channel, v1::Method method,
                                 const google::protobuf::MessageLite& request, Deadline deadline,
                                 Duration longest);
  // Returns the server to try after `failed`, and backs off while there is no leader. Returns null
  // if the deadline comes first.
  ChannelPointer Next(const ChannelPointer& failed, bool answered, RetryState& retry,
                      Deadline deadline);
  bool WaitBeforeRetry(Backoff& backoff, Deadline deadline);
  // Returns the member that says it leads, or null. Concurrent callers share one round of queries.
  ChannelPointer FindLeader(const Address& doubted, bool answered, Deadline deadline);
  ChannelPointer AskRound(LeaderFinder::Round round, Deadline deadline);
  enum class ProbeResult {
    kLeads,
    kFollows,
    kSilent,
    kRefuses
  };  // kRefuses: it rejects the query.
  ProbeResult Ask(Channel& channel, LeaderFinder::Round& round, Deadline deadline);
  void ReportReached(const v1::FindLeaderResponse& answer) const;

  ChannelPool* const channels_;
  std::function<void()> on_trouble_;
  std::function<void(const Address&)> on_reached_;
  std::atomic<bool> learned_{false};
  std::atomic<int> silent_rounds_{0};  // Rounds without an answer since the last quick one.
  // Rounds that waited in vain for the named leader, since a leader last answered quickly.
  std::atomic<int> slow_leader_rounds_{0};
  absl::Mutex mu_;
  LeaderFinder members_ ABSL_GUARDED_BY(mu_);
  v1::FindLeaderResponse leader_answer_ ABSL_GUARDED_BY(mu_);
  ChannelPointer current_ ABSL_GUARDED_BY(mu_);  // The next request goes here.
  ChannelPointer leader_ ABSL_GUARDED_BY(mu_);   // The last round found it. It may be null.
  // Thousands of calls may wait, and each unlock would evaluate all their conditions.
  absl::CondVar leader_changed_;
  absl::CondVar round_ended_;
  int backing_off_ ABSL_GUARDED_BY(mu_) = 0;    // Number of calls in WaitBeforeRetry.
  BootTime last_round_ ABSL_GUARDED_BY(mu_){};  // The last round ended at this time.
  bool finding_leader_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
