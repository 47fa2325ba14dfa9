// The cluster that every fixture and simulator starts from: the one that `cairn cluster init`
// creates, with the newest cluster version, accounting and the trash. A test that needs another one
// asks for it itself and says why.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "metaserver/api/admin/founding_command.h"

namespace cairn {

struct NewCluster {
  std::string id = "test";
  uint32_t version = kMaxClusterVersion;
  uint32_t copies = 1;
  uint32_t min_active = 0;  // 0: the product's default.
  uint32_t root_owner = 0;  // User and group of the root directory.
  std::optional<uint32_t> chunk_size = std::nullopt;
  std::optional<uint32_t> trash_seconds = std::nullopt;
};

inline v1::Command FoundingOf(const NewCluster& cluster = {}) {
  v1::FoundClusterRequest request;
  request.set_cluster_id(cluster.id);
  request.set_copies(cluster.copies);
  request.set_min_active(cluster.min_active);
  request.set_root_uid(cluster.root_owner);
  request.set_root_gid(cluster.root_owner);
  if (cluster.trash_seconds) request.set_trash_seconds(*cluster.trash_seconds);
  v1::Command command = MakeFoundingCommand(request, cluster.version);
  if (cluster.chunk_size) command.mutable_found_cluster()->set_chunk_size(*cluster.chunk_size);
  return command;
}

// The command of `cairn upgrade finalize`.
inline v1::Command UpgradeTo(uint32_t version = kMaxClusterVersion) {
  v1::Command command;
  command.mutable_raise_cluster_version()->set_version(version);
  return command;
}

}  // namespace cairn
