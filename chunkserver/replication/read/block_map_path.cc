#include "chunkserver/replication/read/block_map_path.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <optional>
#include <utility>

#include "chunkserver/replication/core/append_record.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/read/absence_check.h"
#include "chunkserver/replication/read/layer_view.h"
#include "chunkserver/store/chunk_cut.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

// Returns the present blocks that are not all zeros. Other data can have the CRC of zeros, so such
// blocks are read (rule C15). An unreadable one counts as data, and its reader has it repaired.
Result<std::vector<bool>> FindDataBlocks(ChunkStore& store, const ChunkBlocks& blocks) {
  static constexpr std::array<std::byte, kBlockSize> kAllZeros{};
  static const uint32_t zero_crc = Crc32c(kAllZeros);
  std::vector<bool> has_data = blocks.present;
  std::vector<bool> candidates(has_data.size());
  for (size_t block = 0; block < has_data.size(); ++block) {
    candidates[block] = has_data[block] && blocks.crcs[block] == zero_crc;
  }
  for (const BlockRange run : PiecesOf(candidates, kMaxTransferBytes / kBlockSize)) {
    if (store.IsHole(blocks.info.id, run.first, run.count())) {
      std::fill_n(has_data.begin() + run.first, run.count(), false);
      continue;
    }
    const Result<ChunkRead> read = store.FetchBlocks(blocks.info.id, run.first, run.count());
    if (!read && read.error().code() == ErrorCode::kCorruption) continue;
    RETURN_IF_ERROR(read);
    for (uint32_t i = 0; i < run.count(); ++i) {
      const auto bytes = read->data.bytes().subspan(size_t{i} * kBlockSize);
      has_data[run.first + i] = std::memcmp(bytes.data(), kAllZeros.data(), kBlockSize) != 0;
    }
  }
  return has_data;
}

// Blocks of zeros are holes, as room that was only allocated is one on a local disk. Cuts that the
// chunk missed are shown, not made, as reads do it (rule C9).
Result<std::vector<bool>> ShownBlocks(ChunkStore& store, const ChunkBlocks& blocks,
                                      const FileState& file, bool with_zeros) {
  ASSIGN_OR_RETURN(std::vector<bool> present,
                   with_zeros ? blocks.present : FindDataBlocks(store, blocks));
  ChunkRow row;
  row.chunk_size = blocks.info.chunk_size;
  row.stamp = blocks.info.generation;
  const std::optional<uint32_t> cut = MissedCut(blocks.info.id, row, file);
  const uint32_t end = (cut.value_or(row.chunk_size) + kBlockSize - 1) / kBlockSize;
  if (end < present.size()) present.resize(end);
  return present;
}

// Each returns nothing if there is no such chunk.
using BlockMap = std::optional<std::vector<bool>>;

Result<BlockMap> MapChunk(ChunkStore& store, ChunkId id, const FileState& file, bool with_zeros) {
  ASSIGN_OR_RETURN(const std::optional<ChunkBlocks> blocks, store.Blocks(id));
  if (!blocks) return BlockMap();
  ASSIGN_OR_RETURN(std::vector<bool> shown, ShownBlocks(store, *blocks, file, with_zeros));
  return BlockMap(std::move(shown));
}

Result<BlockMap> MapLayers(ChunkStore& store, const v1::ChunkAddress& chunk,
                           const Result<LayerView>& loaded, bool with_zeros) {
  RETURN_IF_ERROR(loaded);
  const LayerView& view = *loaded;
  if (!view.AnyExists()) return BlockMap();
  std::vector<bool> shown(chunk.chunk_size() / kBlockSize);
  std::map<ChunkId, BlockMap> maps;
  for (const LayerRun& run : view.RunsOf(BlocksOf(0, chunk.chunk_size()))) {
    if (run.layer == nullptr) continue;
    if (run.layer->groups) {
      for (uint32_t block = run.blocks.first; block < run.blocks.end; ++block) {
        shown[block] = with_zeros || !run.layer->presence->MayBeZeros(block);
      }
      continue;
    }
    BlockMap& map = maps[run.layer->id];
    if (!map) {
      ASSIGN_OR_RETURN(map, MapChunk(store, run.layer->id, run.layer->file, with_zeros));
    }
    if (!map) return Fail(OutdatedLayer(*run.layer));
    const auto end = std::min<size_t>(run.blocks.end, map->size());
    for (size_t block = run.blocks.first; block < end; ++block) shown[block] = (*map)[block];
  }
  for (const BlockRange hole : view.FindHoles(store)) {
    std::fill_n(shown.begin() + hole.first, hole.count(), false);
  }
  return BlockMap(std::move(shown));
}

void AddOrigins(const LayerView& view, uint32_t chunk_size, v1::MapChunkResponse& response) {
  const auto add = [&](uint32_t blocks, const LayerChunk* layer, bool is_truncated) {
    if (blocks == 0) return;
    v1::BlockOrigin& origin = *response.add_origins();
    origin.set_blocks(blocks);
    origin.set_layer(layer == nullptr ? 0 : layer->id.inode.value);
    origin.set_is_truncated(is_truncated);
  };
  for (const LayerRun& run : view.RunsOf(BlocksOf(0, chunk_size))) {
    const uint32_t truncated = run.layer != nullptr && run.layer->end < run.blocks.end * kBlockSize;
    add(run.blocks.count() - truncated, run.layer, false);
    add(truncated, run.layer, true);
  }
}

v1::MapChunkResponse MakeMapResponse(const v1::MapChunkRequest& request, const LayerView& view,
                                     const BlockMap& map) {
  v1::MapChunkResponse response;
  response.set_absent(!map.has_value());
  if (request.wants_origins()) {
    AddOrigins(view, request.chunk().chunk_size(), response);
  } else if (map.has_value()) {
    response.set_present(PackBits(*map));
  }
  return response;
}

}  // namespace

Result<Assignment> BlockMapPath::CheckPrimary(const MapCall& call) const {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  ASSIGN_OR_RETURN(Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(group, Epoch(chunk.epoch())));
  RETURN_IF_ERROR(CheckIsPrimary(assignment));
  if (assignment.row->activated) return assignment;
  return Fail(ErrorCode::kBusy, "placement group {} has just started a new epoch", group);
}

void BlockMapPath::WhenServing(const MapCall& call, std::function<void()> then) {
  const PgId id(call.request().chunk().group());
  PlacementGroup* group = parts_.groups.Find(id);
  if (group == nullptr) return call.Fail(NotPrimaryAnyMore(id));
  group->WhenServing(call.deadline(), [call, then = std::move(then)](const Status& serving) {
    serving.ok() ? then() : call.Fail(serving);
  });
}

void BlockMapPath::WhenClear(const MapCall& call,
                             const std::function<void(const ChunkGate&)>& then) {
  const ChunkGatePtr gate = parts_.disk.GateOf(IdOf(call.request().chunk()));
  const auto run = [gate, then] { then(*gate); };
  const bool waits =
      gate->WhenClear(kWholeChunk, call.deadline(), [this, call, run](const Status& clear) {
        if (!clear.ok()) return call.Fail(clear);
        parts_.disk.queue().Submit(DiskWork::kRead, run);
      });
  if (waits) {
    parts_.workers.urgent.RunAfter(call.deadline().Left(), [gate] { gate->ExpireWaiters(); });
  }
}

void BlockMapPath::FetchAppend(const MapCall& call) {
  WhenServing(call, [this, call] { FetchAppendWhenClear(call, /*has_asked_members=*/false); });
}

void BlockMapPath::FetchAppendWhenClear(const MapCall& call, bool has_asked_members) {
  WhenClear(call,
            [=, this](const ChunkGate& gate) { FetchAppendNow(call, gate, has_asked_members); });
}

void BlockMapPath::FetchAppendNow(const MapCall& call, const ChunkGate& gate,
                                  bool has_asked_members) {
  const ChunkId id = IdOf(call.request().chunk());
  const Result<std::optional<ChunkInfo>> info = parts_.disk.store().Info(id);
  if (!gate.IsClear(kWholeChunk)) return FetchAppendWhenClear(call, has_asked_members);
  const Result<Assignment> assignment = CheckPrimary(call);
  if (!assignment.has_value()) return call.Fail(assignment.error());
  if (!info.has_value()) {
    parts_.disk.StopIfFailed(info.error());
    return call.Fail({ErrorCode::kUnavailable, info.error().message()});
  }
  if (parts_.disk.AwaitsOtherMember(*assignment->row, id))
    return call.Fail({ErrorCode::kUnavailable, "the chunk is waiting for another replica"});
  const std::optional<ChunkInfo>& chunk = *info;
  if (!chunk && !has_asked_members) {  // This disk may have lost it (rule C10).
    return parts_.workers.urgent.Submit([this, call, id, row = assignment->row] {
      const Status fetched = repair_.RepairMissing(
          row->id, row->epoch, id, call.request().chunk().generation(), /*may_be_new=*/true);
      fetched.ok() ? FetchAppendWhenClear(call, /*has_asked_members=*/true) : call.Fail(fetched);
    });
  }
  v1::MapChunkResponse response;
  response.set_absent(!chunk);
  if (chunk && chunk->append) *response.mutable_append() = AppendRecordOf(*chunk->append);
  call.Reply(response);
}

void BlockMapPath::Map(const MapCall& call, const LayerAccess& access) {
  parts_.disk.throttle().NoteClient();
  if (access.needs_fetch()) {
    return foreign_.Fetch(call.request().chunk(), access, {},
                          [this, call](const Result<LayerAccess>& fetched) {
                            fetched ? Map(call, *fetched) : call.Fail(fetched.error());
                          });
  }
  if (access.is_all_foreign()) return MapForeign(call, access);
  WhenServing(call, [=, this] { MapWhenClear(call, access, /*has_asked_members=*/false); });
}

void BlockMapPath::MapWhenClear(const MapCall& call, const LayerAccess& access,
                                bool has_asked_members) {
  WhenClear(call,
            [=, this](const ChunkGate& gate) { MapNow(call, access, gate, has_asked_members); });
}

void BlockMapPath::MapNow(const MapCall& call, const LayerAccess& access, const ChunkGate& gate,
                          bool has_asked_members) {
  if (const Status wanted = CheckStillWanted(call); !wanted.ok()) return call.Fail(wanted);
  const v1::ChunkAddress& chunk = call.request().chunk();
  ChunkStore& store = parts_.disk.store();
  const bool wants_origins = call.request().wants_origins();
  const bool is_layered = access.is_layered() || wants_origins;
  const Result<LayerView> view = is_layered ? LayerView::Load(store, chunk, access) : LayerView();
  const bool with_zeros = call.request().with_zeros() || wants_origins;
  const Result<BlockMap> map = is_layered ? MapLayers(store, chunk, view, with_zeros)
                                          : MapChunk(store, IdOf(chunk), FileOf(chunk), with_zeros);
  if (!gate.IsClear(kWholeChunk)) return MapWhenClear(call, access, has_asked_members);
  // The lease must have held while the store was asked (rule C1), and the era (rule S3).
  const Result<Assignment> assignment = CheckPrimary(call);
  Status allowed = internal::StatusOf(assignment);
  if (allowed.ok() && access.bases != nullptr) allowed = parts_.eras.CheckEra(access.era);
  if (!allowed.ok()) return call.Fail(allowed);
  if (!map.has_value()) {
    parts_.disk.StopIfFailed(map.error());
    const ErrorCode code = map.error().code();
    const bool is_old = code == ErrorCode::kTokenRefused || code == ErrorCode::kStaleGeneration;
    return call.Fail(Status(is_old ? code : ErrorCode::kUnavailable, map.error().message()));
  }
  // The blocks of a chunk that this disk has lost must not pass for holes (rule S5).
  std::vector<LayerChunk> unconfirmed = FindUnconfirmed(*view);
  if (!unconfirmed.empty() && !has_asked_members) {
    return ConfirmAbsence(parts_, repair_, *assignment->row, std::move(unconfirmed),
                          [this, call, access](const Status& status) {
                            if (!status.ok()) return call.Fail(status);
                            MapWhenClear(call, access, /*has_asked_members=*/true);
                          });
  }
  const Status placed = map->has_value() ? OkStatus() : parts_.eras.CheckNotMoved(access);
  placed.ok() ? call.Reply(MakeMapResponse(call.request(), *view, *map)) : call.Fail(placed);
}

// It needs neither the group nor this disk's store.
void BlockMapPath::MapForeign(const MapCall& call, const LayerAccess& access) {
  const v1::MapChunkRequest& request = call.request();
  const Result<LayerView> view =
      LayerView::Of(access.fetched->layers, request.chunk().chunk_size());
  const Result<BlockMap> map = MapLayers(parts_.disk.store(), request.chunk(), view,
                                         request.with_zeros() || request.wants_origins());
  Status allowed = parts_.table.CheckLease();
  if (allowed.ok()) allowed = parts_.eras.CheckEra(access.era);
  if (allowed.ok()) allowed = internal::StatusOf(map);
  allowed.ok() ? call.Reply(MakeMapResponse(request, *view, *map)) : call.Fail(allowed);
}

}  // namespace cairn
