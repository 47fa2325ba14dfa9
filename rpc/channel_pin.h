// Used by ChannelPool only: a mount makes its first channels before it knows its cluster.
#pragma once

#include <string>

#include "rpc/channel.h"

namespace cairn {

// From its next connection on, a client's channel that was made without a cluster id refuses every
// other cluster. REQUIRES: `channel` comes from MakeChannel.
void PinCluster(Channel& channel, const std::string& cluster_id);

}  // namespace cairn
