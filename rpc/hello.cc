#include "rpc/hello.h"

#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kMaxMessageBytes = 4096;

// Each side checks it: one of an older version does not know that somebody else is wanted.
Status CheckWanted(const v1::Hello& caller, const v1::Hello& server) {
  const uint32_t wanted = caller.wanted_server();
  if (wanted == 0 || wanted == server.server()) return OkStatus();
  return Status::Error(ErrorCode::kUnavailable,
                       "expected server {}, but server {} is listening at this address", wanted,
                       server.server());
}

}  // namespace

v1::Hello WithVersions(v1::Hello hello) {
  if (hello.max_version() != 0) return hello;
  hello.set_min_version(kProtocolVersion);
  hello.set_max_version(kProtocolVersion);
  return hello;
}

Status CheckHello(const v1::Hello& ours, const v1::Hello& theirs) {
  if (theirs.max_version() < ours.min_version() || ours.max_version() < theirs.min_version()) {
    return Status::Error(
        ErrorCode::kUnimplemented,
        "the peer supports protocol versions {} to {}, but this process supports {} to {}",
        theirs.min_version(), theirs.max_version(), ours.min_version(), ours.max_version());
  }
  if (!ours.cluster_id().empty() && !theirs.cluster_id().empty() &&
      ours.cluster_id() != theirs.cluster_id()) {
    return Status::Error(ErrorCode::kWrongCluster,
                         "the peer belongs to cluster {}, but this process belongs to cluster {}",
                         theirs.cluster_id(), ours.cluster_id());
  }
  RETURN_IF_ERROR(CheckWanted(theirs, ours));
  return CheckWanted(ours, theirs);
}

Result<v1::Hello> ParseHello(const Frame& frame) {
  v1::Hello hello;
  if (frame.header.kind != FrameKind::kHello || !hello.ParseFromString(frame.body)) {
    return Fail(ErrorCode::kCorruption, "the first frame is not a Hello");
  }
  return hello;
}

v1::StatusDetail MakeDetail(const Status& why) {
  v1::StatusDetail detail;
  detail.set_code(static_cast<uint32_t>(why.code()));
  detail.set_message(Printable(why.message(), kMaxMessageBytes));
  return detail;
}

Status ParseDetail(const Frame& frame) {
  v1::StatusDetail detail;
  bool readable = detail.ParseFromString(frame.body);
  auto code = static_cast<ErrorCode>(frame.header.code != 0 ? frame.header.code : detail.code());
  if (code == ErrorCode::kOk) code = ErrorCode::kUnavailable;
  return Status(code, readable ? detail.message() : "cannot parse the peer's error message");
}

}  // namespace cairn
