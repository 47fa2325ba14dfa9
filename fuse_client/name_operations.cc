// Callbacks that make, find and remove names.
#include <cstdio>
#include <span>

#include "common/backoff.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/kernel_names.h"

namespace cairn::fuse {

namespace {

// A local file system gives this error if an inode is removed in the middle of a call that needs
// it to have a name.
Result<Entry> RemovedMeanwhile(const PinnedInode& pin) {
  return Fail(ErrorCode::kNotFound, "inode {} was removed", pin.entry().attributes.st_ino);
}

DirectoryNodes::Lookup BeginLookup(fuse_req_t request, const char* name) {
  KernelLink& link = KernelLinkOf(request);
  const uint32_t thread = KernelLink::CallingThread();
  DirectoryNodes::Lookup lookup =
      link.nodes().BeginLookup(thread, {KernelLink::RequestNode(), name});
  if (lookup.is_retry) link.retries().Begin(thread);
  lookup.is_retry = link.retries().IsRetrying(thread);
  return lookup;
}

Result<Entry> LookupInRetry(fuse_req_t request, fuse_ino_t parent, const char* name) {
  MountedFileSystem& files = FileSystemOf(request);
  const Result<PinnedInodePtr> pin = files.LookupAndPin(CallerOf(request), InodeOf(parent), name);
  if (pin) {
    KernelLinkOf(request).retries().AddPin(KernelLink::CallingThread(), *pin);
    return (*pin)->entry();
  }
  if (pin.error().code() == ErrorCode::kStaleHandle) {
    RETURN_IF_ERROR(
        OrFromPin(request, parent, files.GetAttributes(InodeOf(parent)), RemovedMeanwhile));
  }
  return Fail(pin.error());
}

// Under leases the kernel keeps only the names of directories, because those come again in the next
// path.
void Lookup(fuse_req_t request, fuse_ino_t parent, const char* name) {
  const DirectoryNodes::Lookup lookup = BeginLookup(request, name);
  if (lookup.is_retry) return ReplyEntry(request, lookup, LookupInRetry(request, parent, name));
  MountedFileSystem& files = FileSystemOf(request);
  const Result<Entry> entry = AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return files.Lookup(who, InodeOf(parent), name);
  });
  if (entry) ScopesOf(request).OnLookedUp(CallingActor(), *entry);
  KernelNames& names = NamesOf(request);
  if (entry && entry->name_valid > Duration::zero()) {
    return ReplyEntry(request, lookup, entry,
                      names.IsEnabled() ? entry->name_valid : Duration::zero());
  }
  if (!entry || !S_ISDIR(entry->attributes.st_mode)) return ReplyEntry(request, lookup, entry);
  const auto thread = static_cast<uint32_t>(fuse_req_ctx(request)->pid);
  const InodeId child(entry->attributes.st_ino);
  const std::optional<uint64_t> grant = names.BeginGrant(thread, {InodeOf(parent), name}, child);
  const bool granted = grant && files.IsNameLeased(InodeOf(parent), name, child);
  ReplyEntry(request, lookup, entry, granted ? KernelNames::kTimeout : Duration::zero());
  if (grant) names.EndGrant(thread, *grant, granted);
}

void Forget(fuse_req_t request, fuse_ino_t node, uint64_t references) {
  KernelLinkOf(request).nodes().Forget(node, references);
  fuse_reply_none(request);
}

void ForgetMany(fuse_req_t request, size_t count, fuse_forget_data* nodes) {
  for (const fuse_forget_data& node : std::span(nodes, count)) {
    KernelLinkOf(request).nodes().Forget(node.ino, node.nlookup);
  }
  fuse_reply_none(request);
}

void MakeNode(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode, dev_t device) {
  ReplyEntry(request, FileSystemOf(request).MakeNode(CallerOf(request), InodeOf(parent), name, mode,
                                                     device));
}

void MakeDirectory(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode) {
  DirectoryNodes::Lookup lookup = BeginLookup(request, name);
  lookup.is_retry = true;  // A second attempt would fail with EEXIST.
  ReplyEntry(request, lookup, AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return FileSystemOf(request).MakeDirectory(who, InodeOf(parent), name, mode);
  }));
}

void MakeSymlink(fuse_req_t request, const char* target, fuse_ino_t parent, const char* name) {
  ReplyEntry(request, AsCallerIn(request, InodeOf(parent), [&](const Identity& who) {
    return FileSystemOf(request).MakeSymlink(who, InodeOf(parent), name, target);
  }));
}

void Link(fuse_req_t request, fuse_ino_t inode, fuse_ino_t new_parent, const char* new_name) {
  ScopesOf(request).OnMoved(CallingActor(),
                            [&] { return FileSystemOf(request).GetAttributes(InodeOf(inode)); });
  const Result<Entry> linked =
      FileSystemOf(request).Link(CallerOf(request), InodeOf(inode), InodeOf(new_parent), new_name);
  NoteWritten(request, inode, /*changes_bytes=*/false);
  ReplyEntry(request, OrFromPin(request, inode, linked, RemovedMeanwhile));
}

void Unlink(fuse_req_t request, fuse_ino_t parent, const char* name) {
  ReplyStatus(request, AsCallerIn(request, InodeOf(parent), [&](Identity who) {
    const auto look_up = [&] {
      const Result<Entry> entry = FileSystemOf(request).Lookup(who, InodeOf(parent), name);
      return entry ? InodeId(entry->attributes.st_ino) : InodeId();
    };
    who.deletion =
        DeletionsOf(request).OnUnlink(KernelLink::CallingThread(), InodeOf(parent), name, look_up);
    return FileSystemOf(request).Unlink(who, InodeOf(parent), name);
  }));
}

void AwaitNamesExpired(KernelNames& names, InodeId directory) {
  const Deadline deadline = Deadline::After(timing::kRecall);
  for (Backoff backoff; !names.Poll(directory) && backoff.Sleep(deadline);) {
  }
}

// The kernel applies a change only to the node of the request, and may keep the name in another.
void ExpireNamesInOtherNodes(fuse_req_t request, InodeId directory) {
  KernelLink& link = KernelLinkOf(request);
  if (link.nodes().HasSeveralNodes(directory)) AwaitNamesExpired(link.names(), directory);
}

void RemoveDirectory(fuse_req_t request, fuse_ino_t parent, const char* name) {
  const Status status = AsCallerIn(request, InodeOf(parent), [&](Identity who) {
    who.deletion = DeletionsOf(request).DeletionOf(KernelLink::CallingThread());
    return FileSystemOf(request).RemoveDirectory(who, InodeOf(parent), name);
  });
  if (status.ok()) ExpireNamesInOtherNodes(request, InodeOf(parent));
  ReplyStatus(request, status);
}

// A kept name that moves to where no lease covers it must expire before the kernel moves it.
void FollowRename(fuse_req_t request, const KernelNames::Name& from, const KernelNames::Name& to) {
  KernelNames& names = NamesOf(request);
  const std::optional<InodeId> child = names.OnRename(from, to);
  if (!child || FileSystemOf(request).IsNameLeased(to.directory, to.text, *child)) return;
  (void)names.Recall(InodeId());  // This pauses all grants, so that further renames do not wait.
  AwaitNamesExpired(names, to.directory);
}

void Rename(fuse_req_t request, fuse_ino_t parent, const char* name, fuse_ino_t new_parent,
            const char* new_name, unsigned flags) {
  const bool exchanges = (flags & RENAME_EXCHANGE) != 0;
  DirectoryNodes& nodes = KernelLinkOf(request).nodes();
  const DirectoryNodes::Place from{KernelLink::RequestNode(), name};
  const DirectoryNodes::Place to{KernelLink::RenameTargetNode(), new_name};
  const NodeId moved = nodes.Find(from);
  const NodeId exchanged = exchanges ? nodes.Find(to) : 0;
  Identity who = CallerOf(request);
  if (flags == 0) {
    who.deletion =
        DeletionsOf(request).OnRename(KernelLink::CallingThread(), InodeOf(parent), name);
  }
  MountedFileSystem& files = FileSystemOf(request);
  const auto look_up_source = [&] { return files.Lookup(who, InodeOf(parent), name); };
  const auto look_up_target = [&] { return files.Lookup(who, InodeOf(new_parent), new_name); };
  ScopesOf(request).OnMoved(CallingActor(), look_up_source);
  if (exchanges) ScopesOf(request).OnMoved(CallingActor(), look_up_target);
  std::vector<InodeId> unmarked;
  if (flags == 0) unmarked = ScopesOf(request).BeforeReplacing(who, look_up_source, look_up_target);
  const Status status = FileSystemOf(request).Rename(who, InodeOf(parent), name,
                                                     InodeOf(new_parent), new_name, flags);
  if (!status.ok() && !unmarked.empty()) (void)files.MarkIncomplete(unmarked).ok();
  if (!status.ok()) return ReplyStatus(request, status);

  const KernelNames::Name source{InodeOf(parent), name};
  const KernelNames::Name target{InodeOf(new_parent), new_name};
  FollowRename(request, source, target);
  if (exchanges) FollowRename(request, target, source);
  ExpireNamesInOtherNodes(request, source.directory);
  ExpireNamesInOtherNodes(request, target.directory);
  nodes.OnRename(moved, to);
  nodes.OnRename(exchanged, from);
  if (fuse_reply_err(request, 0) == 0) return;
  nodes.OnRenameRefused(moved, from);
  nodes.OnRenameRefused(exchanged, to);
}

void ReadSymlink(fuse_req_t request, fuse_ino_t inode) {
  const Result<std::string> target =
      OrFromPin(request, inode, FileSystemOf(request).ReadSymlink(InodeOf(inode)),
                [](const PinnedInode& pin) { return pin.ReadSymlink(); });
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
