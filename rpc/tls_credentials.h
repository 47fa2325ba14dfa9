// The contents of a process's three TLS files at one moment.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>

#include "cairn/v1/common.pb.h"
#include "rpc/certificate.h"
#include "rpc/tls.h"

namespace cairn {

// Immutable once loaded, and then thread-safe. A connection keeps those that it was made with.
struct TlsCredentials {
  // Fails as LoadCertificateFile and LoadKeyFile do. With `contents` it reads no file.
  static Result<std::shared_ptr<const TlsCredentials>> Load(const TlsFiles& from,
                                                            const TlsContents* contents = nullptr);

  // kUnauthenticated: peers that trust the same CA refuse the certificate at this time.
  Status CheckValid() const;
  // kPermission: the certificate has a role that may not act as `use`.
  Status CheckRole(v1::Role use) const;
  // kPermission: other metaservers, or gRPC clients, do not take the holder for a metaserver.
  Status CheckMetaserver() const;
  // Returns kUnauthenticated with the best known reason why a peer refused the certificate.
  // `hint` is what the peer said or did.
  Status ExplainRefusal(std::string_view hint) const;

  CertificateFile ca;
  CertificateFile certificate;
  KeyFile key;
  CertificateIdentity identity;
  v1::CertificateExpiry expiry;
  OpenSslPointer<SSL_CTX, SSL_CTX_free> client;
  OpenSslPointer<SSL_CTX, SSL_CTX_free> server;
};

}  // namespace cairn
