#include "chunkserver/replication/replica_context.h"

#include <algorithm>

#include "common/disk_room.h"

namespace cairn {
namespace {

// A mount can accept so many small files before it hears that the disk is nearly full.
constexpr uint64_t kInodesUnseen = 1000;

bool HasFewInodes(const DiskSpace& space) {
  return space.total_inodes > 0 &&
         space.available_inodes < InodeReserveOf(space.total_inodes) + kInodesUnseen;
}

}  // namespace

uint64_t OwnSpace::available_bytes() {
  return Ask().available_bytes;
}

bool OwnSpace::near_full() {
  return Ask().near_full;
}

bool OwnSpace::short_of_inodes() {
  absl::MutexLock lock(&mu_);
  return room_.short_of_inodes;
}

bool OwnSpace::copies_on_write() {
  absl::MutexLock lock(&mu_);
  return room_.copies_on_write;
}

OwnSpace::Room OwnSpace::Ask() {
  const BootTime now = clock_.Now();
  {
    absl::MutexLock lock(&mu_);
    if (asked_ != BootTime{} && now - asked_ < kAskEvery) return room_;
    asked_ = now;
  }
  const Result<DiskSpace> space = store_.Space();
  absl::MutexLock lock(&mu_);
  if (space.has_value()) {
    const uint64_t kept = AdmissionReserve(*space) + kAdmittedUnseen;
    const uint64_t by_bytes = space->available_bytes - std::min(space->available_bytes, kept);
    const uint64_t by_inodes = BytesLeftByInodes(*space, InodeReserveOf(space->total_inodes));
    room_.available_bytes = std::min(by_bytes, by_inodes);
    room_.short_of_inodes = by_inodes < by_bytes;
    room_.copies_on_write = space->copies_on_write;
    room_.near_full = IsNearFull(space->total_bytes, room_.available_bytes) || HasFewInodes(*space);
  }
  return room_;
}

ReplicaContext::ReplicaContext(ChunkStore& the_store, GroupTable& the_table, Peers& the_peers,
                               ClusterReports& the_reports, ChunkChanges& changes)
    : store(the_store),
      table(the_table),
      peers(the_peers),
      reports(the_reports),
      gates(changes),
      primaries(table),
      space(store),
      faults(reports, urgent) {}

ReplicaContext::~ReplicaContext() {
  StopWorkers();
}

void ReplicaContext::StopWorkers() {
  for (ThreadPool* const workers : {&takeovers, &background, &urgent, &installs, &disk}) {
    workers->Stop();
  }
}

bool ReplicaContext::LacksChunk(ChunkId id) {
  if (store.PresentBlocks(id).value_or(1) > 0) return false;  // This needs no look at the index.
  const Result<std::optional<ChunkInfo>> info = store.Info(id);
  return info.has_value() && !info->has_value();
}

bool ReplicaContext::AwaitsOtherMember(const Group& group, ChunkId id) {
  if (group.active_count() > 1 || group.members.size() == 1) return false;
  const std::vector<ChunkId> suspects = store.Suspects(group.id);
  return std::find(suspects.begin(), suspects.end(), id) != suspects.end();
}

Status ReplicaContext::SyncAfterWrite(ChunkId id, v1::ReplicateRequest::Sync sync) {
  // A sync of no chunks syncs the index.
  const Status status =
      sync == v1::ReplicateRequest::SYNC_CHUNK ? store.Sync({&id, 1}) : store.Sync({});
  HeardStore(status);
  return status;
}

v1::WriteChunkResponse ReplicaContext::WriteAnswer(PgId group) {
  bool near_full = space.near_full();
  const Standing standing = table.Current(group);
  if (standing.group != nullptr) {
    for (const ServerId server : standing.group->Active(table.self())) {
      near_full = near_full || faults.IsNearFull(server);
    }
  }
  v1::WriteChunkResponse answer;
  answer.set_near_full(near_full);
  return answer;
}

void ReplicaContext::HeardStore(const Status& status) {
  if (status.code() != ErrorCode::kDiskFailed) return;
  if (disk_failed.exchange(true)) return;
  table.Revoke("its disk is out of use");
}

}  // namespace cairn
