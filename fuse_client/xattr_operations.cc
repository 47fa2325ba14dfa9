// Callbacks about extended attributes and ACLs.
#include <sys/xattr.h>

#include <string>

#include "common/call_trace.h"
#include "common/hash.h"
#include "common/mount_request.h"
#include "fuse_client/command_caller.h"
#include "fuse_client/diagnosis_operations.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/mount_upgrade.h"

namespace cairn::fuse {

namespace {

// With a size of 0 only the length is asked for.
void ReplyBytes(fuse_req_t request, const std::string& bytes, size_t size) {
  if (size == 0) {
    fuse_reply_xattr(request, bytes.size());
  } else if (bytes.size() > size) {
    fuse_reply_err(request, ERANGE);
  } else {
    fuse_reply_buf(request, bytes.data(), bytes.size());
  }
}

// Only the right to read the file depends on groups, and the kernel asks for security.capability
// before each write.
Identity ReaderOf(fuse_req_t request, std::string_view name) {
  if (name.starts_with("user.")) return CallerOf(request);
  return {fuse_req_ctx(request)->uid, fuse_req_ctx(request)->gid, {}};
}

void GetXattr(fuse_req_t request, fuse_ino_t inode, const char* name, size_t size) {
  if (const std::string_view asked = name;
      asked == kSyncAttribute || asked == kSyncBelowAttribute || asked == kClonedAttribute ||
      asked == kSyncBeforeUnmountAttribute) {
    const ScopedWait waiting(WaitCause::kChunkserver);
    return AnswerSyncRequest(request, InodeOf(inode), size, asked);
  }
  if (std::string_view(name) == kUpgradeAttribute) return AnswerUpgradeRequest(request, size);
  if (IsDiagnosisAttribute(name)) {
    const ScopedWait waiting(WaitCause::kSampling);
    const Result<std::string> value = ReadDiagnosisAttribute(request, name);
    return value ? ReplyBytes(request, *value, size) : ReplyStatus(request, value.error());
  }
  if (std::string_view(name) == kDirectoryKeyAttribute) {
    const std::string key = RandomHex(kChangesKeyBytes).substr(0, kChangesKeyBytes);
    ChangeKeys& keys = static_cast<MountContext*>(fuse_req_userdata(request))->directory_keys;
    const Status added = keys.Add(InodeOf(inode), key);
    return added.ok() ? ReplyBytes(request, key, size) : ReplyStatus(request, added);
  }
  if (std::string_view(name) == kMountsUnknownAttribute) {
    if (!ReadCallersMounts(request)) return ReplyBytes(request, "", size);
    return ReplyStatus(request, Status(ErrorCode::kNoData, "the mounts are known"));
  }
  if (std::string_view(name) == kDrainingAttribute) {
    if (FileSystemOf(request).HasWrittenWithin(kLongestWriteBack)) {
      return ReplyBytes(request, "", size);
    }
    return ReplyStatus(request, Status(ErrorCode::kNoData, "no write was acknowledged recently"));
  }
  if (std::string_view(name) == kIncompleteAttribute) {
    const Result<Entry> entry = FileSystemOf(request).GetAttributes(InodeOf(inode));
    if (entry && entry->is_incomplete) return ReplyBytes(request, "", size);
    return ReplyStatus(request,
                       entry ? Status(ErrorCode::kNoData, "the file is complete") : entry.error());
  }
  if (std::string_view(name) == kAgeAttribute) {
    const Result<Duration> age = FileSystemOf(request).AgeOf(InodeOf(inode));
    if (!age) return ReplyStatus(request, age.error());
    // Programs ask for the length first, so that must not grow.
    return ReplyBytes(request, fmt::format("{:08.3f}", Seconds(*age)), size);
  }
  const Identity who = ReaderOf(request, name);
  const Result<std::string> value =
      OrFromPin(request, inode, FileSystemOf(request).GetXattr(who, InodeOf(inode), name),
                [&](const PinnedInode& pin) { return pin.GetXattr(who, name); });
  if (!value.has_value()) return ReplyStatus(request, value.error());
  ReplyBytes(request, *value, size);
}

void ListXattrs(fuse_req_t request, fuse_ino_t inode, size_t size) {
  const Identity who = CallerOf(request);
  const Result<std::vector<std::string>> names =
      OrFromPin(request, inode, FileSystemOf(request).ListXattrs(who, InodeOf(inode)),
                [&](const PinnedInode& pin) { return pin.ListXattrs(who); });
  if (!names.has_value()) return ReplyStatus(request, names.error());
  std::string list;
  for (const std::string& name : *names) list.append(name).push_back('\0');
  ReplyBytes(request, list, size);
}

void SetXattr(fuse_req_t request, fuse_ino_t inode, const char* name, const char* value,
              size_t size, int flags) {
  if (std::string_view(name) == kChangesAttribute) {
    ChangeKeys& keys = static_cast<MountContext*>(fuse_req_userdata(request))->change_keys;
    return ReplyStatus(request, keys.Add(InodeOf(inode), std::string_view(value, size)));
  }
  const Identity who = CallerOf(request);
  const Status set =
      FileSystemOf(request).SetXattr(who, InodeOf(inode), name, {value, size}, flags);
  const auto on_pin = [&](const PinnedInode& pin) { return pin.ChangeXattr(who, name, flags); };
  ReplyStatus(request, OrFromPin(request, inode, set, on_pin));
}

void RemoveXattr(fuse_req_t request, fuse_ino_t inode, const char* name) {
  if (std::string_view(name) == kIncompleteAttribute) {
    const Result<Identity> caller = IdentifyCommandCaller(request);
    if (!caller) return ReplyStatus(request, caller.error());
    return ReplyStatus(request, FileSystemOf(request).AcceptIncomplete(*caller, InodeOf(inode)));
  }
  const Identity who = CallerOf(request);
  const Status removed = FileSystemOf(request).RemoveXattr(who, InodeOf(inode), name);
  const auto on_pin = [&](const PinnedInode& pin) {
    return pin.ChangeXattr(who, name, XATTR_REPLACE);
  };
  ReplyStatus(request, OrFromPin(request, inode, removed, on_pin));
}

}  // namespace

void AddXattrOperations(fuse_lowlevel_ops& operations) {
  operations.getxattr = GetXattr;
  operations.listxattr = ListXattrs;
  operations.setxattr = SetXattr;
  operations.removexattr = RemoveXattr;
}

}  // namespace cairn::fuse
