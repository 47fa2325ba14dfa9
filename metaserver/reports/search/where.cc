#include "metaserver/reports/search/where.h"

#include <sys/stat.h>

#include <algorithm>

#include "metaserver/leader/reclaim/chunk_need.h"
#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "namespace/operations/inline_data.h"
#include "namespace/pools.h"
#include "namespace/rows/schema.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

bool IsWritten(const v1::FileMap& file, uint64_t index) {
  return std::any_of(file.runs().begin(), file.runs().end(), [&](const v1::ChunkRun& run) {
    return index >= run.first() && index < uint64_t{run.first()} + run.count();
  });
}

// The layers are the highest first, with the chunks that each may have. Of several, the lowest
// tends to have most of a chunk.
const v1::Layout& LayoutOfChunk(const v1::FileMap& file, const std::vector<LayerSpan>& layers,
                                uint64_t index) {
  const auto lowest = std::find_if(layers.rbegin(), layers.rend(), [&](const LayerSpan& layer) {
    return RunsHold(layer.runs, index);
  });
  return lowest == layers.rend() ? file.layout() : lowest->layout;
}

void AddChunks(const v1::InodeRecord& record, const std::vector<LayerSpan>& layers,
               const MapSnapshot& map, v1::WhereResponse& response) {
  const v1::FileMap& file = record.file();
  const uint64_t chunk_size = file.layout().chunk_size();
  if (chunk_size == 0) return;
  const uint64_t size = record.attributes().size();
  const uint64_t count = size / chunk_size + (size % chunk_size != 0 ? 1 : 0);
  for (uint64_t index = 0; index < count && index < kMaxChunksListed; ++index) {
    const v1::Layout& layout = LayoutOfChunk(file, layers, index);
    const auto groups = LocateGroups(map.FindPool(PoolId(layout.pool())), layout, index);
    const v1::PlacementGroup* group = groups ? map.FindGroup(groups->Of(0)) : nullptr;
    if (group == nullptr) continue;
    v1::ChunkPlace& place = *response.add_chunks();
    place.set_index(static_cast<uint32_t>(index));
    place.set_group(group->id());
    place.set_epoch(group->epoch());
    place.set_written(IsWritten(file, index));
    if (!groups->code().is_coded()) *place.mutable_members() = group->members();
    for (uint32_t part = 0; part < groups->code().parts(); ++part) {
      const v1::PlacementGroup* holder = map.FindGroup(groups->Of(part));
      const v1::Member* member = holder == nullptr ? nullptr : PrimaryOf(*holder);
      place.add_part_groups(groups->Of(part).value);
      *place.add_members() = member == nullptr ? v1::Member() : *member;
    }
  }
}

// Lists the places if any layer has moved or is to move, and narrows the layers to their own
// chunks.
Status AddPlaces(const ReadView& view, const v1::InodeRecord& record, const MapSnapshot& map,
                 std::vector<LayerSpan>& layers, v1::WhereResponse& response) {
  bool has_moves = false;
  for (LayerSpan& layer : layers) {
    v1::LayerPlace& place = *response.add_places();
    place.set_layer(layer.id.value);
    if (const v1::Pool* pool = map.FindPool(PoolId(layer.layout.pool())))
      *place.mutable_pool() = *pool;
    ASSIGN_OR_RETURN(std::optional<v1::LayerRecord> row, FindLayer(view, layer.id));
    if (row && row->state() != v1::LayerRecord::TOP) {
      layer.runs = RunsWithout(layer.runs, RunsWithout(layer.runs, row->runs()));
      place.set_wanted_pool(row->wanted().pool());
      ASSIGN_OR_RETURN(row, FindLayer(view, InodeId(row->moves_to())));
      if (row) place.set_wanted_pool(row->layout().pool());
    } else if (record.move_due_ms() != 0) {
      place.set_wanted_pool(DestinationOf(record).pool());
    }
    has_moves |= place.wanted_pool() != 0 || layer.layout.pool() != response.layout().pool();
  }
  if (!has_moves) response.clear_places();
  return OkStatus();
}

// Both a FilePlacement and a LayoutPolicy have these fields.
void AddLaterPool(const auto& rule, const MapSnapshot& map, v1::WhereResponse& response) {
  const v1::Pool* pool = rule.later_pool() == 0 ? nullptr : map.FindPool(PoolId(rule.later_pool()));
  if (pool == nullptr) return;
  *response.mutable_later_pool() = *pool;
  response.set_after_seconds(rule.after_seconds());
}

// What a file has, or what a new file of a directory gets.
void AddLayout(const v1::InodeRecord& record, const MapSnapshot& map, v1::WhereResponse& response) {
  v1::Layout& layout = *response.mutable_layout();
  if (record.has_file()) {
    layout = record.file().layout();
    if (record.file().has_layers() && record.file().layers().top() == 0) {
      layout = LayoutIn(WritePlaceOf(record.file()), layout);
    }
    AddLaterPool(record.file().placement(), map, response);
    const v1::Pool* pool = map.FindPool(PoolId(layout.pool()));
    if (pool != nullptr && pool->has_disk_class()) response.set_disk_class(pool->disk_class());
    return response.set_copies(pool == nullptr ? 0 : pool->copies());
  }
  const v1::LayoutPolicy& policy = record.layout_policy();
  if (record.has_layout_policy()) *response.mutable_policy() = policy;
  AddLaterPool(policy, map, response);
  const v1::Pool* pool = map.FindPool(PoolOf(policy));
  if (pool == nullptr) return;
  layout.set_pool(pool->id());
  layout.set_generation(pool->generation());
  layout.set_chunk_size(ChunkSizeOf(policy, *pool));
  response.set_copies(pool->copies());
  if (pool->has_disk_class()) response.set_disk_class(pool->disk_class());
}

}  // namespace

Result<v1::WhereResponse> FindWhere(const v1::WhereRequest& request, const ReadView& view,
                                    const MapSnapshot& map) {
  ASSIGN_OR_RETURN(const InodeId inode,
                   FindInode(view, InodeId(request.inode()), request.path()));
  ASSIGN_OR_RETURN(const auto record, FindInodeRow(view, inode));
  if (!record) return Fail(ErrorCode::kNotFound, "inode {} does not exist", inode);
  v1::WhereResponse response;
  *response.mutable_attributes() = record->attributes();
  if (S_ISREG(record->attributes().mode()) || S_ISDIR(record->attributes().mode())) {
    AddLayout(*record, map, response);
  }
  if (!S_ISREG(record->attributes().mode())) return response;
  std::vector<LayerSpan> layers;
  const v1::FileMap& file = record->file();
  if ((file.has_layers() || file.has_placement()) && !file.runs().empty()) {
    ASSIGN_OR_RETURN(layers, ListLayerSpans(view, inode, file));
    for (const LayerSpan& layer : layers) {
      if (file.has_layers()) response.add_layers(layer.id.value);
    }
    RETURN_IF_ERROR(AddPlaces(view, *record, map, layers, response));
  }
  if (!IsInline(*record)) AddChunks(*record, layers, map, response);
  for (const auto& [id, server] : map.servers) {
    *response.add_servers() = MapSnapshot::AddressOf(server);
  }
  return response;
}

}  // namespace cairn
