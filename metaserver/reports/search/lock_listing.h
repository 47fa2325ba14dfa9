// Locks as operators see them. Read-only.
#pragma once

#include <cstdint>
#include <map>

#include "cairn/v1/admin.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

inline constexpr int kMostLocksListed = 10000;

// Those of one file or of all, held ones first, with the mounts they belong to and one name of each
// file as far as it is found. A mount that is gone has no host.
Result<v1::ListLocksResponse> ListLocks(const ReadView& view, const v1::ListLocksRequest& request);

// How many locks each session holds.
Result<std::map<SessionId, uint64_t>> CountLocks(const ReadView& view);

}  // namespace cairn
