#include "chunkserver/replication/write_admission.h"

#include <algorithm>
#include <vector>

#include "chunkserver/replication/wire.h"

namespace cairn {
namespace {

constexpr Duration kAskDeadline = std::chrono::seconds(2);

}  // namespace

Status WriteAdmission::Admit(const Standing& standing, const v1::WriteChunkRequest& request,
                             BlockRange range) {
  const Group& group = *standing.group;
  // Also under a lease that came after the one it was let in under: for the gap between them the
  // fence has passed (rule L1).
  RETURN_IF_ERROR(context_.fences.Check(SessionId(request.chunk().session())));
  if (standing.role != OwnRole::kPrimary) {
    return Status::Error(ErrorCode::kNotPrimary, "this server is not the primary of group {}",
                         group.id);
  }
  if (group.active_count() < standing.min_active) {
    return Status::Error(ErrorCode::kBelowMinActive,
                         "group {} has {} active copies, writes need {}", group.id,
                         group.active_count(), standing.min_active);
  }
  const Status room = CheckRoom(group);
  return room.ok() || TakesRoom(request, range) ? room : OkStatus();
}

// Members hold the same blocks, so what is present here has its room everywhere.
bool WriteAdmission::TakesRoom(const v1::WriteChunkRequest& request, BlockRange range) {
  if (request.fill() == v1::WriteChunkRequest::FILL_HOLE) return false;
  if (context_.space.copies_on_write()) return true;
  const Result<std::optional<ChunkBlocks>> blocks = context_.store.Blocks(IdOf(request.chunk()));
  if (!blocks.has_value() || !blocks->has_value()) return true;
  const std::vector<bool>& present = (*blocks)->present;
  if (range.end > present.size()) return true;
  return std::find(present.begin() + range.first, present.begin() + range.end, false) !=
         present.begin() + range.end;
}

Status WriteAdmission::CheckRoom(const Group& group) {
  if (context_.space.available_bytes() == 0) {
    return Status::Error(ErrorCode::kNoSpace, "the disk of server {} is full",
                         context_.table.self());
  }
  for (const ServerId server : group.Active(context_.table.self())) {
    // The age comes first, or an answer that arrives in between would make an old report recent.
    const bool recent = context_.faults.IsSpaceRecent(server);
    if (context_.faults.IsFull(server)) {
      if (context_.faults.ShouldAskSpace(server)) AskSpace(server);
      // Files may have been removed since. A mount drops its bytes for kNoSpace, but retries this.
      if (!recent) {
        return Status::Error(ErrorCode::kUnavailable, "server {} is being asked for room", server);
      }
      return Status::Error(ErrorCode::kNoSpace, "the disk of server {} is full", server);
    }
  }
  return OkStatus();
}

void WriteAdmission::AskSpace(ServerId server) {
  context_.urgent.Submit([this, server] {
    const auto answer = context_.peers.Call<v1::SyncChunksResponse>(
        server, v1::CHUNK_SYNC_REPLICA, v1::SyncChunksRequest(), Deadline::After(kAskDeadline));
    if (!answer.has_value()) return;
    context_.faults.HeardSpace(server, answer->available_bytes(), answer->near_full());
  });
}

}  // namespace cairn
