#include "metaserver/api/admin/chunk_lookup.h"

#include <set>

#include "cairn/v1/methods.pb.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/reports/fsck/files_in_range.h"

namespace cairn {
namespace {

constexpr int kMostChunksLookedUp = 1000;

}  // namespace

// Returns the present era if a move has yet to store the chunk, and otherwise 0.
Result<uint64_t> FindEraOfMove(const ReadView& view, InodeId layer, uint32_t index) {
  ASSIGN_OR_RETURN(const LayerPlan plan, PlanLayerStep(view, layer));
  if (plan.step.kind() != v1::LayerCommand::END_MOVE || index < plan.layer.end_chunk()) return 0;
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  return state.books().era();
}

Result<v1::LookUpChunksResponse> LookUpChunks(const ReadView& view,
                                              const v1::LookUpChunksRequest& request) {
  if (request.chunks_size() > kMostChunksLookedUp) {
    return Fail(ErrorCode::kTooLarge, "too many chunks in one request: {} (the limit is {})",
                request.chunks_size(), kMostChunksLookedUp);
  }
  std::set<InodeId> inodes;
  for (const auto& chunk : request.chunks()) inodes.insert(InodeId(chunk.inode()));
  ASSIGN_OR_RETURN(const auto files, LoadFiles(view, inodes));
  v1::LookUpChunksResponse response;
  for (const auto& chunk : request.chunks()) {
    v1::ChunkUse& use = *response.add_uses();
    const auto file = files.find(InodeId(chunk.inode()));
    if (file == files.end() || file->second.need == ChunkNeed::kNobody) continue;
    use.set_file_exists(true);
    const uint32_t index = file->second.ChunkOf(chunk.index());
    const bool must_exist = RunsHold(file->second.runs, index);
    use.set_listed(must_exist || RunsHold(file->second.shared_runs, index));
    use.set_unlinked(!IsLastingNeed(file->second.need));
    use.set_generation(file->second.generation);
    use.set_may_lie_below(use.listed() && !must_exist);
    if (file->second.need != ChunkNeed::kFolding) continue;
    use.set_move_era(FindEraOfMove(view, file->first, index).value_or(0));
  }
  return response;
}

void RegisterChunkLookup(Dispatcher& dispatcher, ReplicatedState& state) {
  using LookUpCall = Call<v1::LookUpChunksRequest, v1::LookUpChunksResponse>;
  dispatcher.Handle<v1::LookUpChunksRequest, v1::LookUpChunksResponse>(
      v1::CLUSTER_LOOK_UP_CHUNKS, [&state](const LookUpCall& call) {
        call.Finish(LookUpChunks(*state.View(), call.request()));
      });
}

}  // namespace cairn
