// A cluster's own certificate authority and the certificates that it signs, as PEM files: ca.crt,
// ca.key, NAME.crt and NAME.key. Keys are EC P-256 and have mode 0600. Every file is replaced
// atomically. There is no revocation.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "cli/connection/cluster_lookup.h"
#include "common/status.h"
#include "rpc/certificate.h"
#include "rpc/tls.h"

namespace cairn {

inline constexpr int kCertificateDays = 3650;
inline constexpr int kAuthorityDays = 7300;

struct KeyOwner {
  uid_t user = 0;
  gid_t group = 0;
};

struct CertificateRequest {
  CertificateIdentity identity;
  std::vector<std::string> hosts{};  // DNS names and IP addresses
  int days = kCertificateDays;
  std::optional<KeyOwner> key_owner{};  // By default the key belongs to the caller.
};

// kInvalidArgument: `host` is neither a DNS name nor an IP address.
Status CheckCertificateHost(const std::string& host);

// Thread-compatible.
class CertificateAuthority {
 public:
  // Makes the directory with mode 0700 if it is missing. kExists: it holds ca.crt or ca.key.
  static Result<CertificateAuthority> Create(const std::string& directory,
                                             const std::string& common_name, int days);
  // kNotFound: the directory has no authority. kInvalidArgument: it is damaged or has expired.
  static Result<CertificateAuthority> Load(const std::string& directory);

  // Writes a new key and its certificate to `files`, and returns when the certificate expires.
  // REQUIRES: the hosts pass CheckCertificateHost, and the name of a role CheckIdentityName.
  Result<int64_t> Issue(const CertificateRequest& request, const TlsFiles& files) const;
  // Replaces `old` with a certificate for the same key and names, and returns when it expires.
  // REQUIRES: HasSigned(old).
  Result<int64_t> Renew(const CertificateFile& old, int days) const;
  // Writes ca.crt into `directory`, which is made with mode 0755 if it is missing.
  Status CopyTo(const std::string& directory) const;

  bool HasSigned(const CertificateFile& file) const;
  bool IsAmong(const CertificateFile& trusted) const;
  int64_t not_after() const { return NotAfter(certificate_.first()); }

 private:
  CertificateAuthority() = default;

  CertificateFile certificate_;
  KeyFile key_;
};

// Makes the directory and the authority unless it is already there.
Status EnsureAuthority(const std::string& directory, const std::string& common_name);

// Makes NAME.crt and NAME.key for `holder` on this host unless both are there. Without a role,
// `holder` is the common name. kNotFound: the directory has no authority.
Result<TlsFiles> EnsureCertificate(const std::string& directory, const std::string& name,
                                   const std::string& holder, v1::Role role = v1::ROLE_NONE);

// Returns each NAME that has a NAME.crt in `directory`, sorted and without "ca".
Result<std::vector<std::string>> ListCertificates(const std::string& directory);

}  // namespace cairn
