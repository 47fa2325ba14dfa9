#include "cli/copy/attributes.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/xattr.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <string_view>
#include <tuple>

#include "common/printable.h"

namespace cairn::copying {
namespace {

using Xattrs = std::map<std::string, std::string>;

constexpr std::string_view kNfs4Acl = "system.nfs4_acl";

bool IsAcl(std::string_view name) {
  return name.starts_with("system.posix_acl_") || name == kNfs4Acl;
}

// Security labels belong to the policy of each host, and other system attributes to one file
// system.
bool IsCopied(std::string_view name, const Preserved& preserved) {
  if (IsAcl(name)) return preserved.acls;
  const bool is_portable = name.starts_with("user.") || name.starts_with("trusted.") ||
                           name == "security.capability" || name == "security.NTACL";
  return is_portable && preserved.xattrs;
}

// NFSv4 shows an ACL for every file. It begins with its number of entries, and says no more than
// the mode if all of them are for these three principals.
bool OnlyRepeatsMode(std::string_view acl) {
  size_t entries = 0;
  for (const char byte : acl.substr(0, 4)) entries = entries << 8 | static_cast<uint8_t>(byte);
  size_t ordinary = 0;
  for (const std::string_view who : {"OWNER@", "GROUP@", "EVERYONE@"}) {
    for (size_t at = acl.find(who); at != acl.npos; at = acl.find(who, at + 1)) ++ordinary;
  }
  return ordinary >= entries;
}

// `read` fills a buffer. The kernel allocates as much as is offered, so a small one comes first.
template <typename Read>
Result<std::string> ReadSized(const Read& read) {
  for (const size_t size : {size_t{1024}, size_t{XATTR_SIZE_MAX}}) {
    std::string buffer(size, '\0');
    const ssize_t length = read(buffer.data(), size);
    if (length >= 0) return buffer.substr(0, static_cast<size_t>(length));
    if (errno != ERANGE) break;
  }
  return Fail(Check(-1, "cannot read the extended attributes"));
}

Result<Xattrs> ReadXattrs(const Node& node, const Preserved& preserved) {
  Xattrs xattrs;
  if (!preserved.acls && !preserved.xattrs) return xattrs;
  const std::string path = node.ProcPath();
  const Result<std::string> list =
      ReadSized([&](char* buffer, size_t size) { return ::listxattr(path.c_str(), buffer, size); });
  if (!list && list.error().code() == ErrorCode::kNotSupported) return xattrs;
  RETURN_IF_ERROR(list);
  for (size_t at = 0; at < list->size();) {
    const std::string name = list->c_str() + at;
    at += name.size() + 1;
    if (!IsCopied(name, preserved)) continue;
    const Result<std::string> value = ReadSized([&](char* buffer, size_t size) {
      return ::getxattr(path.c_str(), name.c_str(), buffer, size);
    });
    if (!value && value.error().code() == ErrorCode::kNoData) continue;
    RETURN_IF_ERROR(value);
    if (name != kNfs4Acl || !OnlyRepeatsMode(*value)) xattrs[name] = *value;
  }
  return xattrs;
}

Status WithAdvice(const Status& failure, std::string_view given_up) {
  const ErrorCode code = failure.code();
  const bool is_refusal = code == ErrorCode::kPermission || code == ErrorCode::kNotSupported ||
                          code == ErrorCode::kInvalidArgument;
  if (!is_refusal) return failure;
  return Status::Error(code, "{} (--without {} accepts this)", failure.message(), given_up);
}

Status StoreXattr(const std::string& path, const std::string& name, const std::string& value) {
  const std::string what = name == kNfs4Acl ? "NFSv4 ACL"
                           : IsAcl(name)    ? "ACL"
                                            : "extended attribute " + Printable(name);
  const std::string failure = "cannot store the " + what;
  const int stored = ::setxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0);
  return WithAdvice(Check(stored, failure), IsAcl(name) ? "acls" : "xattrs");
}

// A new file may have inherited an ACL, which is removed too. Returns whether anything has changed.
Result<bool> CopyXattrs(const Node& source, const Node& target, const Preserved& preserved) {
  ASSIGN_OR_RETURN(const Xattrs wanted, ReadXattrs(source, preserved));
  ASSIGN_OR_RETURN(const Xattrs present, ReadXattrs(target, preserved));
  if (wanted == present) return false;
  if (!S_ISLNK(target.status.st_mode)) GrantOwner(target, S_IWUSR);
  const std::string path = target.ProcPath();
  for (const auto& [name, value] : present) {
    if (wanted.contains(name)) continue;
    RETURN_IF_ERROR(
        Check(::removexattr(path.c_str(), name.c_str()), "cannot remove an extended attribute"));
  }
  Status status;
  // An ACL may take away the write permission that the others need.
  for (const bool stores_acls : {false, true}) {
    for (const auto& [name, value] : wanted) {
      if (IsAcl(name) != stores_acls) continue;
      if (Status stored = StoreXattr(path, name, value); status.ok()) status = std::move(stored);
    }
  }
  RETURN_IF_ERROR(status);
  return true;
}

// A program must not run with the rights of another owner than the source's.
mode_t ModeFor(const Stat& source, const Stat& target) {
  mode_t mode = source.st_mode & ALLPERMS;
  if (source.st_uid != target.st_uid) mode &= ~mode_t{S_ISUID};
  if (source.st_gid != target.st_gid && !S_ISDIR(source.st_mode)) mode &= ~mode_t{S_ISGID};
  return mode;
}

bool HasSameOwner(const Stat& source, const Stat& target) {
  return source.st_uid == target.st_uid && source.st_gid == target.st_gid;
}

}  // namespace

std::vector<std::string> PreservedNames() {
  return {"owners", "acls", "xattrs", "specials"};
}

Preserved PreservedWithout(const std::vector<std::string>& names) {
  const auto keeps = [&](std::string_view name) { return std::ranges::count(names, name) == 0; };
  return {keeps("owners"), keeps("acls"), keeps("xattrs"), keeps("specials")};
}

std::set<std::string> NamesGivenUp(const Preserved& preserved) {
  const std::array keeps{preserved.owners, preserved.acls, preserved.xattrs, preserved.specials};
  std::set<std::string> names;
  for (size_t i = 0; i < keeps.size(); ++i) {
    if (!keeps.at(i)) names.insert(PreservedNames().at(i));
  }
  return names;
}

bool HasSameTime(const Stat& source, const Stat& target) {
  const timespec& exact = source.st_mtim;
  // The limits of 32-bit times, ext4 and XFS.
  constexpr std::array<int64_t, 3> kLatestSeconds{INT32_MAX, 15'032'385'535, 16'299'260'424};
  const int64_t stored = target.st_mtim.tv_sec;
  if (stored == INT32_MIN && exact.tv_sec < stored) return true;
  if (exact.tv_sec > stored && std::ranges::count(kLatestSeconds, stored) > 0) return true;
  const auto is_truncated_to = [&](int64_t unit) {
    return target.st_mtim.tv_nsec == exact.tv_nsec - exact.tv_nsec % unit;
  };
  return target.st_mtim.tv_sec == exact.tv_sec &&
         std::ranges::any_of(std::array<int64_t, 4>{1, 100, 1000, 1'000'000'000}, is_truncated_to);
}

bool HasSameStatus(const Stat& source, const Stat& target, const Preserved& preserved) {
  return HasSameTime(source, target) && (!preserved.owners || HasSameOwner(source, target)) &&
         (S_ISLNK(source.st_mode) || ModeFor(source, target) == (target.st_mode & ALLPERMS));
}

Result<bool> HasSameXattrs(const Node& source, const Node& target, const Preserved& preserved) {
  ASSIGN_OR_RETURN(const Xattrs wanted, ReadXattrs(source, preserved));
  ASSIGN_OR_RETURN(const Xattrs present, ReadXattrs(target, preserved));
  return wanted == present;
}

// The order matters: a new owner clears set-id bits and capabilities, and an ACL changes the mode.
Status CopyAttributes(const Node& source, const Node& target, const Preserved& preserved) {
  const Stat& wanted = source.status;
  const std::string path = target.ProcPath();
  Status first_error;
  const auto note = [&](Status status) {
    if (first_error.ok()) first_error = std::move(status);
  };
  Stat now = target.status;
  if (preserved.owners && !HasSameOwner(wanted, now)) {
    const int result = ::fchownat(target.get(), "", wanted.st_uid, wanted.st_gid, AT_EMPTY_PATH);
    note(WithAdvice(Check(result, "cannot set the owner"), "owners"));
    if (result == 0) std::tie(now.st_uid, now.st_gid) = std::pair(wanted.st_uid, wanted.st_gid);
  }
  const Result<bool> changed_xattrs = CopyXattrs(source, target, preserved);
  note(internal::StatusOf(changed_xattrs));
  const mode_t mode = ModeFor(wanted, now);
  const bool has_mode = changed_xattrs && !*changed_xattrs && (now.st_mode & ALLPERMS) == mode &&
                        (mode & (S_ISUID | S_ISGID)) == 0;
  if (!S_ISLNK(wanted.st_mode) && !has_mode)
    note(Check(::chmod(path.c_str(), mode), "cannot set the mode"));
  const std::array<timespec, 2> times{wanted.st_atim, wanted.st_mtim};
  note(Check(::utimensat(AT_FDCWD, path.c_str(), changed_xattrs ? times.data() : nullptr, 0),
             "cannot set the times"));
  if (first_error.ok() || MayChangeAttributes(target.status)) return first_error;
  return Status::Error(first_error.code(), "cannot set the attributes: it belongs to user {}{}",
                       target.status.st_uid,
                       S_ISDIR(wanted.st_mode) ? " (--without owners accepts this)" : "");
}

bool MayChangeAttributes(const Stat& target) {
  return ::geteuid() == 0 || ::geteuid() == target.st_uid;
}

Status CheckUnchanged(const Node& source, const Node& target) {
  const auto version = [](const Stat& file) {
    return std::tuple(file.st_size, Nanoseconds(file.st_mtim), Nanoseconds(file.st_ctim));
  };
  Stat now{};
  RETURN_IF_ERROR(Check(::fstat(source.get(), &now), "cannot stat"));
  if (version(now) == version(source.status)) return OkStatus();
  (void)::utimensat(AT_FDCWD, target.ProcPath().c_str(), nullptr, 0);
  return {ErrorCode::kIoError, "it changed while it was being copied"};
}

}  // namespace cairn::copying
