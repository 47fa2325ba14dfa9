#include "metaserver/leader/reclaim/fold_round.h"

#include <algorithm>
#include <memory>

#include "metaserver/leader/disks/server_channel.h"
#include "metaserver/leader/reclaim/chunk_need.h"
#include "metaserver/leader/reclaim/removal_round.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/runtime/countdown.h"
#include "rpc/pool_layout.h"

namespace cairn {

MergeCall MakeMergeCall(ChannelPool& channels) {
  return [&channels](const v1::ServerRecord& primary, const v1::FoldChunksRequest& request,
                     Deadline deadline, std::function<void(Result<v1::FoldChunksResponse>)> done) {
    ChannelTo(channels, primary)
        ->CallAsync(v1::CHUNK_FOLD, request, {}, deadline, ParseReplyFor(std::move(done)));
  };
}

LayerFold MakeLayerFold(InodeId lower, const v1::LayerRecord& layer) {
  LayerFold fold;
  fold.layout = layer.layout();
  v1::ChunkAddress& chunk = *fold.fold.mutable_chunk();
  chunk.set_inode(lower.value);
  chunk.set_chunk_size(layer.layout().chunk_size());
  chunk.set_generation(layer.generation());
  *chunk.mutable_cuts() = layer.cuts();
  if (layer.has_code()) *fold.fold.mutable_layout() = layer.layout();
  return fold;
}

void LayerFold::NotePlace(v1::BaseLayer& layer) {
  if (!layer.has_place() || IsSamePlace(layer.place(), layout)) return layer.clear_place();
  *fold.mutable_layout() = layout;
}

// Any disk of its set can count a coded chunk.
Result<const v1::PlacementGroup*> FoldRound::Address(const v1::Layout& layout,
                                                     v1::ChunkAddress& chunk) const {
  const auto groups = LocateGroups(map_.FindPool(PoolId(layout.pool())), layout, chunk.index());
  if (!groups || !groups->code().is_coded()) return AddressChunk(map_, layout, chunk);
  for (uint32_t part = 0; part < groups->count(); ++part) {
    const v1::PlacementGroup* group = map_.FindGroup(groups->Of(part));
    if (group == nullptr || !IsActivated(*group) || PrimaryOf(*group) == nullptr) continue;
    chunk.set_group(group->id());
    chunk.set_epoch(group->epoch());
    return group;
  }
  return nullptr;
}

Result<std::optional<uint64_t>> FoldRound::Add(const LayerFold& fold, uint64_t first, size_t tag) {
  for (const v1::ChunkRun& run : fold.runs) {
    for (uint64_t index = std::max<uint64_t>(first, run.first()); index < EndOfRun(run); ++index) {
      if (is_full_) return std::optional(index);
      RETURN_IF_ERROR(AddChunk(fold, index, tag));
    }
  }
  return std::optional<uint64_t>();
}

Status FoldRound::AddChunk(const LayerFold& fold, uint64_t index, size_t tag, bool link) {
  v1::FoldChunksRequest::Fold one = fold.fold;
  one.mutable_chunk()->set_index(static_cast<uint32_t>(index));
  one.set_must_exist(RunsHold(fold.must_exist, index));
  one.set_link(link);
  ASSIGN_OR_RETURN(const v1::PlacementGroup* group, Address(fold.layout, *one.mutable_chunk()));
  if (group == nullptr) return OkStatus();
  const v1::Member* primary = PrimaryOf(*group);
  if (primary == nullptr || map_.FindServer(ServerId(primary->server())) == nullptr) {
    return Status::Error(ErrorCode::kUnavailable, "group {} has no primary", group->id());
  }
  Frame& frame = frames_[ServerId(primary->server())];
  if (frame.chunks.empty()) frame.request = head_;
  frame.chunks.push_back(chunks_.size());
  chunks_.push_back({tag, index, group});
  *frame.request.add_folds() = std::move(one);
  is_full_ |= frame.request.folds_size() >= most_per_frame_;
  return OkStatus();
}

FoldRound::Answer FoldRound::Send(const MergeCall& call, Deadline deadline) {
  const auto left = std::make_shared<Countdown>(frames_.size());
  for (auto& [primary, frame] : frames_) {
    call(*map_.FindServer(primary), frame.request, deadline,
         [left, &response = frame.response](Result<v1::FoldChunksResponse> answer) {
           response = std::move(answer);
           left->Done();
         });
  }
  left->Wait();
  Answer answer;
  answer.chunks = chunks_;
  for (const auto& [primary, frame] : frames_) {
    if (!frame.response) {
      for (const size_t at : frame.chunks) {
        answer.failures.emplace(chunks_[at].tag, frame.response.error());
      }
      continue;
    }
    for (int i = 0; i < std::min(frame.response->counts_size(), frame.request.folds_size()); ++i) {
      answer.chunks[frame.chunks[static_cast<size_t>(i)]].count = frame.response->counts(i);
    }
    answer.sums.set_lower_blocks(answer.sums.lower_blocks() + frame.response->lower_blocks());
    answer.sums.set_hidden_blocks(answer.sums.hidden_blocks() + frame.response->hidden_blocks());
  }
  return answer;
}

}  // namespace cairn
