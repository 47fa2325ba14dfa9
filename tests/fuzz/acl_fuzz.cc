// ACLs as programs set them, and names of extended attributes.
#include <sys/stat.h>

#include "permissions/access.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

v1::Attributes AttributesOf(uint32_t mode) {
  v1::Attributes attributes;
  attributes.set_mode(mode);
  attributes.set_uid(1000);
  attributes.set_gid(100);
  return attributes;
}

// A mode that is set and an ACL that follows it say the same, however often.
void CheckMode(v1::Attributes attributes, uint32_t bits) {
  attributes.set_mode((attributes.mode() & ~0777u) | bits);
  FitAclToMode(attributes);
  const std::string fitted = attributes.access_acl();
  CAIRN_CHECK(fitted.empty() || ParseAcl(fitted).has_value());
  v1::Attributes again = attributes;
  SetAccessAcl(*ParseAcl(fitted), v1::Caller(), again);
  CAIRN_CHECK(again.mode() == attributes.mode() && again.access_acl() == fitted);
}

void TryAcl(std::string_view bytes, uint32_t bits) {
  const Result<Acl> acl = ParseAcl(bytes);
  if (!acl.has_value()) return;
  const std::string stored = AclBytes(*acl);
  CAIRN_CHECK(stored.size() <= bytes.size() && AclBytes(*ParseAcl(stored)) == stored);
  v1::Caller caller;
  caller.set_uid(bits);
  caller.set_gid(bits + 1);
  v1::Attributes file = AttributesOf(S_IFREG | 0640);
  SetAccessAcl(*acl, caller, file);
  (void)CheckAccess(file, caller, kMayRead | kMayWrite);
  CheckMode(file, bits);
  v1::Attributes directory = AttributesOf(S_IFDIR | 0755);
  directory.set_default_acl(stored);
  v1::Attributes made = AttributesOf(S_IFDIR | bits);
  InheritRights(directory, 022, made);
  CAIRN_CHECK((made.mode() & 0777 & ~bits) == 0);  // a default ACL only takes rights away
  CheckMode(made, made.mode() & 0777);
}

}  // namespace

CAIRN_FUZZ_TARGET(acl, std::string_view bytes) {
  const uint32_t bits = TakeByte(bytes) * 3u & 0777;
  TryAcl(bytes, bits);
  const v1::Attributes file = AttributesOf(S_IFREG | bits);
  const bool allowed = CheckXattr(file, v1::Caller(), bytes, XattrUse::kWrite).ok();
  if (allowed) CAIRN_CHECK(CheckXattr(file, v1::Caller(), bytes, XattrUse::kRead).ok());
}

}  // namespace cairn
