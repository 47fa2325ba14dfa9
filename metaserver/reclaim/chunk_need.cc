#include "metaserver/reclaim/chunk_need.h"

#include "namespace/rows/rows.h"

namespace cairn {

Result<ChunkNeed> FindChunkNeed(const ReadView& view, InodeId inode,
                                const v1::InodeRecord* record) {
  if (record == nullptr || !IsRegularFile(*record)) return ChunkNeed::kNobody;
  if (record->attributes().links() > 0) return ChunkNeed::kFile;
  ASSIGN_OR_RETURN(const auto orphan, LoadRow<v1::OrphanRecord>(view, schema::OrphanKey(inode)));
  return orphan && !orphan->holders().empty() ? ChunkNeed::kOpenFile : ChunkNeed::kReaper;
}

}  // namespace cairn
