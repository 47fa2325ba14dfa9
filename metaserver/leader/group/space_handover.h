// Lets another member lead when only the leader's disk is short of space. Otherwise that one disk
// would make the cluster refuse new files and purge its trash.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "cairn/v1/admin.pb.h"
#include "common/file.h"
#include "metaserver/leader/group/successor_watch.h"
#include "raft/raft_node.h"

namespace cairn {

// `writable` is as DiskReserve::Writable() returns it.
bool IsShortOfSpaceToLead(const DiskSpace& writable);

// Returns the one of the `others` with the most space, if a quorum of the voters has enough.
// Without that quorum, its changes would fill the other disks until not even a removal could
// commit. A member whose log ends far before `commit` is not chosen.
std::optional<ServerId> ChooseLeaderWithSpace(std::span<const v1::ListMetaserversResponse> others,
                                              size_t voter_count, LogIndex commit = LogIndex());

// Asks the other voters for their space, so it blocks. Does nothing unless `node` leads.
void HandOverForSpace(RaftNode& node, const SuccessorWatch::Ask& ask);

}  // namespace cairn
