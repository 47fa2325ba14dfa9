#include "chunkserver/replication/read/absence_check.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"

namespace cairn {
namespace {

constexpr Duration kAbsenceWait = std::chrono::seconds(2);

struct AbsenceQuestion {
  GroupRow row;
  std::vector<LayerChunk> chunks;
  std::function<void(const Status&)> done;
  std::atomic<size_t> unanswered{0};
  std::atomic<bool> is_decided{false};
};

Status SettleAbsence(const ReplicationParts& parts, BlockRepair& repair,
                     const AbsenceQuestion& question, const v1::ListChunksResponse& answer) {
  const GroupRow& row = question.row;
  for (const LayerChunk& chunk : question.chunks) {
    const auto is_it = [&](const auto& listed) { return listed.inode() == chunk.id.inode.value; };
    ASSIGN_OR_RETURN(const bool may_be_new, MayBeUnwritten(parts, row, chunk.id));
    if (may_be_new && std::ranges::none_of(answer.chunks(), is_it)) {
      parts.disk.damage().RemoveBlocks(chunk.id, 0, 0);  // Its salvaged file may have been deleted.
      chunk.presence->is_confirmed = true;
      continue;
    }
    const Status copied =
        repair.RepairMissing(row.id, row.epoch, chunk.id, chunk.file.generation, may_be_new);
    if (copied.code() == ErrorCode::kStaleGeneration) return OutdatedLayer(chunk);
    RETURN_IF_ERROR(copied);
  }
  return OkStatus();
}

}  // namespace

// One disk's salvaged file proves nothing, because its write may never have been acknowledged.
Result<bool> MayBeUnwritten(const ReplicationParts& parts, const GroupRow& row, ChunkId id) {
  Status found = internal::StatusOf(parts.disk.store().FetchBlocks(id, 0, 1));
  parts.disk.StopIfFailed(found);
  v1::FetchBlocksRequest request;
  request.set_group(row.id.value);
  request.set_epoch(row.epoch.value);
  request.set_inode(id.inode.value);
  request.set_index(id.index);
  request.set_block_count(1);
  for (const ServerId server : row.Active(parts.table.self())) {
    if (found.code() != ErrorCode::kCorruption) break;
    found = internal::StatusOf(parts.peers.CallRaw(server, v1::CHUNK_FETCH_BLOCKS, request, {},
                                                   Deadline::WithoutProgress(kAbsenceWait),
                                                   Traffic::kBulk));
  }
  if (found.code() == ErrorCode::kCorruption) return false;
  if (found.ok() || found.code() == ErrorCode::kChunkMissing) return true;
  return Fail(ErrorCode::kUnavailable, "cannot determine whether a replica had chunk {}: {}", id,
              found);
}

std::vector<LayerChunk> FindUnconfirmed(const LayerView& view) {
  std::vector<LayerChunk> chunks;
  if (ReplicationBugIs(ReplicationBug::kMissingFallsThrough)) return chunks;
  for (const LayerChunk& layer : view.layers()) {
    if (!layer.presence->exists && !layer.presence->is_confirmed) chunks.push_back(layer);
  }
  return chunks;
}

void ConfirmAbsence(const ReplicationParts& parts, BlockRepair& repair, const GroupRow& row,
                    std::vector<LayerChunk> chunks, std::function<void(const Status&)> done) {
  const auto question = std::make_shared<AbsenceQuestion>();
  question->row = row;
  question->chunks = std::move(chunks);
  question->done = std::move(done);
  const auto decide = [&parts, &repair, question](Result<v1::ListChunksResponse> answer) {
    // A slow member must not keep the caller's call, and with it the era of its token.
    parts.workers.urgent.Submit([&parts, &repair, question, answer = std::move(answer)] {
      const auto tell = std::exchange(question->done, nullptr);
      tell(answer ? SettleAbsence(parts, repair, *question, *answer)
                  : Status::Error(ErrorCode::kUnavailable,
                                  "cannot determine whether any replica has chunk {}: {}",
                                  question->chunks.front().id, answer.error()));
    });
  };
  const std::vector<ServerId> others = row.Active(parts.table.self());
  if (others.empty()) return decide(v1::ListChunksResponse());
  v1::ListChunksRequest request;
  request.set_group(row.id.value);
  request.set_epoch(row.epoch.value);
  for (const LayerChunk& chunk : question->chunks) {
    v1::ChunkName& name = *request.add_named();
    name.set_inode(chunk.id.inode.value);
    name.set_index(chunk.id.index);
  }
  question->unanswered = others.size();
  const auto on_reply = [question, decide](const Result<RawReply>& reply) {
    auto answer = reply ? reply->Parse<v1::ListChunksResponse>() : Fail(reply.error());
    if (!answer.has_value() && --question->unanswered > 0) return;
    if (!question->is_decided.exchange(true)) decide(std::move(answer));
  };
  for (const ServerId server : others) {
    parts.peers.CallAsync(server, v1::CHUNK_LIST_CHUNKS, request, {}, Deadline::After(kAbsenceWait),
                          on_reply);
  }
}

}  // namespace cairn
