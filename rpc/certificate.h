// Reads X.509 certificates and keys with OpenSSL, and says in plain words what is wrong with one.
#pragma once

#include <openssl/x509.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "rpc/roles.h"

namespace cairn {

template <auto Free>
struct OpenSslDeleter {
  template <typename T>
  void operator()(T* object) const {
    Free(object);
  }
};
template <typename T, auto Free>
using OpenSslPointer = std::unique_ptr<T, OpenSslDeleter<Free>>;
using X509Pointer = OpenSslPointer<X509, X509_free>;
using PrivateKeyPointer = OpenSslPointer<EVP_PKEY, EVP_PKEY_free>;

// Returns the last error of this thread and clears the queue of errors.
std::string TakeOpenSslReason();

struct CertificateFile {
  X509* first() const { return certificates.front().get(); }

  std::string path;
  std::string pem;
  std::vector<X509Pointer> certificates;  // There is at least one.
};

struct KeyFile {
  std::string pem;
  PrivateKeyPointer key;
};

// Errors name the file, as `what` and its path. kNotFound: it is missing. kAccessDenied: it is not
// readable. kInvalidArgument: it is not PEM, or ends in the middle of a certificate.
// With `pem`, these two take that for the file's contents.
Result<CertificateFile> LoadCertificateFile(std::string_view what, const std::string& path,
                                            const std::string* pem = nullptr);
// A key that is encrypted, or does not belong to `certificate`, is kInvalidArgument too.
Result<KeyFile> LoadKeyFile(const std::string& path, const CertificateFile& certificate,
                            const std::string* pem = nullptr);

Result<CertificateIdentity> IdentityOfCertificate(const X509* certificate);
bool HasMetaserverDnsName(X509* certificate);

// Returns the end of the validity in seconds since 1970.
int64_t NotAfter(const X509* certificate);
// Returns "2036-12-22 09:30 UTC".
std::string CertificateTimeText(int64_t seconds);
// From this long before its end a certificate is reported as expiring.
inline constexpr int64_t kExpiryWarningSeconds = int64_t{28} * 24 * 3600;

struct ChainVerdict {
  std::string problem;            // It is empty, or continues "the certificate ...".
  int64_t not_after = 0;          // This is the earliest end in the chain.
  bool ca_expires_first = false;  // That end belongs to a certificate of the CA file.
};
// Verifies `own` now, as a peer that trusts `ca` would.
ChainVerdict VerifyChain(const CertificateFile& own, const CertificateFile& ca);

// Says whose certificate failed `verification` against `ca_file`, and why.
std::string DescribePeerFailure(X509_STORE_CTX* verification, const std::string& ca_file);

}  // namespace cairn
