// A connected non-blocking socket, plain or with TLS over it.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>

#include "common/clock.h"
#include "common/status.h"
#include "rpc/roles.h"
#include "rpc/tls.h"

namespace cairn {

enum class IoState {
  kOk,         // `bytes` > 0 went through
  kWantRead,   // nothing went through; try again when the descriptor can be read
  kWantWrite,  // the same, when it can be written
  kClosed,     // reading: the peer has sent its last byte
  kFailed,     // Stream::error() says why
};

struct IoResult {
  IoState state = IoState::kOk;
  size_t bytes = 0;
  bool drained = false;  // reading: nothing more was there at that moment
};

// What the TLS handshake has shown about the other side.
struct TlsPeer {
  CertificateIdentity identity;
  bool has_metaserver_dns_name = false;
  bool speaks_grpc = false;
};

// Owns the descriptor and closes it on destruction. One thread may read while another writes; two
// must not do the same. Never blocks.
class Stream {
 public:
  enum class Side { kClient, kServer };

  static std::unique_ptr<Stream> Plain(int descriptor);
  // The handshake happens inside the first calls.
  static Result<std::unique_ptr<Stream>> Tls(int descriptor, const TlsContext& context, Side side);
  virtual ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  int descriptor() const { return descriptor_; }
  // Wakes whoever waits on the descriptor: both directions end. From any thread.
  void Shutdown();
  // The connection fails once the peer's host has not acknowledged what was sent for so long. Over
  // TCP; 10 s unless said.
  void GiveUpAfter(Duration silence);

  // Bytes that were written and that the peer's host has not acknowledged, with TLS overhead.
  size_t UnacknowledgedBytes() const;
  // TCP's smoothed round-trip time; zero on a UNIX socket.
  Duration RoundTrip() const;

  // Ends the handshake when there is one; kOk when it is over.
  virtual IoResult Handshake() = 0;
  // Fills `first`, then `rest` (may be empty).
  virtual IoResult Read(std::span<std::byte> first, std::span<std::byte> rest) = 0;
  // Writes a prefix of `pieces`. After kWantWrite the next call must begin with the same bytes.
  virtual IoResult Write(std::span<const iovec> pieces) = 0;
  // Empty without TLS. REQUIRES: the handshake is over.
  virtual TlsPeer tls_peer() const { return {}; }
  // The file of this side's certificate; empty without TLS.
  virtual std::string certificate_file() const { return {}; }
  // Why the last Read, Write or Handshake failed. kUnauthenticated: certificates.
  virtual Status error() const = 0;

 protected:
  explicit Stream(int descriptor) : descriptor_(descriptor) {}

 private:
  const int descriptor_;
};

// Options every connection's socket gets: non-blocking, no delay, keep-alive; large buffers on UNIX
// sockets, whose size does not adapt.
void PrepareSocket(int descriptor, bool is_unix);

}  // namespace cairn
