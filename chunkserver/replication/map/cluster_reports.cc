#include "chunkserver/replication/map/cluster_reports.h"

#include <algorithm>

namespace cairn {

Result<std::set<ChunkId>> ClusterReports::SelectChunks(std::span<const ChunkId> ids,
                                                       bool (*wanted)(const v1::ChunkUse&)) {
  std::set<ChunkId> selected;
  for (size_t first = 0; first < ids.size(); first += kChunksPerLookUp) {
    const auto page = ids.subspan(first, std::min(kChunksPerLookUp, ids.size() - first));
    const Result<std::vector<v1::ChunkUse>> uses = LookUpChunks(page);
    if (!uses.has_value() && uses.error().code() == ErrorCode::kUnimplemented) break;
    RETURN_IF_ERROR(uses);
    for (size_t i = 0; i < page.size(); ++i) {
      if (wanted((*uses)[i])) selected.insert(page[i]);
    }
  }
  return selected;
}

}  // namespace cairn
