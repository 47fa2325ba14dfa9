#include "chunkserver/replication/write/write_admission.h"

#include <algorithm>
#include <vector>

#include "chunkserver/replication/core/wire.h"

namespace cairn {
namespace {

constexpr Duration kAskDeadline = std::chrono::seconds(2);

// A full disk that has not warned the mounts is about to be passed by. They have buffered writes
// without that warning, and must try them again instead of dropping them. They also wait for the
// room that the trash gives back (rule S8).
Status RefusalOfFullDisk(ServerId server, bool warns_mounts, const OwnSpace& own) {
  if (own.frees_room()) {
    return Status::Error(ErrorCode::kUnavailable,
                         "the disk of server {} is full until the trash has given way", server);
  }
  if (warns_mounts) {
    return Status::Error(ErrorCode::kNoSpace, "the disk of server {} is full", server);
  }
  return Status::Error(ErrorCode::kUnavailable,
                       "the disk of server {} is full, and its groups have yet to leave it",
                       server);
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
                         "group {} has {} active copies, writes need {}", group.id,
                         group.active_count(), assignment.min_active);
  }
  return OkStatus();
}

Status WriteAdmission::Admit(const Assignment& assignment, const v1::WriteChunkRequest& request,
                             BlockRange range, bool has_bases) {
  RETURN_IF_ERROR(CheckSessionAndGroup(assignment, request));
  const Status room = CheckRoom(*assignment.row);
  return room.ok() || TakesRoom(request, range, has_bases) ? room : OkStatus();
}

// Members hold the same blocks, so what is present here has its room everywhere.
bool WriteAdmission::TakesRoom(const v1::WriteChunkRequest& request, BlockRange range,
                               bool has_bases) {
  if (request.fill() == v1::WriteChunkRequest::FILL_HOLE) return false;
  if (parts_.disk.space().copies_on_write()) return true;
  const Result<ChunkPresencePtr> presence = parts_.disk.store().LoadPresence(IdOf(request.chunk()));
  if (!presence.has_value()) return true;
  for (uint32_t block = range.first; block < range.end; ++block) {
    // Zeros above a base may be a hole.
    if (!(*presence)->Has(block) || (has_bases && (*presence)->MayBeZeros(block))) return true;
  }
  return false;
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
        return Status::Error(ErrorCode::kUnavailable, "server {} is being asked for room", server);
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
    parts_.peer_health.NoteSpace(server, answer->available_bytes(), answer->near_full());
  });
}

}  // namespace cairn
