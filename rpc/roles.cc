#include "rpc/roles.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr std::string_view kIdentityPrefix = "cairn://";
constexpr size_t kLongestIdentityName = 253;

Result<CertificateIdentity> ParseIdentityUri(std::string_view uri) {
  const size_t slash = uri.find('/', kIdentityPrefix.size());
  if (!uri.starts_with(kIdentityPrefix) || slash == std::string_view::npos) {
    return Fail(ErrorCode::kInvalidArgument, "expected cairn://ROLE/NAME");
  }
  ASSIGN_OR_RETURN(const v1::Role role,
                   ParseCertificateRole(uri.substr(0, slash).substr(kIdentityPrefix.size())));
  const std::string_view name = uri.substr(slash + 1);
  RETURN_IF_ERROR(CheckIdentityName(name));
  return CertificateIdentity{role, std::string(name)};
}

}  // namespace

std::string_view CertificateRoleName(v1::Role role) {
  switch (role) {
    case v1::ROLE_METASERVER:
      return "metaserver";
    case v1::ROLE_CHUNKSERVER:
      return "chunkserver";
    case v1::ROLE_CLIENT:
      return "client";
    case v1::ROLE_ADMIN:
      return "admin";
    default:
      return "none";
  }
}

Result<v1::Role> ParseCertificateRole(std::string_view text) {
  for (const v1::Role role :
       {v1::ROLE_METASERVER, v1::ROLE_CHUNKSERVER, v1::ROLE_CLIENT, v1::ROLE_ADMIN}) {
    if (text == CertificateRoleName(role)) return role;
  }
  return Fail(ErrorCode::kInvalidArgument,
              "invalid role \"{}\"; the roles are metaserver, chunkserver, client and admin",
              Printable(text, kLongestIdentityName));
}

Status CheckIdentityName(std::string_view name) {
  const auto allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_' || c == '@';
  };
  if (!name.empty() && name.size() <= kLongestIdentityName &&
      std::all_of(name.begin(), name.end(), allowed)) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kInvalidArgument,
                       "\"{}\" is not a valid name; use 1 to {} letters, digits and . - _ @",
                       Printable(name, kLongestIdentityName), kLongestIdentityName);
}

std::string IdentityUri(const CertificateIdentity& identity) {
  return fmt::format("{}{}/{}", kIdentityPrefix, CertificateRoleName(identity.role), identity.name);
}

Result<CertificateIdentity> ParseCertificateIdentity(const std::string& common_name,
                                                     const std::vector<std::string>& uris) {
  CertificateIdentity identity{v1::ROLE_NONE, common_name};
  for (const std::string& uri : uris) {
    // A mistyped role must not count as no role, because that would grant every right.
    if (!absl::StartsWithIgnoreCase(uri, "cairn:")) continue;
    if (identity.role != v1::ROLE_NONE) {
      return Fail(ErrorCode::kUnauthenticated, "the certificate specifies more than one role");
    }
    Result<CertificateIdentity> parsed = ParseIdentityUri(uri);
    if (!parsed) {
      return Fail(ErrorCode::kUnauthenticated, "the certificate has the URI {}: {}",
                  Printable(uri, kLongestIdentityName), parsed.error().message());
    }
    identity = *std::move(parsed);
  }
  return identity;
}

bool IsServerRole(v1::Role role) {
  return role == v1::ROLE_METASERVER || role == v1::ROLE_CHUNKSERVER;
}

bool MayActAs(v1::Role certified, v1::Role use) {
  return certified == v1::ROLE_NONE || use == v1::ROLE_NONE || certified == use ||
         (certified == v1::ROLE_ADMIN && use == v1::ROLE_CLIENT);
}

Status CheckMetaserverIdentity(const CertificateIdentity& identity) {
  if (identity.role == v1::ROLE_METASERVER) return OkStatus();
  if (identity.role == v1::ROLE_NONE && identity.name.starts_with("metaserver")) return OkStatus();
  return Status::Error(ErrorCode::kPermission,
                       "the certificate is for \"{}\" and not for a metaserver; replace it with "
                       "one from 'cairn tls issue metaserver NAME'",
                       Printable(identity.name));
}

}  // namespace cairn
