#include "rpc/rights.h"

#include "rpc/method_table.h"

namespace cairn {

bool RoleMayCall(v1::Role role, v1::Method method) {
  const MethodTraits traits = TraitsOf(method);
  if (role == v1::ROLE_METASERVER) return traits.Allows(MethodTraits::kMetaservers);
  if (role == v1::ROLE_CHUNKSERVER) return traits.Allows(MethodTraits::kChunkservers);
  if (role == v1::ROLE_CLIENT) return traits.Allows(MethodTraits::kClients);
  if (role == v1::ROLE_ADMIN) return traits.Allows(MethodTraits::kAdmins);
  return role == v1::ROLE_NONE;
}

}  // namespace cairn
