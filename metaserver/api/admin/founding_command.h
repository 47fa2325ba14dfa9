// The first command of a cluster, with the defaults that a new cluster gets. Pure.
#pragma once

#include <cstdint>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/command.pb.h"
#include "common/cluster_version.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "namespace/pools.h"

namespace cairn {

// Sets only fields that metaservers of `cluster_version` know. The caller adds the Raft membership.
inline v1::Command MakeFoundingCommand(const v1::FoundClusterRequest& request,
                                       uint32_t cluster_version) {
  v1::Command command;
  v1::FoundClusterCommand& found = *command.mutable_found_cluster();
  found.set_cluster_id(request.cluster_id());
  found.set_copies(request.copies());
  found.set_min_active(request.min_active() != 0 ? request.min_active()
                                                 : DefaultMinActive(request.copies()));
  found.set_chunk_size(kDefaultChunkSize);
  found.set_root_uid(request.root_uid());
  found.set_root_gid(request.root_gid());
  found.set_root_mode(0755);
  if (cluster_version > kFirstClusterVersion) found.set_cluster_version(cluster_version);
  if (cluster_version >= kBooksClusterVersion) {
    found.set_trash_seconds(request.has_trash_seconds() ? request.trash_seconds()
                                                        : kDefaultTrashSeconds);
  }
  return command;
}

}  // namespace cairn
