#include "rpc/grpc_probe.h"

#include <poll.h>

#include <array>

#include "rpc/dial.h"
#include "rpc/refusal_log.h"
#include "rpc/tls_credentials.h"

namespace cairn {
namespace {

// A gRPC server that accepts the certificate sends its HTTP/2 settings at once. One that does not
// closes the connection without an alert.
Result<bool> HangsUpAfterHandshake(const Address& address, const TlsContext& tls,
                                   Deadline deadline) {
  ASSIGN_OR_RETURN(const std::unique_ptr<Stream> stream, Dial(address, &tls, nullptr, deadline));
  const TlsPeer peer = stream->tls_peer();
  if (!peer.speaks_grpc) {
    return Fail(ErrorCode::kWrongPort, "{} is not the gRPC port of a metaserver: {}",
                address.ToString(), kPortsExplained);
  }
  if (!peer.has_metaserver_dns_name) {
    return Fail(ErrorCode::kUnauthenticated,
                "the certificate of {} lacks the alternative name DNS:{}; replace it with one from "
                "'cairn tls issue metaserver NAME'",
                address.ToString(), kMetaserverDnsName);
  }
  std::array<std::byte, 64> settings{};
  do {
    const IoState state = stream->Read(settings, {}).state;
    if (state != IoState::kWantRead) return state == IoState::kClosed || state == IoState::kFailed;
  } while (!deadline.Passed() && PollUntil(stream->descriptor(), POLLIN, deadline) != 0);
  return false;
}

}  // namespace

Status ProbeForRefusal(const Address& address, const TlsContext& tls, Deadline deadline) {
  // A server that is just stopping hangs up too, but does not shake hands a second time.
  for (int attempt = 0; attempt < 2; ++attempt) {
    const Result<bool> hangs_up = HangsUpAfterHandshake(address, tls, deadline);
    if (!hangs_up && IsHandshakeRefusal(hangs_up.error().code())) return hangs_up.error();
    if (!hangs_up.value_or(false)) return OkStatus();
    if (!tls.credentials()->CheckValid().ok()) break;  // That explains the first time already.
  }
  const Status why = tls.credentials()->ExplainRefusal("see its log for the reason");
  return Status::Error(why.code(), "{}: {}", address.ToString(), why.message());
}

}  // namespace cairn
