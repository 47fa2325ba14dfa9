// Callbacks that make, find and remove names.
#include <cstdio>

#include "common/backoff.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_names.h"

namespace cairn::fuse {

namespace {

// Under leases the kernel keeps only the names of directories, because those come again in the next
// path.
void Lookup(fuse_req_t request, fuse_ino_t parent, const char* name) {
  MountedFileSystem& files = FileSystemOf(request);
  const Result<Entry> entry = AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return files.Lookup(who, InodeOf(parent), name);
  });
  KernelNames& names = NamesOf(request);
  if (entry && entry->name_valid > Duration::zero()) {
    return ReplyEntry(request, entry, names.IsEnabled() ? entry->name_valid : Duration::zero());
  }
  if (!entry || !S_ISDIR(entry->attributes.st_mode)) return ReplyEntry(request, entry);
  const auto thread = static_cast<uint32_t>(fuse_req_ctx(request)->pid);
  const InodeId child(entry->attributes.st_ino);
  const std::optional<uint64_t> grant = names.BeginGrant(thread, {InodeOf(parent), name}, child);
  const bool granted = grant && files.IsNameLeased(InodeOf(parent), name, child);
  ReplyEntry(request, entry, granted ? KernelNames::kTimeout : Duration::zero());
  if (grant) names.EndGrant(thread, *grant, granted);
}

// Inode ids are the cluster's and never reused: there is no table to shrink.
void Forget(fuse_req_t request, fuse_ino_t, uint64_t) { fuse_reply_none(request); }
void ForgetMany(fuse_req_t request, size_t, fuse_forget_data*) { fuse_reply_none(request); }

void MakeNode(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode, dev_t device) {
  ReplyEntry(request, FileSystemOf(request).MakeNode(CallerOf(request), InodeOf(parent), name, mode,
                                                     device));
}

void MakeDirectory(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode) {
  ReplyEntry(request, AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return FileSystemOf(request).MakeDirectory(who, InodeOf(parent), name, mode);
  }));
}

void MakeSymlink(fuse_req_t request, const char* target, fuse_ino_t parent, const char* name) {
  ReplyEntry(request, AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return FileSystemOf(request).MakeSymlink(who, InodeOf(parent), name, target);
  }));
}

void Link(fuse_req_t request, fuse_ino_t inode, fuse_ino_t new_parent, const char* new_name) {
  ReplyEntry(request, FileSystemOf(request).Link(CallerOf(request), InodeOf(inode),
                                                 InodeOf(new_parent), new_name));
}

void Unlink(fuse_req_t request, fuse_ino_t parent, const char* name) {
  ReplyStatus(request, AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return FileSystemOf(request).Unlink(who, InodeOf(parent), name);
  }));
}

void RemoveDirectory(fuse_req_t request, fuse_ino_t parent, const char* name) {
  ReplyStatus(request, AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return FileSystemOf(request).RemoveDirectory(who, InodeOf(parent), name);
  }));
}

// A kept name that moves to where no lease covers it must expire before the kernel moves it.
void FollowRename(fuse_req_t request, const KernelNames::Name& from, const KernelNames::Name& to) {
  KernelNames& names = NamesOf(request);
  const std::optional<InodeId> child = names.OnRename(from, to);
  if (!child || FileSystemOf(request).IsNameLeased(to.directory, to.text, *child)) return;
  (void)names.Recall(InodeId());  // This pauses all grants, so that further renames do not wait.
  const Deadline deadline = Deadline::After(timing::kRecall);
  for (Backoff backoff; !names.Poll(to.directory) && backoff.Sleep(deadline);) {
  }
}

void Rename(fuse_req_t request, fuse_ino_t parent, const char* name, fuse_ino_t new_parent,
            const char* new_name, unsigned flags) {
  const Status status = FileSystemOf(request).Rename(CallerOf(request), InodeOf(parent), name,
                                                     InodeOf(new_parent), new_name, flags);
  if (status.ok()) {
    const KernelNames::Name source{InodeOf(parent), name};
    const KernelNames::Name target{InodeOf(new_parent), new_name};
    FollowRename(request, source, target);
    if ((flags & RENAME_EXCHANGE) != 0) FollowRename(request, target, source);
  }
  ReplyStatus(request, status);
}

void ReadSymlink(fuse_req_t request, fuse_ino_t inode) {
  Result<std::string> target = FileSystemOf(request).ReadSymlink(InodeOf(inode));
  if (!target.has_value()) return ReplyStatus(request, target.error());
  fuse_reply_readlink(request, target->c_str());
}

}  // namespace

void AddNameOperations(fuse_lowlevel_ops& operations) {
  operations.lookup = Lookup;
  operations.forget = Forget;
  operations.forget_multi = ForgetMany;
  operations.mknod = MakeNode;
  operations.mkdir = MakeDirectory;
  operations.symlink = MakeSymlink;
  operations.link = Link;
  operations.unlink = Unlink;
  operations.rmdir = RemoveDirectory;
  operations.rename = Rename;
  operations.readlink = ReadSymlink;
}

}  // namespace cairn::fuse
