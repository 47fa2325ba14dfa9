#include "rpc/grpc_credentials.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security.h>

#include <cstdlib>
#include <string>
#include <utility>

#include "rpc/grpc_log.h"
#include "rpc/tls_credentials.h"

namespace cairn {

namespace {

// Hands gRPC the credentials of a TlsContext before each handshake, which only its C interface
// offers. Its own file watcher would also load files that TlsContext refuses.
class ReloadingCredentials final : public grpc::ServerCredentials {
 public:
  explicit ReloadingCredentials(const TlsContext& tls) : tls_(tls) {}

  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {
    CAIRN_CHECK(false);  // Peers are identified by their certificates alone.
  }

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    grpc_server_credentials* credentials = grpc_ssl_server_credentials_create_with_options(
        grpc_ssl_server_credentials_create_options_using_config_fetcher(
            GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY, Fetch, this));
    const int port = grpc_server_add_http2_port(server, address.c_str(), credentials);
    grpc_server_credentials_release(credentials);
    return port;
  }

  static grpc_ssl_certificate_config_reload_status Fetch(
      void* object, grpc_ssl_server_certificate_config** config) {
    auto& self = *static_cast<ReloadingCredentials*>(object);
    const std::shared_ptr<const TlsCredentials> current = self.tls_.credentials();
    absl::MutexLock lock(&self.mu_);
    if (current == self.handed_over_) return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    self.handed_over_ = current;
    const grpc_ssl_pem_key_cert_pair pair{current->key.pem.c_str(),
                                          current->certificate.pem.c_str()};
    *config = grpc_ssl_server_certificate_config_create(current->ca.pem.c_str(), &pair, 1);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  const TlsContext& tls_;
  absl::Mutex mu_;
  std::shared_ptr<const TlsCredentials> handed_over_ ABSL_GUARDED_BY(mu_);
};

// What gRPC 1.51 can be told by its environment only, which it reads with its first credentials.
//
// It cannot be told to speak TLS 1.3 only. It can be told the ciphers of TLS 1.2, which 1.3 does
// not use: a pre-shared key, which neither side has, leaves 1.2 without any.
//
// By itself it asks name servers. The system's resolver, which frames use, also knows names from
// mDNS, LDAP and other modules of nsswitch.conf. A resolver that the user has chosen stays.
void PrepareEnvironment() {
  static const int done = setenv("GRPC_SSL_CIPHER_SUITES", "PSK-AES256-GCM-SHA384", 1) +
                          setenv("GRPC_DNS_RESOLVER", "native", 0);
  (void)done;
  FilterGrpcLog();
}

}  // namespace

std::shared_ptr<grpc::ServerCredentials> GrpcServerCredentials(const TlsContext* tls) {
  PrepareEnvironment();
  if (tls == nullptr) return grpc::InsecureServerCredentials();
  LogGrpcRefusals(tls->files());
  return std::make_shared<ReloadingCredentials>(*tls);
}

std::shared_ptr<grpc::ChannelCredentials> GrpcChannelCredentials(const TlsCredentials* tls) {
  PrepareEnvironment();
  if (tls == nullptr) return grpc::InsecureChannelCredentials();
  grpc::SslCredentialsOptions options;
  options.pem_root_certs = tls->ca.pem;
  options.pem_private_key = tls->key.pem;
  options.pem_cert_chain = tls->certificate.pem;
  return grpc::SslCredentials(options);
}

}  // namespace cairn
