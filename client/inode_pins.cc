#include "client/inode_pins.h"

#include <fcntl.h>
#include <sys/xattr.h>

#include <map>
#include <utility>

#include "client/metadata/conversions.h"
#include "permissions/access.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"

namespace cairn::client {

namespace {

// Values of extended attributes beyond this total are not copied.
constexpr size_t kMaxPinnedXattrBytes = 256U << 10;

class InodePin final : public PinnedInode {
 public:
  InodePin(const Entry& entry, std::function<Result<Entry>()> lookup)
      : entry_(entry), lookup_(std::move(lookup)) {
    entry_.valid = entry_.name_valid = Duration::zero();  // Pinning takes an unknown time.
    permissions_.set_inode(id().value);
    permissions_.set_mode(entry.attributes.st_mode);
    permissions_.set_uid(entry.attributes.st_uid);
    permissions_.set_gid(entry.attributes.st_gid);
  }

  Status Acquire(MountedFileSystem& files, const Identity& who, const PinSource& source);

  const Entry& entry() const override { return entry_; }
  Result<std::string> ReadSymlink() const override { return target_; }
  Status CheckAccess(const Identity& who, uint32_t mask) const override {
    return cairn::CheckAccess(permissions_, ToCaller(who), mask);
  }
  Result<std::string> GetXattr(const Identity& who, std::string_view name) const override;
  Result<std::vector<std::string>> ListXattrs(const Identity& who) const override;
  Result<Entry> SetAttributes(const Identity& who, const AttributeChanges& change) const override;
  Status ChangeXattr(const Identity& who, std::string_view name, int flags) const override;

 private:
  InodeId id() const { return InodeId(entry_.attributes.st_ino); }
  Status Stale() const {
    return Status::Error(ErrorCode::kStaleHandle, "inode {} no longer exists", id());
  }
  Status Hold(const PinSource& source);
  Status CopyXattrs(MountedFileSystem& files, const Identity& who);
  Status CheckRemoved() const;

  Entry entry_;
  const std::function<Result<Entry>()> lookup_;
  v1::Attributes permissions_;
  std::shared_ptr<void> hold_;
  std::string target_;
  bool has_xattr_names_ = false;
  std::map<std::string, std::optional<std::string>, std::less<>> xattrs_;
};

Status InodePin::Acquire(MountedFileSystem& files, const Identity& who, const PinSource& source) {
  if (S_ISREG(permissions_.mode())) RETURN_IF_ERROR(Hold(source));
  if (S_ISLNK(permissions_.mode())) {
    ASSIGN_OR_RETURN(target_, files.ReadSymlink(id()));
  }
  // The leader keeps all of an open file. A lagging mount does not report a small one as open.
  if (hold_ != nullptr && !files.MayLag()) return OkStatus();
  return CopyXattrs(files, who);
}

// A file that the caller cannot open is only copied, like an inode of another type.
Status InodePin::Hold(const PinSource& source) {
  for (const int flags : {O_RDONLY, static_cast<int>(kOpenToExecute), O_WRONLY}) {
    Result<std::shared_ptr<void>> held = source.hold(id(), flags);
    if (held) {
      hold_ = *std::move(held);
      break;
    }
    if (held.error().code() == ErrorCode::kStaleHandle) return held.error();
    if (held.error().code() != ErrorCode::kAccessDenied) break;
  }
  return OkStatus();
}

Status InodePin::CopyXattrs(MountedFileSystem& files, const Identity& who) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.ListXattrs(who, id()));
  has_xattr_names_ = true;
  size_t bytes = 0;
  for (const std::string& name : names) {
    std::optional<std::string>& copy = xattrs_[name];
    if (bytes >= kMaxPinnedXattrBytes && !IsAclName(name)) continue;
    Result<std::string> value = files.GetXattr(who, id(), name);
    if (value) {
      bytes += value->size();
      if (name == kAccessAclName) permissions_.set_access_acl(*value);
      copy = *std::move(value);
    } else if (value.error().code() == ErrorCode::kNoData) {
      xattrs_.erase(name);
    } else if (value.error().code() != ErrorCode::kAccessDenied) {
      return value.error();
    }
  }
  return OkStatus();
}

Result<std::string> InodePin::GetXattr(const Identity& who, std::string_view name) const {
  if (!has_xattr_names_) return Fail(Stale());
  RETURN_IF_ERROR(CheckXattr(permissions_, ToCaller(who), name, XattrUse::kRead));
  const auto found = xattrs_.find(name);
  if (found == xattrs_.end())
    return Fail(ErrorCode::kNoData, "attribute {} of inode {}", name, id());
  const std::optional<std::string>& value = found->second;
  if (!value) return Fail(Stale());
  return *value;
}

Result<std::vector<std::string>> InodePin::ListXattrs(const Identity& who) const {
  if (!has_xattr_names_) return Fail(Stale());
  const v1::Caller caller = ToCaller(who);
  std::vector<std::string> names;
  for (const auto& [name, value] : xattrs_) {
    if (ListsXattr(caller, name)) names.push_back(name);
  }
  return names;
}

// An export also reports an existing inode as stale if it cannot find the inode's names.
Status InodePin::CheckRemoved() const {
  const bool had_one_name = S_ISDIR(permissions_.mode()) || entry_.attributes.st_nlink <= 1;
  if (hold_ != nullptr || !had_one_name) return Stale();
  const Result<Entry> current = lookup_();
  if (current) return current->attributes.st_ino == id().value ? Stale() : OkStatus();
  return current.error().code() == ErrorCode::kNotFound ? OkStatus() : current.error();
}

Result<Entry> InodePin::SetAttributes(const Identity& who, const AttributeChanges& change) const {
  RETURN_IF_ERROR(CheckRemoved());
  const v1::Caller caller = ToCaller(who);
  const bool is_owner = IsOwner(permissions_, caller);
  const uint32_t gid = change.gid.value_or(permissions_.gid());
  const bool needs_root = change.uid.value_or(permissions_.uid()) != permissions_.uid() ||
                          (gid != permissions_.gid() && !InGroup(caller, gid));
  const bool needs_owner =
      change.mode || change.uid || change.gid || change.access_time || change.modify_time;
  if ((needs_root && !IsRoot(caller)) || (needs_owner && !is_owner)) {
    return Fail(ErrorCode::kPermission, "attributes of inode {}", id());
  }
  if (change.size || !is_owner) RETURN_IF_ERROR(CheckAccess(who, kMayWrite));
  return entry_;
}

Status InodePin::ChangeXattr(const Identity& who, std::string_view name, int flags) const {
  RETURN_IF_ERROR(CheckRemoved());
  RETURN_IF_ERROR(CheckXattr(permissions_, ToCaller(who), name, XattrUse::kWrite));
  const bool exists = xattrs_.contains(name);
  if (IsAclName(name) || (flags & (exists ? XATTR_CREATE : XATTR_REPLACE)) == 0) return OkStatus();
  return Status::Error(exists ? ErrorCode::kExists : ErrorCode::kNoData, "attribute {} of inode {}",
                       name, id());
}

}  // namespace

Result<PinnedInodePtr> PinByName(MountedFileSystem& files, const Identity& who,
                                 const PinSource& source, Deadline deadline) {
  uint64_t previous = 0;
  do {
    ASSIGN_OR_RETURN(const Entry entry, source.lookup());
    const auto pin = std::make_shared<InodePin>(entry, source.lookup);
    const Status acquired = pin->Acquire(files, who, source);
    if (acquired.ok()) return PinnedInodePtr(pin);
    const bool is_new = std::exchange(previous, entry.attributes.st_ino) != entry.attributes.st_ino;
    if (acquired.code() != ErrorCode::kStaleHandle || !is_new) return Fail(acquired);
  } while (!deadline.Passed());
  return Fail(ErrorCode::kDeadlineExceeded,
              "lookup timed out because the entry keeps being replaced");
}

}  // namespace cairn::client
