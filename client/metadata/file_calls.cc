#include "client/metadata/file_calls.h"

#include <algorithm>
#include <utility>

#include "cairn/v1/files.pb.h"

namespace cairn::client {
namespace {

constexpr uint32_t kLongestWaitMs = 20'000;
// A follower takes up to 3 s to say that it hears no leader.
constexpr Duration kTimeAfterWait = std::chrono::seconds(5);

Result<std::string> BodyOf(Result<RawReply> reply) {
  RETURN_IF_ERROR(reply);
  return std::move(reply->body);
}

}  // namespace

template <typename Request>
void FileCalls::Forward(v1::Method method, const v1::Caller& caller, InodeId inode,
                        std::string_view bytes, const Done& done) {
  Request request;
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return done(Fail(ErrorCode::kInvalidArgument, "the request does not parse as {}",
                     request.GetTypeName()));
  }
  request.DiscardUnknownFields();  // A later release may have one that names another file.
  request.clear_path();
  request.set_inode(inode.value);
  *request.mutable_caller() = caller;
  if constexpr (requires { request.wait_ms(); }) {
    if (request.wait_ms() > 0) {
      const std::chrono::milliseconds wait(std::min(request.wait_ms(), kLongestWaitMs));
      const auto finish = [done](Result<RawReply> reply) { done(BodyOf(std::move(reply))); };
      return channels_.Get(leader_.LeaderAddress())
          ->CallAsync(method, request, {}, Deadline::After(wait + kTimeAfterWait), finish);
    }
  }
  const Deadline deadline = Deadline::After(timeout_);
  if (Status flushed = delegation_.Flush(deadline); !flushed.ok()) {
    return done(Fail(std::move(flushed)));
  }
  done(BodyOf(leader_.Call(method, request, deadline).reply));
}

void FileCalls::Call(v1::Method method, const v1::Caller& caller, InodeId inode,
                     std::string_view request, const Done& done) {
  switch (method) {
    case v1::FILES_READ_CHANGES:
      return Forward<v1::ReadChangesRequest>(method, caller, inode, request, done);
    case v1::FILES_GET_USAGE:
      return Forward<v1::GetUsageRequest>(method, caller, inode, request, done);
    case v1::FILES_GET_QUOTAS:
      return Forward<v1::GetQuotasRequest>(method, caller, inode, request, done);
    case v1::FILES_GET_QUEUE:
      return Forward<v1::GetQueueRequest>(method, caller, inode, request, done);
    case v1::FILES_LOCATE:
      return Forward<v1::LocateRequest>(method, caller, inode, request, done);
    default:
      return done(Fail(ErrorCode::kUnimplemented, "this mount does not make the call {}",
                       static_cast<int>(method)));
  }
}

}  // namespace cairn::client
