// What the carriers serve: the namespace and the chunkservers' calls on the leader of a founded
// cluster alone; to a peer that is not trusted (rpc/peer_trust.h) the namespace alone.
#pragma once

#include "common/thread_pool.h"
#include "metaserver/leader/disks/metadata_guard.h"
#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Every method passes to `all`, but those of Metadata and Cluster are answered as MakeLeaderCall()
// says, and with kUnavailable before a cluster is founded; METADATA_FIND_LEADER is anybody's. What
// is not Metadata answers kPermission to an untrusted peer. `all` and `state` must outlive the
// result. An operator's request that reads files waits until the delegations in `leases` have
// ended. The leader refuses the calls of mounts with the error of `guard`, if there is one.
// Reports that look at every placement group run on `reporters`, if there are any.
Dispatcher MakeServiceGate(const Dispatcher& all, ReplicatedState& state,
                           LeaseTable* leases = nullptr, MetadataGuard* guard = nullptr,
                           ThreadPool* reporters = nullptr);

}  // namespace cairn
