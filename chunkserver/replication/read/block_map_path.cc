#include "chunkserver/replication/read/block_map_path.h"

#include <algorithm>
#include <array>
#include <utility>

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/store/chunk_cut.h"
#include "common/crc32c.h"

namespace cairn {
namespace {

// Blocks of zeros are holes, as room that was only allocated is one on a local disk. Cuts that the
// chunk missed are shown, not made, as reads do it (rule C9).
std::vector<bool> ShownBlocks(const ChunkBlocks& blocks, const FileState& file) {
  static const uint32_t zero_crc = Crc32c(std::array<std::byte, kBlockSize>{});
  std::vector<bool> present = blocks.present;
  for (size_t block = 0; block < present.size(); ++block) {
    present[block] = present[block] && blocks.crcs[block] != zero_crc;
  }
  ChunkRow row;
  row.chunk_size = blocks.info.chunk_size;
  row.stamp = blocks.info.generation;
  const std::optional<uint32_t> cut = MissedCut(blocks.info.id, row, file);
  const uint32_t end = (cut.value_or(row.chunk_size) + kBlockSize - 1) / kBlockSize;
  if (end < present.size()) present.resize(end);
  return present;
}

}  // namespace

Status BlockMapPath::CheckPrimary(const MapCall& call) const {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const PgId group(chunk.group());
  ASSIGN_OR_RETURN(const Assignment assignment,
                   parts_.table.CheckLeaseAndEpoch(group, Epoch(chunk.epoch())));
  RETURN_IF_ERROR(CheckIsPrimary(assignment));
  if (assignment.row->activated) return OkStatus();
  return Status::Error(ErrorCode::kBusy, "an epoch of group {} has just begun", group);
}

void BlockMapPath::Map(const MapCall& call) {
  parts_.disk.throttle().NoteClient();
  const PgId id(call.request().chunk().group());
  PlacementGroup* group = parts_.groups.Find(id);
  if (group == nullptr) return call.Fail(NotPrimaryAnyMore(id));
  group->WhenServing(call.deadline(), [this, call](const Status& serving) {
    serving.ok() ? MapWhenClear(call) : call.Fail(serving);
  });
}

void BlockMapPath::MapWhenClear(const MapCall& call) {
  const ChunkGatePtr gate = parts_.disk.GateOf(IdOf(call.request().chunk()));
  const bool waits =
      gate->WhenClear(kWholeChunk, call.deadline(), [this, call, gate](const Status& clear) {
        if (!clear.ok()) return call.Fail(clear);
        parts_.disk.queue().Submit(DiskWork::kRead, [this, call, gate] { MapNow(call, *gate); });
      });
  if (waits) {
    parts_.workers.urgent.RunAfter(call.deadline().Left(), [gate] { gate->ExpireWaiters(); });
  }
}

void BlockMapPath::MapNow(const MapCall& call, const ChunkGate& gate) {
  if (const Status wanted = CheckStillWanted(call); !wanted.ok()) return call.Fail(wanted);
  const v1::ChunkAddress& chunk = call.request().chunk();
  const Result<std::optional<ChunkBlocks>> blocks = parts_.disk.store().Blocks(IdOf(chunk));
  if (!gate.IsClear(kWholeChunk)) return MapWhenClear(call);
  // The lease must have held while the store was asked (rule C1).
  if (const Status primary = CheckPrimary(call); !primary.ok()) return call.Fail(primary);
  if (!blocks.has_value()) {
    parts_.disk.StopIfFailed(blocks.error());
    return call.Fail(Status::Error(ErrorCode::kUnavailable, "{}", blocks.error().message()));
  }
  v1::MapChunkResponse response;
  response.set_absent(!blocks->has_value());
  if (blocks->has_value()) response.set_present(PackBits(ShownBlocks(**blocks, FileOf(chunk))));
  call.Reply(response);
}

}  // namespace cairn
