#include "metaserver/leader/transactions/leader_query.h"

#include <utility>

#include "cairn/v1/metadata.pb.h"

namespace cairn {
namespace {

constexpr Duration kLeaderQueryTimeout = std::chrono::seconds(1);

void FetchLeadersIndex(Channel& leader, const Freshness::Done& done) {
  const auto finish = [done](const Result<RawReply>& reply) {
    if (!reply) return done(Fail(reply.error()));
    done(reply->Parse<v1::ConfirmResponse>().transform(&v1::ConfirmResponse::index));
  };
  leader.CallAsync(v1::METADATA_CONFIRM, v1::ConfirmRequest(), {},
                   Deadline::After(kLeaderQueryTimeout), finish);
}

}  // namespace

Freshness::LeaderQuery MakeLeaderQuery(ReplicatedState& state,
                                       std::function<Status()> check_serves_mounts,
                                       std::function<std::shared_ptr<Channel>()> find_leader) {
  return [&state, check = std::move(check_serves_mounts),
          find = std::move(find_leader)](const Freshness::Done& done) {
    if (state.Serves()) {
      const Status serves = check();
      return done(serves.ok() ? ConfirmOwnIndex(state) : Fail(serves));
    }
    const std::shared_ptr<Channel> leader = find();
    if (leader == nullptr) {
      return done(Fail(ErrorCode::kNotLeader, "the metaservers have no leader"));
    }
    FetchLeadersIndex(*leader, done);
  };
}

}  // namespace cairn
