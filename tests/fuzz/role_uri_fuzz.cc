// The URI in a certificate that names the role of its holder.
#include "rpc/roles.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(role_uri, std::string_view bytes) {
  const Result<CertificateIdentity> identity = ParseCertificateIdentity("x", {std::string(bytes)});
  if (!identity.has_value()) return;
  if (identity->role == v1::ROLE_NONE) {
    CAIRN_CHECK(!bytes.starts_with("cairn:"));
  } else {
    CAIRN_CHECK(IdentityUri(*identity) == bytes);
  }
}

}  // namespace cairn
