#include "metaserver/leader/disks/join_check.h"

#include "metaserver/machine/cluster/restore.h"

namespace cairn {
namespace {

// The cluster no longer knows what such a disk holds, but it knows what it lacks.
constexpr char kStartAnewAdvice[] =
    "give the server a new directory to join as a new server. Keep this one as long as 'cairn "
    "fsck' lists lost or unreadable files: it may hold their only copy";

}  // namespace

// The mount point of a disk lies deeper in the file system below than the directory lay in the
// disk's. A disk that was replaced or emptied has the depth that it had.
const v1::ServerRecord* FindUnmountedDisk(const v1::JoinRequest& request, const MapSnapshot& map) {
  const v1::ServerRecord* found = nullptr;
  for (const auto& [id, record] : map.servers) {
    const bool lay_here = record.place().depth() != 0 &&
                          record.place().path_checksum() == request.place().path_checksum() &&
                          record.frames().host() == request.frames().host() &&
                          record.frames().port() == request.frames().port();
    if (lay_here && record.place().depth() < request.place().depth()) found = &record;
  }
  return found;
}

Status CheckDiskBelongs(const v1::JoinRequest& request, const v1::ServerRecord* record,
                        const MapSnapshot& map) {
  const uint32_t id = request.server();
  if (map.restoring && id == 0) {
    return Status(ErrorCode::kUnavailable, RestoreNotConfirmed().message());
  }
  const bool comes_over = map.restoring && request.cluster_id() == map.restore.source_cluster();
  if (!comes_over && !request.cluster_id().empty() && request.cluster_id() != map.cluster_id) {
    return Status::Error(
        ErrorCode::kWrongCluster,
        "this is cluster {}, but the disk belongs to {}: correct 'metaservers' in the "
        "configuration, or give the server a new directory. Keep this one until 'cairn disk remove "
        "{} --dry-run' in its own cluster shows that no data depends on it",
        map.cluster_id, request.cluster_id(), id);
  }
  // A process that has served the old cluster still holds its map, fences and token keys.
  if (comes_over && !request.first_of_process()) {
    return Status(ErrorCode::kWrongCluster,
                  "the cluster was restored from a backup: restart this chunkserver with the same "
                  "release as the metaservers to rejoin with its data");
  }
  if (id == 0 || (record != nullptr && record->id() == id)) return OkStatus();
  const bool unknown = record == nullptr && map.FindServer(ServerId(id)) == nullptr;
  if (unknown && comes_over && id >= map.restore.first_new_server()) {
    if (map.restore.phase() == v1::RestoreState::WAITING) return OkStatus();
    return Status::Error(ErrorCode::kWrongCluster,
                         "the restore was confirmed without this disk; {}", kStartAnewAdvice);
  }
  if (unknown && id < map.next_server) {
    return Status::Error(ErrorCode::kWrongCluster, "server {} was removed from this cluster; {}",
                         id, kStartAnewAdvice);
  }
  return Status::Error(ErrorCode::kWrongCluster,
                       "cluster {} never assigned disk {} the server id {}: check whether the "
                       "metaservers were started from an old copy of their directories",
                       map.cluster_id, request.disk_uuid(), id);
}

}  // namespace cairn
