#include "permissions/xattr_rules.h"

#include <sys/stat.h>

#include "permissions/access.h"
#include "permissions/acl.h"

namespace cairn {

namespace {

constexpr std::string_view kUser = "user.";
constexpr std::string_view kTrusted = "trusted.";
constexpr std::string_view kSecurity = "security.";
constexpr std::string_view kSystem = "system.";

Status CheckNamespace(std::string_view name) {
  for (std::string_view prefix : {kUser, kTrusted, kSecurity}) {
    if (name == prefix) {
      return Status::Error(ErrorCode::kInvalidArgument, "invalid extended attribute name '{}'",
                           name);
    }
    if (name.starts_with(prefix) && name.find('\0') == name.npos) return OkStatus();
  }
  return Status(ErrorCode::kNotSupported, "unsupported extended attribute namespace");
}

Status Refusal(const v1::Attributes& attributes, std::string_view name) {
  return Status::Error(ErrorCode::kPermission, "{} of inode {}", name, attributes.inode());
}

// Of other types the mode bits say who may use a device or a pipe, not who may store something.
Status CheckUser(const v1::Attributes& attributes, const v1::Caller& caller, std::string_view name,
                 bool write) {
  if (!S_ISREG(attributes.mode()) && !S_ISDIR(attributes.mode())) {
    return write ? Refusal(attributes, name)
                 : Status(ErrorCode::kNoData, "this file type does not support the attribute");
  }
  const bool sticky = S_ISDIR(attributes.mode()) && (attributes.mode() & S_ISVTX) != 0;
  return write && sticky && !IsOwner(attributes, caller) ? Refusal(attributes, name) : OkStatus();
}

Status CheckTrusted(const v1::Attributes& attributes, const v1::Caller& caller,
                    std::string_view name, bool write) {
  if (IsRoot(caller)) return OkStatus();
  return write ? Refusal(attributes, name)
               : Status(ErrorCode::kNoData, "only root can read the attribute");
}

Status CheckAcl(const v1::Attributes& attributes, const v1::Caller& caller, std::string_view name,
                bool write) {
  if (S_ISLNK(attributes.mode())) {
    return Status(ErrorCode::kNotSupported, "a symbolic link cannot have an ACL");
  }
  if (!write || IsOwner(attributes, caller)) return OkStatus();
  return Refusal(attributes, name);
}

}  // namespace

bool IsAclName(std::string_view name) {
  return name == kAccessAclName || name == kDefaultAclName;
}

// In the order in which Linux finds what is wrong.
Status CheckXattr(const v1::Attributes& attributes, const v1::Caller& caller, std::string_view name,
                  XattrUse use) {
  const bool write = use == XattrUse::kWrite;
  if (name.empty() || name.size() > kMaxXattrNameBytes) {
    return Status::Error(ErrorCode::kRange, "invalid extended attribute name length: {} bytes",
                         name.size());
  }
  if (IsAclName(name)) return CheckAcl(attributes, caller, name, write);
  if (name.starts_with(kTrusted)) {
    RETURN_IF_ERROR(CheckTrusted(attributes, caller, name, write));
  } else if (!name.starts_with(kSecurity) && !name.starts_with(kSystem)) {
    if (name.starts_with(kUser)) RETURN_IF_ERROR(CheckUser(attributes, caller, name, write));
    RETURN_IF_ERROR(CheckAccess(attributes, caller, write ? kMayWrite : kMayRead));
  }
  RETURN_IF_ERROR(CheckNamespace(name));
  const bool refused = write && name.starts_with(kSecurity) && !IsRoot(caller);
  return refused ? Refusal(attributes, name) : OkStatus();
}

bool ListsXattr(const v1::Caller& caller, std::string_view name) {
  return IsRoot(caller) || !name.starts_with(kTrusted);
}

}  // namespace cairn
