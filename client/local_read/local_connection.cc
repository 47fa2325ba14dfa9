#include "client/local_read/local_connection.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/retry.h"
#include "rpc/dial.h"

namespace cairn::client {
namespace {

// Ask() reserves these codes for the state of the connection. In a server's reply they mean only
// that one chunk is temporarily unavailable.
bool IsConnectionError(ErrorCode code) {
  return IsPeerUnreachable(code) || code == ErrorCode::kCorruption;
}

}  // namespace

Result<LocalConnectionPtr> LocalConnection::Connect(const std::string& socket_path,
                                                    ServerId server) {
  const std::string path = LocalSocketPath(socket_path);
  sockaddr_un name{};
  if (path.size() >= sizeof(name.sun_path)) {
    return Fail(ErrorCode::kUnavailable, "socket path {} is too long", path);
  }
  name.sun_family = AF_UNIX;
  std::memcpy(name.sun_path, path.c_str(), path.size() + 1);
  Descriptor made(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!made.is_open() ||
      connect(made.get(), reinterpret_cast<const sockaddr*>(&name), sizeof(name)) != 0) {
    return Fail(ErrorCode::kUnavailable, "{}", Status::FromErrno(errno, path).message());
  }
  return LocalConnectionPtr(new LocalConnection(std::move(made), server));
}

Result<LocalConnection::Opened> LocalConnection::Ask(const v1::ChunkAddress& chunk) {
  v1::OpenChunkRequest request;
  request.set_wanted_server(server_.value);
  request.set_knows_layers(true);
  *request.mutable_chunk() = chunk;
  // The server would end the connection. Only the token of a file with many bases is so long.
  if (request.ByteSizeLong() > kMaxLocalRequestBytes) {
    return Fail(ErrorCode::kNotSupported, "the local read request is too long");
  }
  if (!request_mu_.TryLock())
    return Fail(ErrorCode::kCancelled, "the connection is in use by another thread");
  const auto ask = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(request_mu_) -> Result<Opened> {
    ASSIGN_OR_RETURN(Packet packet, Exchange(request));
    return ParseReply(std::move(packet));
  };
  Result<Opened> opened = ask();
  request_mu_.Unlock();
  return opened;
}

Result<Packet> LocalConnection::Exchange(const v1::OpenChunkRequest& request) {
  const Status sent = SendPacket(socket_.get(), request.SerializeAsString(), {});
  if (!sent.ok()) return Fail(ErrorCode::kUnavailable, "{}", sent.message());
  if (PollUntil(socket_.get(), POLLIN, Deadline::After(kPatience)) == 0) {
    return Fail(ErrorCode::kDeadlineExceeded, "the local read request timed out");
  }
  Result<Packet> packet = ReceivePacket(socket_.get(), kMaxLocalAnswerBytes);
  if (packet.has_value()) return packet;
  return Fail(ErrorCode::kUnavailable, "{}", packet.error().message());
}

Result<LocalConnection::Opened> LocalConnection::ParseReply(Packet packet) {
  Opened opened;
  if (!opened.answer.ParseFromString(packet.bytes)) {
    return Fail(ErrorCode::kCorruption, "malformed local read reply");
  }
  if (opened.answer.code() != 0) {
    const auto code = static_cast<ErrorCode>(opened.answer.code());
    return Fail(IsConnectionError(code) ? ErrorCode::kBusy : code, "{}", opened.answer.message());
  }
  const size_t expected = mapped_ == nullptr ? 2 : 1;
  if (packet.descriptors.size() != expected) {
    return Fail(ErrorCode::kCorruption, "the local read reply has {} file descriptors, expected {}",
                packet.descriptors.size(), expected);
  }
  if (mapped_ == nullptr) {
    ASSIGN_OR_RETURN(mapped_, LocalPageView::Map(packet.descriptors[1]));
    page_ = mapped_.get();
  }
  opened.file = std::move(packet.descriptors[0]);
  return opened;
}

bool LocalConnection::IsOpen() const {
  // A read cannot detect the close, because another thread's reply may precede the end of the
  // stream.
  pollfd state{socket_.get(), POLLRDHUP, 0};
  return poll(&state, 1, 0) == 0;
}

}  // namespace cairn::client
