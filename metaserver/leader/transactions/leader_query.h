// Finds out how far the leader is, for the Freshness of a metaserver that may lead or follow.
#pragma once

#include <functional>
#include <memory>

#include "metaserver/leader/transactions/freshness.h"
#include "rpc/channel.h"

namespace cairn {

// A leader answers itself unless `check_serves_mounts` fails. A follower asks over the channel that
// `find_leader` returns, which is null if no leader is known. The state must outlive the query.
Freshness::LeaderQuery MakeLeaderQuery(ReplicatedState& state,
                                       std::function<Status()> check_serves_mounts,
                                       std::function<std::shared_ptr<Channel>()> find_leader);

}  // namespace cairn
