// The Cluster service: chunkservers join, beat, report and say who has caught up.
#pragma once

#include <functional>
#include <vector>

#include "metaserver/leader/disks/group_activation.h"
#include "metaserver/leader/disks/membership.h"
#include "rpc/dispatcher.h"

namespace cairn {

// `metaservers` says who is in the group, and `self` which of them this is: heartbeats are answered
// with both. The rest must outlive the dispatcher's use.
void RegisterClusterService(Dispatcher& dispatcher, Membership& membership,
                            GroupActivation& activation,
                            std::function<std::vector<v1::MetaserverMember>()> metaservers,
                            std::function<ServerId()> self);

}  // namespace cairn
