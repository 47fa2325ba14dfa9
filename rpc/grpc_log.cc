#include "rpc/grpc_log.h"

#include <grpc/support/log.h>
#include <openssl/ssl.h>

#include <cstdio>
#include <string_view>

#include "rpc/certificate.h"
#include "rpc/refusal_log.h"

namespace cairn {
namespace {

class GrpcServerFiles {
 public:
  // It is never destroyed, because threads of gRPC may log while the process exits.
  static GrpcServerFiles& OfProcess() {
    static auto* const instance = new GrpcServerFiles();
    return *instance;
  }
  void Set(const TlsFiles& files) {
    absl::MutexLock lock(&mu_);
    files_ = files;
  }
  TlsFiles Get() const {
    absl::MutexLock lock(&mu_);
    return files_;
  }

 private:
  mutable absl::Mutex mu_;
  TlsFiles files_ ABSL_GUARDED_BY(mu_);
};

void LogGrpcRefusal(const std::string& cause) {
  LogRefusal("gRPC connection refused cause=" + cause);
}

void LogFailedHandshake(std::string_view message) {
  const TlsFiles files = GrpcServerFiles::OfProcess().Get();
  const std::string_view reason = message.substr(message.rfind(':') + 1);
  // ObserveVerification has logged a failed verification with its details.
  if (files.empty() || reason.starts_with("certificate verify failed")) return;
  if (reason.find("alert") != std::string_view::npos) {
    LogGrpcRefusal(
        fmt::format("the peer refuses the certificate {}: {}", files.certificate, reason));
  } else {
    LogGrpcRefusal(
        fmt::format("the peer must use TLS 1.3 and a certificate signed by the CA in {}: {}",
                    files.ca, reason));
  }
}

void TakeGrpcLine(gpr_log_func_args* line) {
  const std::string_view message = line->message;
  if (message.starts_with("Handshake failed with fatal error")) return LogFailedHandshake(message);
  // A server prints this for each client that asks for a name its certificate lacks.
  if (message.starts_with("No match found for server name")) return;
  (void)std::fprintf(stderr, "gRPC %s %s:%d %s\n", gpr_log_severity_string(line->severity),
                     line->file, line->line, line->message);
}

// Leaves the verdict of OpenSSL as it is.
int ObserveVerification(int verified, X509_STORE_CTX* verification) {
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(verification, SSL_get_ex_data_X509_STORE_CTX_idx()));
  if (verified == 0 && ssl != nullptr && SSL_is_server(ssl) == 1) {
    LogGrpcRefusal(DescribePeerFailure(verification, GrpcServerFiles::OfProcess().Get().ca));
  }
  return verified;
}

// gRPC does not expose its SSL objects, but OpenSSL calls this for every verification that is set
// up in the process. Frame connections replace the callback with their own afterwards.
void OnNewVerification(void* verification, void*, CRYPTO_EX_DATA*, int, long, void*) {
  X509_STORE_CTX_set_verify_cb(static_cast<X509_STORE_CTX*>(verification), ObserveVerification);
}

}  // namespace

void FilterGrpcLog() {
  gpr_set_log_function(TakeGrpcLine);
}

void LogGrpcRefusals(const TlsFiles& files) {
  GrpcServerFiles::OfProcess().Set(files);
  [[maybe_unused]] static const int registered =
      X509_STORE_CTX_get_ex_new_index(0, nullptr, OnNewVerification, nullptr, nullptr);
}

}  // namespace cairn
