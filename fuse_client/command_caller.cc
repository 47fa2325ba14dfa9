#include "fuse_client/command_caller.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <sys/stat.h>

#include <algorithm>
#include <string>

#include "absl/strings/str_split.h"
#include "common/barriers.h"
#include "common/proc_file.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/killed_caller.h"

namespace cairn::fuse {
namespace {

std::string ProcPathOfCaller(std::string_view name) {
  return fmt::format("/proc/{}/{}", KernelLink::CallingThread(), name);
}

bool CallersRootMayLieOn(const std::string& device) {
  struct statx root{};
  return ::statx(AT_FDCWD, ProcPathOfCaller("root").c_str(), AT_STATX_DONT_SYNC, 0, &root) != 0 ||
         fmt::format("{}:{}", root.stx_dev_major, root.stx_dev_minor) == device;
}

// The caller may have no right to the directories above its bind mount, and root may be squashed.
Result<InodeId> FindCoveredInode(const MountContext& context, const Identity& who,
                                 const std::string& path) {
  InodeId inode = context.link->root();
  for (const auto part : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    const std::string name(part);
    Result<Entry> entry = context.files.Lookup(Identity(), inode, name);
    if (!entry && who.uid != 0) entry = context.files.Lookup(who, inode, name);
    RETURN_IF_ERROR(entry);
    inode = InodeId(entry->attributes.st_ino);
  }
  return inode;
}

}  // namespace

// Capabilities in another user namespace cover only the users that are mapped there.
bool CallerOverridesPermissions() {
  constexpr uint64_t kNeeded = 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER | 1U << CAP_CHOWN;
  return (NumberIn(ReadProcFile(ProcPathOfCaller("status")), "CapEff", 16) & kNeeded) == kNeeded &&
         ReadProcFile(ProcPathOfCaller("uid_map")) == ReadProcFile("/proc/self/uid_map");
}

Result<Identity> IdentifyCommandCaller(fuse_req_t request) {
  const auto& context = *static_cast<const MountContext*>(fuse_req_userdata(request));
  if (!context.allows_commands) {
    return Fail(ErrorCode::kPermission,
                "commands are disabled on this mount by the option no_commands");
  }
  const bool is_user_zero = KernelLink::CallingUser() == 0 && !context.link->squash().AppliesTo(0);
  if (!is_user_zero || CallerOverridesPermissions()) return CallerOf(request);
  Identity who = CallerWithGroups(request);
  who.is_unprivileged = true;
  return who;
}

// The table of a process in a chroot lacks the mount in which its root lies.
std::optional<std::vector<MountEntry>> ReadCallersMounts(fuse_req_t request) {
  const std::string device = KernelLinkOf(request).device();
  std::vector<MountEntry> mounts = ParseMountInfo(ReadProcFile(ProcPathOfCaller("mountinfo")));
  if (std::ranges::count(mounts, device, &MountEntry::device) == 0) return std::nullopt;
  const bool has_root = std::ranges::count(mounts, "/", &MountEntry::mount_point) > 0;
  if (!has_root && CallersRootMayLieOn(device)) return std::nullopt;
  return mounts;
}

Result<CoveredInodes> FindCoveredInodes(fuse_req_t request, const Identity& who) {
  const auto& context = *static_cast<const MountContext*>(fuse_req_userdata(request));
  const std::optional<std::vector<MountEntry>> mounts = ReadCallersMounts(request);
  if (!mounts) return CoveredInodes{.barriers = {kUnknownBarriers}};
  CoveredInodes covered;
  for (const std::string& path : CoveredPaths(*mounts, context.link->device())) {
    const Result<InodeId> inode = FindCoveredInode(context, who, path);
    if (!inode && inode.error().code() >= ErrorCode::kIoError) return Fail(inode.error());
    if (!inode) continue;
    covered.barriers.push_back(inode->value);
    if (!IsShownByAnyMount(*mounts, context.link->device(), path))
      covered.hidden.push_back(inode->value);
  }
  return covered;
}

void AllowInterrupt(fuse_req_t request) {
  KernelLinkOf(request).calls().AllowInterrupt(KernelLink::CallingThread());
}

}  // namespace cairn::fuse
