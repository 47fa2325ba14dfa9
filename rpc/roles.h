// The role and the name that a certificate gives its holder. Both are in a subject alternative name
// of the form URI:cairn://ROLE/NAME (docs/decisions/0014-roles-in-certificates.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cairn/v1/hello.pb.h"
#include "common/status.h"

namespace cairn {

// gRPC clients expect this DNS name in the certificate of a metaserver, whatever its address is.
inline constexpr char kMetaserverDnsName[] = "cairn";

struct CertificateIdentity {
  v1::Role role = v1::ROLE_NONE;  // A certificate without a role may call everything.
  std::string name{};             // Without a role this is the common name.
};

// Returns "metaserver", "chunkserver", "client", "admin" or "none".
std::string_view CertificateRoleName(v1::Role role);
// kInvalidArgument lists the four roles.
Result<v1::Role> ParseCertificateRole(std::string_view text);
// A name has 1 to 253 letters, digits and characters of ".-_@". Anything else is kInvalidArgument.
Status CheckIdentityName(std::string_view name);

// REQUIRES: `identity` has a role.
std::string IdentityUri(const CertificateIdentity& identity);
// Reads the identity from the names of a certificate and ignores URIs of other schemes.
// kUnauthenticated: a cairn URI is malformed, names an unknown role, or is not the only one.
Result<CertificateIdentity> ParseCertificateIdentity(const std::string& common_name,
                                                     const std::vector<std::string>& uris);

bool IsServerRole(v1::Role role);
// Tells whether a process that works as `use` may have a certificate with the role `certified`.
bool MayActAs(v1::Role certified, v1::Role use);
// Tells whether metaservers take Raft messages from the holder. kPermission says why they do not.
Status CheckMetaserverIdentity(const CertificateIdentity& identity);

}  // namespace cairn
