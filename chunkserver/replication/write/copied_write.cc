#include "chunkserver/replication/write/copied_write.h"

#include <memory>
#include <utility>

namespace cairn {
namespace {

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

}  // namespace

void FetchCopied(const ReplicationParts& parts, const WriteCall& call,
                 std::function<void(const WriteCall&)> write) {
  const Assignment source = parts.table.Current(PgId(call.request().copy().chunk().group()));
  const std::optional<ServerId> primary =
      source.row == nullptr ? std::nullopt : source.row->primary();
  if (!primary.has_value()) {
    return call.Fail(Status::Error(ErrorCode::kNotSupported, "the source has no primary"));
  }
  parts.peers.CallBulkAsync(
      *primary, v1::CHUNK_READ, ReadOf(call.request(), source.row->epoch), {}, call.deadline(),
      [call, write = std::move(write)](const Result<RawReply>& reply) {
        const Result<WriteCall> filled = FilledWith(call, reply);
        if (!filled.has_value()) {
          return call.Fail(Status::Error(ErrorCode::kNotSupported, "the source was not read: {}",
                                         filled.error()));
        }
        write(*filled);
      });
}

}  // namespace cairn
