#include "rpc/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "rpc/address.h"
#include "rpc/socket_bio.h"
#include "rpc/tls_credentials.h"

namespace cairn {
namespace {

constexpr size_t kRecordBytes = 16384;

// Tells whether the peer has sent an alert against our certificate.
bool IsCertificateAlert(int reason) {
  switch (reason) {
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      return true;
    default:
      return false;
  }
}

// SSL objects are not thread-safe: the mutex is held for one record at a time, never while waiting.
class TlsStream final : public Stream {
 public:
  TlsStream(int descriptor, SSL* ssl, std::shared_ptr<const TlsCredentials> credentials)
      : Stream(descriptor), credentials_(std::move(credentials)), ssl_(ssl) {
    SSL_set_app_data(ssl, this);
    SSL_set_verify(ssl, SSL_get_verify_mode(ssl), OnVerify);
    if (SSL_is_server(ssl) == 1) SSL_set_cert_cb(ssl, OnClientHello, this);
  }
  ~TlsStream() override { SSL_free(ssl_); }

  IoResult Handshake() override {
    absl::MutexLock lock(&mu_);
    ERR_clear_error();
    int outcome = SSL_do_handshake(ssl_);
    return outcome == 1 ? IoResult{} : Explain(outcome);
  }

  IoResult Read(std::span<std::byte> first, std::span<std::byte> rest) override {
    IoResult total;
    while (true) {
      std::span<std::byte> target = total.bytes < first.size()
                                        ? first.subspan(total.bytes)
                                        : rest.subspan(total.bytes - first.size());
      if (target.empty()) return total;
      IoResult one = ReadRecord(target);
      if (one.state != IoState::kOk) return total.bytes == 0 ? one : Partial(total, one);
      total.bytes += one.bytes;
    }
  }

  IoResult Write(std::span<const iovec> pieces) override {
    IoResult total;
    size_t offset = 0;  // into pieces.front()
    size_t size = 0;
    for (const iovec& piece : pieces) size += piece.iov_len;
    while (!pieces.empty()) {
      IoResult one = WriteRecord(pieces, offset, size - total.bytes > kRecordBytes);
      if (one.state != IoState::kOk) return total.bytes == 0 ? one : total;
      total.bytes += one.bytes;
      for (offset += one.bytes; !pieces.empty() && offset >= pieces.front().iov_len;) {
        offset -= pieces.front().iov_len;
        pieces = pieces.subspan(1);
      }
    }
    return total;
  }

  TlsPeer tls_peer() const override {
    absl::MutexLock lock(&mu_);
    const unsigned char* protocol = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(ssl_, &protocol, &size);
    TlsPeer peer = peer_;
    peer.speaks_grpc = std::string_view(reinterpret_cast<const char*>(protocol), size) == "h2";
    return peer;
  }

  std::string certificate_file() const override { return credentials_->certificate.path; }

  Status error() const override {
    absl::MutexLock lock(&mu_);
    return error_;
  }

 private:
  // Skips the key exchange for a client that has given up. Otherwise an overloaded server would
  // spend its time on abandoned handshakes, while their retries time out in the queue behind them.
  static int OnClientHello(SSL*, void* stream) {
    pollfd peer{static_cast<TlsStream*>(stream)->descriptor(), POLLRDHUP, 0};
    return ::poll(&peer, 1, 0) == 1 ? 0 : 1;
  }

  // OpenSSL calls this during the handshake, for each certificate of the peer's chain.
  static int OnVerify(int verified, X509_STORE_CTX* verification) {
    const auto* ssl = static_cast<const SSL*>(
        X509_STORE_CTX_get_ex_data(verification, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto* stream = static_cast<TlsStream*>(SSL_get_app_data(ssl));
    stream->mu_.AssertHeld();
    if (verified != 1) return stream->RefusePeer(verification);
    return X509_STORE_CTX_get_error_depth(verification) > 0 ? 1 : stream->Identify(verification);
  }

  int RefusePeer(X509_STORE_CTX* verification) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    peer_problem_ = DescribePeerFailure(verification, credentials_->ca.path);
    return 0;
  }

  int Identify(X509_STORE_CTX* verification) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    X509* certificate = X509_STORE_CTX_get0_cert(verification);
    const Result<CertificateIdentity> identity = IdentityOfCertificate(certificate);
    if (!identity) {
      X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_REJECTED);
      peer_problem_ = "the peer is refused: " + identity.error().message();
      return 0;
    }
    // Another authority than ours may have given a client the key usage of a server.
    const bool may_serve = identity->role == v1::ROLE_NONE || IsServerRole(identity->role);
    if (SSL_is_server(ssl_) == 0 && !may_serve) {
      X509_STORE_CTX_set_error(verification, X509_V_ERR_INVALID_PURPOSE);
      return RefusePeer(verification);
    }
    peer_.identity = *identity;
    peer_.has_metaserver_dns_name = HasMetaserverDnsName(certificate);
    return 1;
  }

  // The end that follows some bytes is told by the next Read.
  static IoResult Partial(IoResult total, const IoResult& last) {
    total.drained = last.state == IoState::kWantRead;
    return total;
  }

  IoResult ReadRecord(std::span<std::byte> target) {
    absl::MutexLock lock(&mu_);
    ERR_clear_error();
    // Asked before something fails: OpenSSL forgets it then.
    shook_hands_ = shook_hands_ || SSL_is_init_finished(ssl_);
    size_t got = 0;
    int outcome = SSL_read_ex(ssl_, target.data(), target.size(), &got);
    return outcome == 1 ? IoResult{IoState::kOk, got, false} : Explain(outcome);
  }

  // Small pieces travel in one record. Gathering always starts at the first unsent byte, so a retry
  // offers the same bytes, as OpenSSL demands.
  IoResult WriteRecord(std::span<const iovec> pieces, size_t offset, bool more_follows) {
    const auto* data = static_cast<const std::byte*>(pieces.front().iov_base) + offset;
    size_t size = pieces.front().iov_len - offset;
    std::array<std::byte, kRecordBytes> gathered;
    if (size < kRecordBytes && pieces.size() > 1) {
      std::memcpy(gathered.data(), data, size);
      for (const iovec& piece : pieces.subspan(1)) {
        size_t take = std::min(piece.iov_len, kRecordBytes - size);
        std::memcpy(gathered.data() + size, piece.iov_base, take);
        size += take;
        if (size == kRecordBytes) break;
      }
      data = gathered.data();
    }
    absl::MutexLock lock(&mu_);
    ERR_clear_error();
    size_t sent = 0;
    SetMoreFollows(SSL_get_wbio(ssl_), more_follows && shook_hands_);
    int outcome = SSL_write_ex(ssl_, data, std::min(size, kRecordBytes), &sent);
    SetMoreFollows(SSL_get_wbio(ssl_), false);
    return outcome == 1 ? IoResult{IoState::kOk, sent, false} : Explain(outcome);
  }

  IoResult Explain(int outcome) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    int saved_errno = errno;
    switch (SSL_get_error(ssl_, outcome)) {
      case SSL_ERROR_WANT_READ:
        return {IoState::kWantRead, 0, true};
      case SSL_ERROR_WANT_WRITE:
        return {IoState::kWantWrite, 0, false};
      case SSL_ERROR_ZERO_RETURN:
        return {IoState::kClosed, 0, true};
      case SSL_ERROR_SYSCALL:
        // Once the connection has ended, OpenSSL fails without a system call.
        error_ = SocketError(saved_errno == 0 ? ECONNRESET : saved_errno);
        return {IoState::kFailed, 0, false};
      default:
        return ExplainProtocol();
    }
  }

  static Status ClosedDuringHandshake() {
    return Status(ErrorCode::kUnavailable, "the peer closed the connection during the handshake");
  }

  Status SocketError(int error) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const bool closed = error == ECONNRESET || error == EPIPE;
    if (closed && !shook_hands_ && SSL_is_init_finished(ssl_) == 0) return ClosedDuringHandshake();
    return Status::FromErrno(error, "TLS socket");
  }

  IoResult ExplainProtocol() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    unsigned long error = ERR_peek_error();
    // Peers end by closing the socket; frames carry their length, so nothing can be cut off unseen.
    if (ERR_GET_REASON(error) == SSL_R_UNEXPECTED_EOF_WHILE_READING && shook_hands_) {
      return {IoState::kClosed, 0, true};
    }
    error_ = ProtocolError(error);
    return {IoState::kFailed, 0, false};
  }

  Status ProtocolError(unsigned long error) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (!peer_problem_.empty()) return Status(ErrorCode::kUnauthenticated, peer_problem_);
    const int reason = ERR_GET_REASON(error);
    const char* text = ERR_reason_error_string(error);
    if (text == nullptr) text = "unknown failure";
    if (IsCertificateAlert(reason)) return credentials_->ExplainRefusal(text);
    if (reason == SSL_R_UNEXPECTED_EOF_WHILE_READING || reason == SSL_R_CERT_CB_ERROR) {
      return ClosedDuringHandshake();
    }
    if (reason == SSL_R_NO_APPLICATION_PROTOCOL) {
      return Status::Error(ErrorCode::kWrongPort, "the peer speaks gRPC: {}", kPortsExplained);
    }
    const bool speaks_no_tls =
        reason == SSL_R_WRONG_VERSION_NUMBER && SSL_is_server(ssl_) == 1 && !shook_hands_;
    if (speaks_no_tls || reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
      return Status::Error(ErrorCode::kUnauthenticated,
                           "the peer has no certificate; it needs one signed by the CA in {}",
                           credentials_->ca.path);
    }
    return Status::Error(ErrorCode::kUnavailable, "TLS: {}", text);
  }

  const std::shared_ptr<const TlsCredentials> credentials_;
  mutable absl::Mutex mu_;
  SSL* const ssl_ ABSL_PT_GUARDED_BY(mu_);
  Status error_ ABSL_GUARDED_BY(mu_);
  TlsPeer peer_ ABSL_GUARDED_BY(mu_);
  std::string peer_problem_ ABSL_GUARDED_BY(mu_);  // why its certificate was refused
  bool shook_hands_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace

Result<std::unique_ptr<Stream>> MakeTlsStream(int descriptor, const TlsContext& context,
                                              Stream::Side side) {
  bool is_client = side == Stream::Side::kClient;
  std::shared_ptr<const TlsCredentials> credentials = context.credentials();
  SSL* ssl = SSL_new(is_client ? credentials->client.get() : credentials->server.get());
  BIO* bio = NewSocketBio(descriptor);
  if (ssl == nullptr || bio == nullptr) {
    SSL_free(ssl);
    BIO_free(bio);
    close(descriptor);
    return Fail(ErrorCode::kInternal, "cannot allocate memory for TLS");
  }
  SSL_set_bio(ssl, bio, bio);  // ssl owns it now
  is_client ? SSL_set_connect_state(ssl) : SSL_set_accept_state(ssl);
  return std::make_unique<TlsStream>(descriptor, ssl, std::move(credentials));
}

}  // namespace cairn
