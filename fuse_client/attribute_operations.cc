// Callbacks about attributes, rights and space.
#include <sys/statvfs.h>

#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/open_handle.h"
#include "fuse_client/stale_size.h"
#include "fuse_client/statx.h"

namespace cairn::fuse {

namespace {

Result<Entry> FindAttributes(fuse_req_t request, fuse_ino_t inode) {
  Result<Entry> entry = FileSystemOf(request).GetAttributes(InodeOf(inode));
  if (entry || entry.error().code() != ErrorCode::kStaleHandle) return entry;
  // A directory needs no pin: opendir(3) calls fstat(2), which has no retry, and the leader does
  // not show a removed directory to every mount.
  if (const auto last = KernelLinkOf(request).nodes().LastAttributes(KernelLink::RequestNode())) {
    entry = Entry{.attributes = *last};
  } else if (const PinnedInodePtr pin = FindPin(request, inode)) {
    entry = pin->entry();
  }
  if (entry) entry->attributes.st_nlink = 0;
  return entry;
}

void GetAttributes(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  const Result<Entry> entry =
      AfterRevokedNames(request, FindAttributes(request, inode), /*is_getattr=*/true);
  const bool birth_time_wanted = file != nullptr && file->fh == kBirthTimeWanted;
  if (file != nullptr && !birth_time_wanted && entry && entry->may_be_discarded) {
    const auto size_in = [](const Entry& each) {
      return static_cast<uint64_t>(each.attributes.st_size);
    };
    const Status lowered = LowerStaleSize(KernelLink::CallingThread(), size_in(*entry), [&] {
      return size_in(FindAttributes(request, inode).value_or(*entry));
    });
    if (!lowered.ok()) return ReplyStatus(request, lowered);
  }
  if (!birth_time_wanted || !entry.has_value()) return ReplyAttributes(request, entry);
  const StatxOut answer = StatxFrom(*entry, AttributeTimeout(request, *entry));
  fuse_reply_buf(request, reinterpret_cast<const char*>(&answer), sizeof(answer));
}

WallTime ToWallTime(const timespec& time) {
  return {time.tv_sec, static_cast<uint32_t>(time.tv_nsec)};
}

AttributeChanges ChangeFrom(fuse_req_t request, const struct stat& attributes, int to_set,
                            const fuse_file_info* file) {
  AttributeChanges change;
  if (to_set & FUSE_SET_ATTR_MODE) change.mode = attributes.st_mode & 07777u;
  if (to_set & FUSE_SET_ATTR_UID) change.uid = attributes.st_uid;
  if (to_set & FUSE_SET_ATTR_GID) change.gid = attributes.st_gid;
  if (to_set & FUSE_SET_ATTR_SIZE) change.size = static_cast<uint64_t>(attributes.st_size);
  change.access_time_now = (to_set & FUSE_SET_ATTR_ATIME_NOW) != 0;
  change.modify_time_now = (to_set & FUSE_SET_ATTR_MTIME_NOW) != 0;
  if ((to_set & FUSE_SET_ATTR_ATIME) && !change.access_time_now) {
    change.access_time = ToWallTime(attributes.st_atim);
  }
  if ((to_set & FUSE_SET_ATTR_MTIME) && !change.modify_time_now) {
    change.modify_time = ToWallTime(attributes.st_mtim);
  }
  change.by_open_handle = file != nullptr;
  if (file != nullptr && change.size) change.handle = FileOf(request, file);
  return change;
}

void SetAttributesCallback(fuse_req_t request, fuse_ino_t inode, struct stat* attributes,
                           int to_set, fuse_file_info* file) {
  const Identity who = CallerOf(request);
  const AttributeChanges change = ChangeFrom(request, *attributes, to_set, file);
  const Result<Entry> entry =
      OrFromPin(request, inode, FileSystemOf(request).SetAttributesOf(who, InodeOf(inode), change),
                [&](const PinnedInode& pin) { return pin.SetAttributes(who, change); });
  ReplyAttributes(request, entry);
}

void CheckAccess(fuse_req_t request, fuse_ino_t inode, int mask) {
  ReplyStatus(request, CheckCallerAccess(request, inode, static_cast<uint32_t>(mask)));
}

void StatFs(fuse_req_t request, fuse_ino_t inode) {
  MountedFileSystem& files = FileSystemOf(request);
  const Result<FileSystemSpace> space =
      OrFromPin(request, inode, files.Space(InodeOf(inode)),
                [&](const PinnedInode&) { return files.Space(KernelLinkOf(request).root()); });
  if (!space.has_value()) return ReplyStatus(request, space.error());
  struct statvfs answer {};
  answer.f_bsize = kBlockSize;
  answer.f_frsize = kBlockSize;
  answer.f_blocks = space->total_bytes / kBlockSize;
  answer.f_bfree = space->available_bytes / kBlockSize;
  answer.f_bavail = answer.f_bfree;
  answer.f_files = space->inodes + space->available_inodes;
  answer.f_ffree = space->available_inodes;
  answer.f_favail = space->available_inodes;
  answer.f_namemax = kMaxNameBytes;
  fuse_reply_statfs(request, &answer);
}

}  // namespace

void AddAttributeOperations(fuse_lowlevel_ops& operations) {
  operations.getattr = GetAttributes;
  operations.setattr = SetAttributesCallback;
  operations.access = CheckAccess;
  operations.statfs = StatFs;
}

}  // namespace cairn::fuse
