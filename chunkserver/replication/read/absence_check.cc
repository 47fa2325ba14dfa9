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
  PgId group;
  Epoch epoch;
  std::vector<LayerChunk> chunks;
  std::function<void(const Status&)> done;
  std::atomic<size_t> unanswered{0};
  std::atomic<bool> is_decided{false};
};

Status SettleAbsence(BlockRepair& repair, const AbsenceQuestion& question,
                     const v1::ListChunksResponse& answer) {
  for (const LayerChunk& chunk : question.chunks) {
    const auto is_it = [&](const auto& listed) { return listed.inode() == chunk.id.inode.value; };
    if (std::ranges::none_of(answer.chunks(), is_it)) {
      chunk.presence->is_confirmed = true;
      continue;
    }
    const Status copied = repair.RepairMissing(question.group, question.epoch, chunk.id,
                                               chunk.file.generation, /*may_be_new=*/true);
    if (copied.code() == ErrorCode::kStaleGeneration) return OutdatedLayer(chunk);
    RETURN_IF_ERROR(copied);
  }
  return OkStatus();
}

}  // namespace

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
  question->group = row.id;
  question->epoch = row.epoch;
  question->chunks = std::move(chunks);
  question->done = std::move(done);
  const std::vector<ServerId> others = row.Active(parts.table.self());
  if (others.empty()) return question->done(SettleAbsence(repair, *question, {}));
  v1::ListChunksRequest request;
  request.set_group(row.id.value);
  request.set_epoch(row.epoch.value);
  for (const LayerChunk& chunk : question->chunks) {
    v1::ChunkName& name = *request.add_named();
    name.set_inode(chunk.id.inode.value);
    name.set_index(chunk.id.index);
  }
  question->unanswered = others.size();
  const auto on_reply = [&parts, &repair, question](const Result<RawReply>& reply) {
    auto answer = reply ? reply->Parse<v1::ListChunksResponse>() : Fail(reply.error());
    if (!answer.has_value() && --question->unanswered > 0) return;
    if (question->is_decided.exchange(true)) return;
    // A slow member must not keep the caller's call, and with it the era of its token.
    parts.workers.urgent.Submit([&repair, question, answer = std::move(answer)] {
      const auto tell = std::exchange(question->done, nullptr);
      tell(answer ? SettleAbsence(repair, *question, *answer)
                  : Status::Error(ErrorCode::kUnavailable, "no member tells if it has chunk {}: {}",
                                  question->chunks.front().id, answer.error()));
    });
  };
  for (const ServerId server : others) {
    parts.peers.CallAsync(server, v1::CHUNK_LIST_CHUNKS, request, {}, Deadline::After(kAbsenceWait),
                          on_reply);
  }
}

}  // namespace cairn
