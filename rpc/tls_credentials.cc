#include "rpc/tls_credentials.h"

#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kReadAheadBytes = 64u << 10;

// Clients offer these by ALPN. A frame server selects neither and a gRPC server selects h2, so the
// handshake shows which kind of port was reached.
constexpr unsigned char kOfferedProtocols[] = {5, 'c', 'a', 'i', 'r', 'n', 2, 'h', '2'};

// Refuses clients that offer h2 without cairn: they speak gRPC.
int RefuseGrpcClients(SSL*, const unsigned char**, unsigned char*, const unsigned char* offered,
                      unsigned size, void*) {
  const std::string_view list(reinterpret_cast<const char*>(offered), size);
  const bool is_grpc = list.find("\002h2") != std::string_view::npos &&
                       list.find("\005cairn") == std::string_view::npos;
  return is_grpc ? SSL_TLSEXT_ERR_ALERT_FATAL : SSL_TLSEXT_ERR_NOACK;
}

void Configure(SSL_CTX* context) {
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  // AES-128 first: the bulk of what TLS costs here is the cipher.
  SSL_CTX_set_ciphersuites(context,
                           "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                           "TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  // One recv for many records instead of two for each.
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, kReadAheadBytes);
  SSL_CTX_set_alpn_protos(context, kOfferedProtocols, sizeof kOfferedProtocols);
  SSL_CTX_set_alpn_select_cb(context, RefuseGrpcClients, nullptr);
}

bool UseCredentials(SSL_CTX* context, const TlsCredentials& credentials) {
  for (const X509Pointer& trusted : credentials.ca.certificates) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), trusted.get()) != 1) return false;
  }
  const std::vector<X509Pointer>& chain = credentials.certificate.certificates;
  if (SSL_CTX_use_certificate(context, chain.front().get()) != 1) return false;
  for (size_t i = 1; i < chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, chain[i].get()) != 1) return false;
  }
  return SSL_CTX_use_PrivateKey(context, credentials.key.key.get()) == 1;
}

Result<OpenSslPointer<SSL_CTX, SSL_CTX_free>> MakeContext(const SSL_METHOD* method,
                                                          const TlsCredentials& credentials) {
  OpenSslPointer<SSL_CTX, SSL_CTX_free> context(SSL_CTX_new(method));
  if (!context)
    return Fail(ErrorCode::kInternal, "cannot create a TLS context: {}", TakeOpenSslReason());
  Configure(context.get());
  if (UseCredentials(context.get(), credentials)) return context;
  return Fail(ErrorCode::kInvalidArgument, "cannot load certificate {}: {}",
              credentials.certificate.path, TakeOpenSslReason());
}

}  // namespace

Result<std::shared_ptr<const TlsCredentials>> TlsCredentials::Load(const TlsFiles& from,
                                                                   const TlsContents* contents) {
  const auto given = [contents](std::string TlsContents::* file) {
    return contents == nullptr ? nullptr : &(contents->*file);
  };
  auto loaded = std::make_shared<TlsCredentials>();
  ASSIGN_OR_RETURN(loaded->ca,
                   LoadCertificateFile("CA certificate", from.ca, given(&TlsContents::ca)));
  ASSIGN_OR_RETURN(loaded->certificate, LoadCertificateFile("certificate", from.certificate,
                                                            given(&TlsContents::certificate)));
  ASSIGN_OR_RETURN(loaded->key,
                   LoadKeyFile(from.key, loaded->certificate, given(&TlsContents::key)));
  const Result<CertificateIdentity> holder = IdentityOfCertificate(loaded->certificate.first());
  if (!holder) {
    return Fail(ErrorCode::kInvalidArgument, "{}: {}", from.certificate, holder.error().message());
  }
  loaded->identity = *holder;
  const ChainVerdict verdict = VerifyChain(loaded->certificate, loaded->ca);
  loaded->expiry.set_file(Printable(verdict.ca_expires_first ? from.ca : from.certificate));
  loaded->expiry.set_not_after(verdict.not_after);
  ASSIGN_OR_RETURN(loaded->client, MakeContext(TLS_client_method(), *loaded));
  ASSIGN_OR_RETURN(loaded->server, MakeContext(TLS_server_method(), *loaded));
  return std::shared_ptr<const TlsCredentials>(std::move(loaded));
}

Status TlsCredentials::CheckValid() const {
  const std::string problem = VerifyChain(certificate, ca).problem;
  if (problem.empty()) return OkStatus();
  return Status::Error(ErrorCode::kUnauthenticated, "the certificate {} {}", certificate.path,
                       problem);
}

Status TlsCredentials::CheckRole(v1::Role use) const {
  if (MayActAs(identity.role, use)) return OkStatus();
  return Status::Error(
      ErrorCode::kPermission,
      "the certificate {0} has the role {1}; a {2} needs one from 'cairn tls issue {2} NAME'",
      certificate.path, CertificateRoleName(identity.role), CertificateRoleName(use));
}

Status TlsCredentials::CheckMetaserver() const {
  if (const Status accepted = CheckMetaserverIdentity(identity); !accepted.ok()) {
    return Status::Error(accepted.code(), "other metaservers refuse {}: {}", certificate.path,
                         accepted.message());
  }
  if (HasMetaserverDnsName(certificate.first())) return OkStatus();
  return Status::Error(ErrorCode::kPermission,
                       "gRPC clients refuse {}: it lacks the alternative name DNS:{}",
                       certificate.path, kMetaserverDnsName);
}

Status TlsCredentials::ExplainRefusal(std::string_view hint) const {
  if (const Status valid = CheckValid(); !valid.ok()) {
    return Status::Error(
        valid.code(),
        "refused by the peer: {}; replace it ('cairn tls renew' or 'cairn tls issue')",
        valid.message());
  }
  return Status::Error(ErrorCode::kUnauthenticated,
                       "the peer refuses the certificate {} ({}); check that both hosts have the "
                       "same CA and the right time",
                       certificate.path, hint);
}

}  // namespace cairn
