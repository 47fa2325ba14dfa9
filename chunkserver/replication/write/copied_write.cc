#include "chunkserver/replication/write/copied_write.h"

#include <memory>
#include <utility>

namespace cairn {
namespace {

// The row of a group that is not this disk's comes with the next heartbeat, which is sent at once.
constexpr Duration kSourceRowWait = std::chrono::seconds(1);
constexpr Duration kSourceRowLook = std::chrono::milliseconds(3);

// The client's call with other bytes.
class CopiedCall final : public ServerCall {
 public:
  CopiedCall(const WriteCall& call, Payload bytes) : call_(call), bytes_(std::move(bytes)) {}
  std::string_view body() const override { return {}; }
  const Payload& payload() const override { return bytes_; }
  const PeerIdentity& peer() const override { return call_.peer(); }
  Deadline deadline() const override { return call_.deadline(); }
  void Reply(const google::protobuf::MessageLite& response, Payload) override {
    call_.Reply(static_cast<const v1::WriteChunkResponse&>(response));
  }
  void Fail(const Status& status) override { call_.Fail(status); }

 private:
  const WriteCall call_;
  const Payload bytes_;
};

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
  auto request = std::make_shared<v1::WriteChunkRequest>(call.request());
  request->clear_copy();
  if (read.absent()) {
    request->set_fill(v1::WriteChunkRequest::FILL_HOLE);
    return WriteCall(std::make_shared<CopiedCall>(call, Payload()), std::move(request));
  }
  if (reply->payload.size() != request->length()) {
    return Fail(ErrorCode::kCorruption, "{} bytes came instead of {}", reply->payload.size(),
                request->length());
  }
  request->clear_length();
  // As the source computed them: the store checks them against the bytes.
  *request->mutable_crcs() = read.crcs();
  return WriteCall(std::make_shared<CopiedCall>(call, reply->payload), std::move(request));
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
      *primary, v1::CHUNK_READ, ReadOf(call.request(), source.row->epoch), {}, call.deadline(),
      [&parts, call, write = std::move(write)](const Result<RawReply>& reply) {
        const Result<WriteCall> filled = FilledWith(call, reply);
        if (!filled.has_value()) {
          parts.table.Want(PgId(call.request().copy().chunk().group()));
          return call.Fail(Status::Error(ErrorCode::kNotSupported, "the source was not read: {}",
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
