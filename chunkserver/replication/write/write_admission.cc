#include "chunkserver/replication/write/write_admission.h"

#include <algorithm>
#include <vector>

#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

constexpr Duration kAskDeadline = std::chrono::seconds(2);
// SQLite's index of its log and LMDB's lock table fit, and no large file can use up the reserve.
constexpr uint32_t kReservedBlocksOfFile = (1u << 20) / kBlockSize;

// A full disk that has not warned the mounts is about to be passed by. They have buffered writes
// without that warning, and must try them again instead of dropping them. They also wait for the
// room that the trash gives back (rule S8).
Status RefusalOfFullDisk(ServerId server, bool warns_mounts, const OwnSpace& own) {
  if (own.frees_room()) {
    return Status::Error(ErrorCode::kUnavailable,
                         "the disk of server {} is full; waiting for the trash to be purged",
                         server);
  }
  if (warns_mounts) {
    return Status::Error(ErrorCode::kNoSpace, "the disk of server {} is full", server);
  }
  return Status::Error(ErrorCode::kUnavailable,
                       "the disk of server {} is full; waiting for rebalancing", server);
}

// Returns whether a program may have written these absent blocks before. A small file keeps its
// first block in its inode. A fold turns zeros into holes, and every new layer raises the
// generation.
bool MayHaveBeenAllocated(const v1::WriteChunkRequest& request, BlockRange range) {
  return (request.chunk().index() == 0 && range.end == 1) || request.chunk().generation() > 0;
}

}  // namespace

Status WriteAdmission::CheckSessionAndGroup(const Assignment& assignment,
                                            const v1::WriteChunkRequest& request) const {
  const GroupRow& group = *assignment.row;
  // The write may have been let in under an earlier lease, and the fence may have passed in the gap
  // between the two (rule L1).
  RETURN_IF_ERROR(parts_.fences.Check(SessionId(request.chunk().session())));
  RETURN_IF_ERROR(CheckIsPrimary(assignment));
  if (group.active_count() < assignment.min_active) {
    return Status::Error(ErrorCode::kBelowMinActive,
                         "placement group {} has {} active copies, but writes require {}", group.id,
                         group.active_count(), assignment.min_active);
  }
  return OkStatus();
}

Status WriteAdmission::Admit(const Assignment& assignment, const v1::WriteChunkRequest& request,
                             BlockRange range, bool has_bases) {
  RETURN_IF_ERROR(CheckSessionAndGroup(assignment, request));
  Status room = CheckRoom(*assignment.row);
  if (room.ok() || request.fill() == v1::WriteChunkRequest::FILL_HOLE) return OkStatus();
  const bool is_overwrite = IsOverwrite(request, range, has_bases);
  if (is_overwrite && !parts_.disk.space().copies_on_write()) return OkStatus();
  if (!request.is_mapped() || !(is_overwrite || has_bases || MayHaveBeenAllocated(request, range)))
    return room;
  const bool is_at_start = request.chunk().index() == 0 && range.end <= kReservedBlocksOfFile;
  if (is_at_start && HasMappedReserve(*assignment.row)) return OkStatus();
  return Status::Error(ErrorCode::kUnavailable, "memory-mapped writes are waiting for space: {}",
                       room.message());
}

// Members hold the same blocks, so what is present here has its room everywhere.
bool WriteAdmission::IsOverwrite(const v1::WriteChunkRequest& request, BlockRange range,
                                 bool has_bases) {
  const Result<ChunkPresencePtr> presence = parts_.disk.store().LoadPresence(IdOf(request.chunk()));
  if (!presence.has_value()) return false;
  for (uint32_t block = range.first; block < range.end; ++block) {
    // Zeros above a base may be a hole.
    if (!(*presence)->Has(block) || (has_bases && (*presence)->MayBeZeros(block))) return false;
  }
  return true;
}

bool WriteAdmission::HasMappedReserve(const GroupRow& group) {
  bool has_reserve = parts_.disk.space().has_mapped_reserve();
  for (const ServerId server : group.Active(parts_.table.self())) {
    if (!parts_.peer_health.IsFull(server)) continue;
    if (parts_.peer_health.ShouldAskSpace(server)) AskSpace(server);
    has_reserve = has_reserve && parts_.peer_health.HasMappedReserve(server);
  }
  return has_reserve;
}

Status WriteAdmission::CheckRoom(const GroupRow& group) {
  if (parts_.disk.space().available_bytes() == 0) {
    return RefusalOfFullDisk(parts_.table.self(), parts_.disk.space().near_full(),
                             parts_.disk.space());
  }
  for (const ServerId server : group.Active(parts_.table.self())) {
    // The age comes first, or an answer that arrives in between would make an old report recent.
    const bool recent = parts_.peer_health.IsSpaceRecent(server);
    if (parts_.peer_health.IsFull(server)) {
      if (parts_.peer_health.ShouldAskSpace(server)) AskSpace(server);
      // Files may have been removed since. A mount drops its bytes for kNoSpace, but retries this.
      if (!recent) {
        return Status::Error(ErrorCode::kUnavailable,
                             "waiting for server {} to report its free space", server);
      }
      return RefusalOfFullDisk(server, parts_.peer_health.IsNearFull(server), parts_.disk.space());
    }
  }
  return OkStatus();
}

void WriteAdmission::AskSpace(ServerId server) {
  parts_.workers.urgent.Submit([this, server] {
    const auto answer = parts_.peers.Call<v1::SyncChunksResponse>(
        server, v1::CHUNK_SYNC_REPLICA, v1::SyncChunksRequest(), Deadline::After(kAskDeadline));
    if (!answer.has_value()) return;
    parts_.peer_health.NoteSpace(server, answer->available_bytes(), answer->near_full(),
                                 answer->has_mapped_reserve());
  });
}

}  // namespace cairn
