#include "chunkserver/replication/read/layer_read_path.h"

#include "chunkserver/replication/core/wire.h"
#include "chunkserver/replication/layers/stored_layer.h"
#include "chunkserver/replication/read/absence_check.h"

namespace cairn {

void LayerReadPath::Read(const ReadLayerCall& call) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  if (call.request().action() != v1::ReadLayerRequest::REPAIR) return Attempt(call, false);
  part_repair_.RepairSoon(PgId(chunk.group()), IdOf(chunk));
  call.Reply({});
}

void LayerReadPath::Attempt(const ReadLayerCall& call, bool is_last) {
  // A digest reads the whole chunk, which may take longer than its caller waits in silence.
  const bool is_long = call.request().action() == v1::ReadLayerRequest::DIGEST;
  parts_.disk.queue().Submit(
      DiskWork::kRead, [this, call, is_last, alive = is_long ? call.KeepAlive() : nullptr] {
        if (call.IsAbandoned()) return call.Fail({ErrorCode::kCancelled, "the caller has hung up"});
        Result<LayerReply> reply = ReadStoredLayer(parts_, call.request());
        if (reply) return call.Reply(reply->response, std::move(reply->payload));
        const GroupRowPtr row = parts_.table.Current(PgId(call.request().chunk().group())).row;
        const ErrorCode code = reply.error().code();
        if (code == ErrorCode::kWouldBlock && !is_last) return ConfirmAndRetry(call, *row);
        if (code == ErrorCode::kWouldBlock)
          return call.Fail({ErrorCode::kBusy, reply.error().message()});
        const bool may_repair = code == ErrorCode::kCorruption && !row->holds_parts && !is_last &&
                                call.request().action() == v1::ReadLayerRequest::READ;
        may_repair ? RepairAndRetry(call, row) : call.Fail(reply.error());
      });
}

void LayerReadPath::ConfirmAndRetry(const ReadLayerCall& call, const GroupRow& row) {
  const v1::ChunkAddress& chunk = call.request().chunk();
  const Result<ChunkPresencePtr> presence = parts_.disk.store().LoadPresence(IdOf(chunk));
  if (!presence) return call.Fail({ErrorCode::kUnavailable, presence.error().message()});
  ConfirmAbsence(parts_, repair_, row, {{IdOf(chunk), FileOf(chunk), true, *presence, 0}},
                 [this, call](const Status& status) {
                   status.ok() ? Attempt(call, /*is_last=*/true) : call.Fail(status);
                 });
}

void LayerReadPath::RepairAndRetry(const ReadLayerCall& call, const GroupRowPtr& row) {
  parts_.workers.urgent.Submit([this, call, row] {
    const v1::ReadLayerRequest& request = call.request();
    const Status repaired =
        repair_.RepairRange(row->id, row->epoch, IdOf(request.chunk()),
                            {request.first_block(), request.first_block() + request.block_count()});
    repaired.ok() ? Attempt(call, /*is_last=*/true) : call.Fail(repaired);
  });
}

}  // namespace cairn
