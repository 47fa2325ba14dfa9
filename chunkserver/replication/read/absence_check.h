// Tells a layer's chunk that was never written from one that the primary has lost (rule S5). No row
// says which layers have a chunk, so the primary asks another member, once for each absent chunk.
#pragma once

#include <functional>
#include <vector>

#include "chunkserver/replication/integrity/block_repair.h"
#include "chunkserver/replication/parts.h"
#include "chunkserver/replication/read/layer_view.h"

namespace cairn {

// Returns false if every active member has lost the chunk's rows, and has its file in salvaged/.
// kUnavailable: one has not answered. It blocks.
Result<bool> MayBeUnwritten(const ReplicationParts& parts, const GroupRow& row, ChunkId id);

// Returns the absent chunks that no member was asked about yet.
std::vector<LayerChunk> FindUnconfirmed(const LayerView& view);

// The first active member that answers decides, and what it has is copied here. `done` runs once,
// on any thread. kUnavailable: no member has answered. kIoError: a chunk is lost. It does not
// block.
void ConfirmAbsence(const ReplicationParts& parts, BlockRepair& repair, const GroupRow& row,
                    std::vector<LayerChunk> chunks, std::function<void(const Status&)> done);

}  // namespace cairn
