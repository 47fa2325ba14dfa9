#include "rpc/server_call.h"

#include <algorithm>

#include "common/logging.h"
#include "rpc/hello.h"

namespace cairn {

FrameCall::FrameCall(std::shared_ptr<ServerConnection> connection, Frame request, size_t bytes)
    : connection_(std::move(connection)),
      request_(std::move(request)),
      bytes_(bytes),
      timeout_(request_.header.request_id, SystemClock().Now(),
               std::chrono::milliseconds(request_.header.time_left_ms)) {}

FrameCall::~FrameCall() {
  if (answered_) return;
  // Queues drop the work of a call that has expired. That is overload, and no fault of the server.
  const bool has_expired = FrameCall::deadline().Passed();
  SendFailure(Status::Error(has_expired ? ErrorCode::kDeadlineExceeded : ErrorCode::kInternal,
                            "the call to method {} was dropped without a response",
                            request_.header.method));
}

Deadline FrameCall::deadline() const {
  BootTime start = timeout_.restarted;
  if (RestartsOnProgress()) {
    start = std::max(start, connection_->LastReplyBefore(timeout_.request_id));
  }
  return Deadline::After(start + timeout_.timeout - SystemClock().Now());
}

std::shared_ptr<void> FrameCall::KeepAlive() {
  if (!RestartsOnProgress()) return nullptr;
  // The handle has its own reference count, so it expires although the call lives on.
  auto handle = std::make_shared<std::shared_ptr<FrameCall>>(shared_from_this());
  connection_->KeepAlive(std::shared_ptr<CallerTimeout>(handle, &timeout_));
  return handle;
}

bool FrameCall::TakeAnswer() {
  if (!answered_.exchange(true)) return true;
  LOG_ERROR("call answered twice method={}", request_.header.method);
  return false;
}

void FrameCall::Reply(const google::protobuf::MessageLite& response, Payload payload) {
  if (!TakeAnswer()) return;
  connection_->NoteReply(timeout_.request_id);
  FrameHeader header;
  header.kind = FrameKind::kResponse;
  header.method = request_.header.method;
  header.request_id = request_.header.request_id;
  auto frame = MakeFrame(header, response, std::move(payload));
  frame.has_value() ? connection_->Answer(*std::move(frame), bytes_.exchange(0))
                    : SendFailure(frame.error());
}

void FrameCall::Fail(const Status& status) {
  if (TakeAnswer()) SendFailure(status);
}

void FrameCall::SendFailure(const Status& status) {
  CAIRN_CHECK(!status.ok());
  FrameHeader header;
  header.kind = FrameKind::kResponse;
  header.method = request_.header.method;
  header.request_id = request_.header.request_id;
  header.code = static_cast<uint16_t>(status.code());
  auto frame = MakeFrame(header, MakeDetail(status), {});
  connection_->Answer(*std::move(frame), bytes_.exchange(0));
}

}  // namespace cairn
