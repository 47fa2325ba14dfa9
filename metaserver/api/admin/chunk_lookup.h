// Tells a chunkserver what inodes and layers say of some chunks. A primary asks before it takes a
// chunk over that only some members have, or sets it aside (decision 0026).
#pragma once

#include "cairn/v1/cluster.pb.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// kTooLarge: the request names more than 1000 chunks.
Result<v1::LookUpChunksResponse> LookUpChunks(const ReadView& view,
                                              const v1::LookUpChunksRequest& request);

// `state` must outlive the dispatcher's use.
void RegisterChunkLookup(Dispatcher& dispatcher, ReplicatedState& state);

}  // namespace cairn
