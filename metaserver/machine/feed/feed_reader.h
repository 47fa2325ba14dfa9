// Reads the change feed for one caller and one directory (rules M12 and M13).
#pragma once

#include <cstdint>

#include "absl/container/flat_hash_set.h"
#include "cairn/v1/files.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// How the caller has come by the directory, which decides what of its past it may see.
struct FeedScope {
  InodeId top = kRootInode;  // The directory must have lain at or below this one.
  // A mount has let the caller in, maybe past directories that it cannot search, as a bind mount
  // does. Those that still lie above the directory, and are still closed, then hide nothing.
  bool is_vouched = true;
};

// Returns the first changes that follow the request's revision. If that lies ahead of the view, it
// returns none, with `through` above `newest`. kRange: some are no longer kept. kNotFound: the
// directory is gone, and there is nothing more to tell. kWrongCluster, kAccessDenied.
Result<v1::ReadChangesResponse> ReadFeed(const ReadView& view,
                                         const v1::ReadChangesRequest& request,
                                         const FeedScope& scope = {});

// Adds each directory that has an event below it, or of its own, among those that follow `after`.
// Returns the newest revision. kRange as above.
Result<uint64_t> FindChangedDirectories(const ReadView& view, uint64_t after,
                                        absl::flat_hash_set<InodeId>& directories);

}  // namespace cairn
