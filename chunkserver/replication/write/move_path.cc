#include "chunkserver/replication/write/move_path.h"

#include <algorithm>
#include <set>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/write/moved_chunk.h"
#include "common/sha256.h"

namespace cairn {
namespace {

constexpr int kMaxEraRenewals = 5;

// A chunk that lies beyond a truncation only waits for its removal.
bool HasAnyChunk(const LayerView& view) {
  return std::ranges::any_of(view.layers(), [](const LayerChunk& layer) {
    return layer.presence->exists && layer.end > 0;
  });
}

// The mover's own errors must not pass for lost data.
Status AsTargetError(const Status& status) {
  return status.code() == ErrorCode::kIoError ? Status(ErrorCode::kUnavailable, status.message())
                                              : status;
}

}  // namespace

// Confined to one thread.
class MovePath::Attempt {
 public:
  Attempt(MovePath& path, const FoldCall& call)
      : path_(path),
        call_(call),
        order_(call.request().move()),
        id_{InodeId(order_.layer()), order_.index()},
        era_(call.request().era()),
        digest_key_(Sha256(fmt::format("{} {}", id_, era_))) {}

  Result<v1::FoldChunksResponse> Run() {
    v1::ChunkAddress chunk;
    chunk.set_index(order_.index());
    chunk.set_chunk_size(order_.layout().chunk_size());
    ASSIGN_OR_RETURN(const std::vector<ForeignLayer> sources,
                     path_.layers_.Locate(order_.sources(), order_.layout(), order_.index()));
    ASSIGN_OR_RETURN(const LayerView view, path_.layers_.Describe(sources, chunk, {}));
    v1::FoldChunksResponse response;
    if (!HasAnyChunk(view)) return response;
    if (order_.compares_replicas()) RETURN_IF_ERROR(CompareReplicas(view));

    ASSIGN_OR_RETURN(targets_, path_.parts_.table.LocateChunk(order_.layout(), order_.index()));
    if (static_cast<uint32_t>(order_.epochs_size()) != targets_.count()) {
      return Fail(ErrorCode::kInvalidArgument, "wrong number of epochs: {} for {} groups",
                  order_.epochs_size(), targets_.count());
    }
    path_.calls_.AwaitRows(targets_, {order_.epochs().data(), targets_.count()});
    MovedChunk moved(id_, chunk.chunk_size(), order_.generation(), targets_.code(), digest_key_);
    // A restore may find the chunk unfinished, below the source that hides it. With all its data
    // parts, it can be described without a manifest (rule E10).
    if (order_.sources_size() > 1) RETURN_IF_ERROR(Send(moved.CreateDataParts()));
    RETURN_IF_ERROR(Copy(view, moved));
    RETURN_IF_ERROR(Send(moved.Finish()));
    RETURN_IF_ERROR(SyncAndCompare(moved));
    response.set_moved_blocks(moved.stored_blocks());
    return response;
  }

 private:
  // Only one replica is read, and all are removed afterwards. One that is corrupt or lacks the
  // chunk has nothing to lose.
  Status CompareReplicas(const LayerView& view) {
    for (const LayerChunk& layer : view.layers()) {
      if (!layer.presence->exists || layer.groups->code().is_coded()) continue;
      v1::ReadLayerRequest request;
      request.set_action(v1::ReadLayerRequest::DIGEST);
      request.set_digest_key(digest_key_);
      v1::ChunkAddress& chunk = *request.mutable_chunk() = AddressOf(layer.file);
      chunk.set_inode(layer.id.inode.value);
      chunk.set_index(layer.id.index);
      chunk.set_group(layer.groups->Of(0).value);
      std::set<std::string> digests;
      for (const Result<LayerReply>& reply : path_.calls_.ReadFromMembers(request)) {
        if (!reply && reply.error().code() != ErrorCode::kCorruption) return reply.error();
        if (reply && !reply->response.absent()) digests.insert(reply->response.digest());
      }
      if (digests.size() <= 1) continue;
      return Status::Error(ErrorCode::kIoError,
                           "the replicas of chunk {} differ: run 'cairn scrub start'", layer.id);
    }
    return OkStatus();
  }

  // As in a fold, zeros above another layer are holes, and those of the lowest keep their space.
  Result<MovedChunk::Piece> ReadPiece(const LayerView& view, BlockRange range) {
    using Use = MovedChunk::Use;
    const InodeId lowest(order_.is_lowest() ? order_.sources().rbegin()->id() : 0);
    MovedChunk::Piece piece;
    for (const LayerRun& run : view.RunsOf(range)) {
      for (uint32_t block = run.blocks.first; block < run.blocks.end; ++block) {
        Use use = run.layer == nullptr ? Use::kAbsent : Use::kStored;
        if (use == Use::kStored && run.layer->presence->MayBeZeros(block) &&
            run.layer->id.inode != lowest) {
          use = order_.is_lowest() ? Use::kAbsent : Use::kHole;
        }
        piece.uses.push_back(use);
      }
    }
    if (std::ranges::count(piece.uses, Use::kStored) == 0) return piece;
    ASSIGN_OR_RETURN(piece.read, path_.layers_.Read(view, range, {}));
    return piece;
  }

  Status Copy(const LayerView& view, MovedChunk& moved) {
    const uint32_t blocks = order_.layout().chunk_size() / kBlockSize;
    for (uint32_t first = 0; first < blocks;) {
      if (call_.IsAbandoned()) return {ErrorCode::kCancelled, "the leader has hung up"};
      std::vector<MovedChunk::Piece> pieces;
      for (; pieces.size() < moved.pieces_per_batch() && first < blocks;
           first += MovedChunk::kPieceBlocks) {
        ASSIGN_OR_RETURN(pieces.emplace_back(),
                         ReadPiece(view, {first, first + MovedChunk::kPieceBlocks}));
      }
      const uint32_t before = moved.stored_blocks();
      ASSIGN_OR_RETURN(std::vector<MovedChunk::PartWrite> writes, moved.AddBatch(pieces));
      RETURN_IF_ERROR(Send(std::move(writes)));
      RETURN_IF_ERROR(YieldToClients(uint64_t{moved.stored_blocks() - before} * kBlockSize));
    }
    return OkStatus();
  }

  Status YieldToClients(uint64_t size_bytes) {
    const ReplicationParts& parts = path_.parts_;
    const Duration rest = order_.is_urgent() || size_bytes == 0
                              ? Duration::zero()
                              : parts.disk.throttle().Take(
                                    size_bytes, parts.table.settings().copy_bytes_per_second());
    if (rest == Duration::zero() || parts.workers.background.Pause(rest)) return OkStatus();
    return {ErrorCode::kCancelled, "the server is stopping"};
  }

  LayerCalls::Write Address(uint32_t part, LayerCalls::Write write) const {
    v1::ChunkAddress& chunk = *write.request.mutable_chunk();
    chunk.set_inode(id_.inode.value);
    chunk.set_index(targets_.StoredIndex(id_.index, part));
    chunk.set_group(targets_.Of(part).value);
    chunk.set_epoch(order_.epochs(static_cast<int>(part)));
    chunk.set_chunk_size(order_.layout().chunk_size());
    chunk.set_generation(order_.generation());
    write.request.set_era(era_);
    write.request.set_uses_reserve(order_.is_urgent());
    return write;
  }

  // A chunk may take longer than an era. While the leader still wants it, no source was removed, so
  // all that has been read is valid.
  Status RenewEra() {
    const ChunkId first{id_.inode, targets_.StoredIndex(id_.index, 0)};
    ASSIGN_OR_RETURN(const auto uses, path_.parts_.reports.LookUpChunks({&first, 1}));
    if (uses.size() != 1 || uses.front().move_era() <= era_) {
      return Status::Error(ErrorCode::kTokenRefused, "the order to move chunk {} has expired", id_);
    }
    era_ = uses.front().move_era();
    return OkStatus();
  }

  Status Send(std::vector<MovedChunk::PartWrite> parts) {
    for (int renewals = 0; !parts.empty(); ++renewals) {
      if (renewals > 0) RETURN_IF_ERROR(RenewEra());
      std::vector<LayerCalls::Write> writes;
      writes.reserve(parts.size());
      for (const MovedChunk::PartWrite& part : parts)
        writes.push_back(Address(part.part, part.write));
      const auto replies = path_.calls_.WriteAll(writes);
      std::vector<MovedChunk::PartWrite> refused;
      for (size_t i = 0; i < replies.size(); ++i) {
        if (replies[i]) continue;
        if (replies[i].error().code() != ErrorCode::kTokenRefused || renewals == kMaxEraRenewals) {
          return AsTargetError(replies[i].error());
        }
        refused.push_back(std::move(parts[i]));
      }
      parts = std::move(refused);
    }
    return OkStatus();
  }

  // No part is synced before all are written, so a group that is rebuilt later finds the others.
  Status SyncAndCompare(MovedChunk& moved) {
    std::vector<LayerCalls::Write> syncs;
    for (uint32_t part = 0; part < targets_.count(); ++part) {
      syncs.push_back(Address(part, {}));
      syncs.back().request.set_digest_key(digest_key_);
    }
    const auto replies = path_.calls_.WriteAll(syncs);
    for (uint32_t part = 0; part < targets_.count(); ++part) {
      if (!replies[part]) return AsTargetError(replies[part].error());
      ASSIGN_OR_RETURN(const std::string wanted, moved.TakeDigest(part));
      if (replies[part]->digest() == wanted) continue;
      return Status::Error(ErrorCode::kCorruption,
                           "chunk {} reads back from placement group {} with other bytes", id_,
                           targets_.Of(part));
    }
    return OkStatus();
  }

  MovePath& path_;
  const FoldCall& call_;
  const v1::MoveOrder& order_;
  const ChunkId id_;
  uint64_t era_;
  const std::string digest_key_;
  ChunkGroups targets_;
};

void MovePath::Move(const FoldCall& call) {
  parts_.workers.background.Submit(
      [this, call, alive = call.KeepAlive()] { call.Finish(Attempt(*this, call).Run()); });
}

Status MovePath::Count(const FoldOrder& fold, bool is_prune, v1::FoldChunksResponse& sums) {
  const v1::ChunkAddress& chunk = fold.chunk();
  const BlockRange all = BlocksOf(0, chunk.chunk_size());
  const auto describe = [&](google::protobuf::RepeatedPtrField<v1::BaseLayer> layers,
                            bool with_cuts) -> Result<LayerView> {
    v1::BaseLayer& lower = *layers.Add();
    lower.set_id(chunk.inode());
    lower.set_generation(chunk.generation());
    if (with_cuts) *lower.mutable_cuts() = chunk.cuts();
    for (v1::BaseLayer& layer : layers) {
      if (!layer.has_place()) *layer.mutable_place() = PlaceOf(fold.layout());
    }
    ASSIGN_OR_RETURN(const auto located, layers_.Locate(layers, fold.layout(), chunk.index()));
    return layers_.Describe(located, chunk, {});
  };
  ASSIGN_OR_RETURN(const LayerView alone, describe({}, /*with_cuts=*/false));
  const ChunkPresence& lower = *alone.layers().front().presence;
  std::vector<bool> hidden(all.end);
  for (uint32_t block = 0; block < all.end; ++block) {
    hidden[block] = lower.Has(block) && !lower.MayBeZeros(block);
  }
  const auto stored = static_cast<uint32_t>(std::ranges::count(hidden, true));

  auto viewers = fold.viewers();
  if (!is_prune) {
    v1::FoldChunksRequest::Viewer& viewer = *viewers.Add();
    if (fold.upper().id() != 0) *viewer.add_layers() = fold.upper();
  }
  const uint64_t start = uint64_t{chunk.index()} * chunk.chunk_size();
  for (const v1::FoldChunksRequest::Viewer& viewer : viewers) {
    const uint64_t length = viewer.has_length() ? viewer.length() : UINT64_MAX;
    if (length <= start || stored == 0) continue;
    ASSIGN_OR_RETURN(const LayerView view, describe(viewer.layers(), /*with_cuts=*/true));
    const auto shown_bytes = std::min<uint64_t>(length - start, chunk.chunk_size());
    for (const LayerRun& run : view.RunsOf(BlocksOf(0, shown_bytes))) {
      if (run.layer != &view.layers().back()) continue;
      std::fill_n(hidden.begin() + run.blocks.first, run.blocks.count(), false);
    }
  }
  const auto count = static_cast<uint32_t>(std::ranges::count(hidden, true));
  sums.add_counts()->set_hidden_blocks(is_prune ? count : 0);
  if (is_prune) return OkStatus();
  sums.set_lower_blocks(sums.lower_blocks() + stored);
  sums.set_hidden_blocks(sums.hidden_blocks() + count);
  return OkStatus();
}

}  // namespace cairn
