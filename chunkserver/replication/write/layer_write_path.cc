#include "chunkserver/replication/write/layer_write_path.h"

#include "chunkserver/replication/core/seeded_bug.h"
#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/layers/stored_layer.h"
#include "chunkserver/replication/write/own_call.h"

namespace cairn {

void LayerWritePath::Write(const WriteLayerCall& call) {
  if (!call.request().digest_key().empty()) return SyncAndReadBack(call);
  WriteRun(call, 0, 0);
}

// Each write takes its own ticket, so a new era waits for one run and not for the whole request.
void LayerWritePath::WriteRun(const WriteLayerCall& call, int run, uint32_t skipped_blocks) {
  const v1::WriteLayerRequest& request = call.request();
  const uint64_t era =
      ReplicationBugIs(ReplicationBug::kOldMoveWrites) ? UINT64_MAX : request.era();
  const Result<EraTicket> ticket = parts_.eras.AdmitWrite(era);
  if (!ticket) return call.Fail(ticket.error());

  v1::WriteChunkRequest write;
  *write.mutable_chunk() = request.chunk();
  write.mutable_chunk()->clear_session();
  Payload bytes;
  if (request.runs().empty()) {  // This creates the chunk, and changes no block.
    write.set_fill(v1::WriteChunkRequest::FILL_ALLOCATE);
    write.set_length(kBlockSize);
    write.set_below(PackBits({true}));
  } else if (const auto& next = request.runs(run); next.is_hole()) {
    write.set_fill(v1::WriteChunkRequest::FILL_HOLE);
    write.set_offset(next.first_block() * kBlockSize);
    write.set_length(next.block_count() * kBlockSize);
    write.set_below(PackBits(std::vector<bool>(next.block_count(), true)));
  } else {
    write.set_offset(next.first_block() * kBlockSize);
    const auto crcs = request.crcs().begin() + static_cast<int>(skipped_blocks);
    write.mutable_crcs()->Add(crcs, crcs + static_cast<int>(next.block_count()));
    bytes = call.payload().Slice(size_t{skipped_blocks} * kBlockSize,
                                 size_t{next.block_count()} * kBlockSize);
    skipped_blocks += next.block_count();
  }

  // Another member that could not finish such a write would leave the group (rule C7).
  const GroupRowPtr row = parts_.table.Current(PgId(request.chunk().group())).row;
  const bool uses_reserve = request.uses_reserve() && row != nullptr && row->members.size() == 1 &&
                            parts_.disk.space().fold_bytes() >= bytes.size();
  const auto on_written = [this, call, run, skipped_blocks, held = *ticket](
                              const Result<v1::WriteChunkResponse>& answer, const Payload&) {
    if (!answer) return call.Fail(answer.error());
    if (run + 1 >= call.request().runs_size()) return call.Reply({});
    WriteRun(call, run + 1, skipped_blocks);
  };
  const WriteCall own =
      MakeOwnCall<v1::WriteChunkResponse>(call, std::move(write), std::move(bytes), on_written);
  uses_reserve ? writes_.WriteForFold(own, era) : writes_.WriteForMove(own, era);
}

// The sync succeeds only in the epoch of the writes (rule E3).
void LayerWritePath::SyncAndReadBack(const WriteLayerCall& call) {
  const auto read_back = [this, call, alive = call.KeepAlive()] {
    const v1::WriteLayerRequest& request = call.request();
    Result<std::string> digest =
        DigestFromDevice(parts_.disk.store(), IdOf(request.chunk()), request.digest_key());
    const Status saved = parts_.disk.SavePools();
    parts_.disk.StopIfFailed(digest);
    if (!digest || !saved.ok()) return call.Fail(digest ? saved : digest.error());
    v1::WriteLayerResponse response;
    response.set_digest(*std::move(digest));
    call.Reply(response);
  };
  if (ReplicationBugIs(ReplicationBug::kMoveNotSynced))
    return parts_.workers.disk.Submit(read_back);
  v1::SyncChunksRequest sync;
  *sync.add_chunks() = call.request().chunk();
  sync.add_oldest_write_epochs(call.request().chunk().epoch());
  const auto on_synced = [this, call, read_back](const Result<v1::SyncChunksResponse>& answer,
                                                 const Payload&) {
    if (answer) return parts_.workers.installs.Submit(read_back);
    // The code of a sync that has met a loss of power would pass for a lost block.
    const bool lost_power = answer.error().code() == ErrorCode::kIoError;
    call.Fail(lost_power ? Status(ErrorCode::kStaleEpoch, answer.error().message())
                         : answer.error());
  };
  syncs_.Sync(MakeOwnCall<v1::SyncChunksResponse>(call, std::move(sync), {}, on_synced));
}

}  // namespace cairn
