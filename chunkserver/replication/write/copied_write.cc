#include "chunkserver/replication/write/copied_write.h"

#include <utility>

#include "chunkserver/replication/write/own_call.h"

namespace cairn {
namespace {

// The row of a group that is not this disk's comes with the next heartbeat, which is sent at once.
constexpr Duration kSourceRowWait = std::chrono::seconds(1);
constexpr Duration kSourceRowLook = std::chrono::milliseconds(3);

v1::ReadChunkRequest ReadOf(const v1::WriteChunkRequest& request, Epoch epoch) {
  v1::ReadChunkRequest read;
  *read.mutable_chunk() = request.copy().chunk();
  read.mutable_chunk()->set_epoch(epoch.value);  // the client's map may be older
  read.set_offset(request.copy().offset());
  read.set_length(request.length());
  read.set_must_exist(request.copy().must_exist());
  return read;
}

// Nothing in place of a whole chunk: a hole that stays one.
Result<WriteCall> FilledWith(const WriteCall& call, const Result<RawReply>& reply) {
  RETURN_IF_ERROR(reply);
  ASSIGN_OR_RETURN(const auto read, reply->Parse<v1::ReadChunkResponse>());
  v1::WriteChunkRequest request = call.request();
  request.clear_copy();
  if (read.absent()) {
    request.set_fill(v1::WriteChunkRequest::FILL_HOLE);
    return RewriteCall(call, std::move(request), {});
  }
  if (reply->payload.size() != request.length()) {
    return Fail(ErrorCode::kCorruption, "received {} bytes, expected {}", reply->payload.size(),
                request.length());
  }
  request.clear_length();
  // As the source computed them: the store checks them against the bytes.
  *request.mutable_crcs() = read.crcs();
  return RewriteCall(call, std::move(request), reply->payload);
}

bool KnowsSource(const GroupTable& table, const v1::ChunkAddress& source) {
  const GroupRowPtr row = table.Current(PgId(source.group())).row;
  return row != nullptr && row->epoch >= Epoch(source.epoch());
}

void FetchWhenKnown(const ReplicationParts& parts, const WriteCall& call, Deadline patience,
                    std::function<void(const WriteCall&)> write) {
  const v1::ChunkAddress& chunk = call.request().copy().chunk();
  if (!KnowsSource(parts.table, chunk) && !patience.Passed()) {
    return parts.workers.urgent.RunAfter(kSourceRowLook,
                                         [&parts, call, patience, write = std::move(write)] {
                                           FetchWhenKnown(parts, call, patience, write);
                                         });
  }
  const Assignment source = parts.table.Current(PgId(chunk.group()));
  const std::optional<ServerId> primary =
      source.row == nullptr ? std::nullopt : source.row->primary();
  if (!primary.has_value()) {
    return call.Fail(Status::Error(ErrorCode::kNotSupported, "the source has no primary"));
  }
  parts.peers.CallBulkAsync(
      *primary, v1::CHUNK_READ, ReadOf(call.request(), source.row->epoch), {},
      Deadline::WithoutProgress(call.deadline().Left()),
      [&parts, call, write = std::move(write),
       alive = call.KeepAlive()](const Result<RawReply>& reply) {
        const Result<WriteCall> filled = FilledWith(call, reply);
        if (!filled.has_value()) {
          parts.table.Want(PgId(call.request().copy().chunk().group()));
          return call.Fail(Status::Error(ErrorCode::kNotSupported, "cannot read the source: {}",
                                         filled.error()));
        }
        write(*filled);
      });
}

}  // namespace

void FetchCopied(const ReplicationParts& parts, const WriteCall& call,
                 std::function<void(const WriteCall&)> write) {
  const v1::ChunkAddress& source = call.request().copy().chunk();
  if (!KnowsSource(parts.table, source)) {
    parts.table.Want(PgId(source.group()));
    parts.table.WantRefresh();
  }
  FetchWhenKnown(parts, call, Deadline::After(kSourceRowWait), std::move(write));
}

}  // namespace cairn
