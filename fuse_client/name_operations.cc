// Callbacks that make, find and remove names.
#include <algorithm>
#include <cstdio>
#include <optional>
#include <span>
#include <string_view>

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

// The kernel may cache the attributes of a file that is new to it, if they are leased after its
// name was granted. A later invalidation waits for that grant, as after a listing (rule L3).
Entry ToGrantedEntry(fuse_req_t request, InodeId parent, std::string_view name, const Entry& found,
                     Duration timeout) {
  const InodeId inode(found.attributes.st_ino);
  if (S_ISDIR(found.attributes.st_mode) || KernelLinkOf(request).KernelKnows(inode)) return found;
  std::optional<Entry> leased = FileSystemOf(request).FindLeasedEntry(parent, name, inode);
  if (!leased || leased->is_incomplete) return found;
  leased->name_valid = leased->valid = std::min(timeout, leased->valid);
  return *leased;
}

void ReplyWithGrant(fuse_req_t request, const DirectoryNodes::Lookup& lookup, InodeId parent,
                    const Entry& entry, BootTime began) {
  KernelNames& names = NamesOf(request);
  const auto& [node, name] = lookup.place;
  const NameTimeouts::Found found{InodeId(entry.attributes.st_ino),
                                  S_ISDIR(entry.attributes.st_mode), entry.valid, began};
  const auto ticket = names.BeginGrant(lookup.thread, {parent, node, name}, found);
  if (!ticket) return ReplyEntry(request, lookup, entry);
  const bool jobs_need_lookups =
      !found.is_directory && (entry.is_incomplete || ScopesOf(request).has_retries());
  const bool granted =
      !jobs_need_lookups && FileSystemOf(request).IsNameLeased(parent, name, found.inode);
  if (granted) {
    ReplyEntry(request, lookup, ToGrantedEntry(request, parent, name, entry, ticket->timeout),
               ticket->timeout);
  } else {
    ReplyEntry(request, lookup, entry);
  }
  names.EndGrant(lookup.thread, ticket->number, granted);
}

void Lookup(fuse_req_t request, fuse_ino_t parent, const char* name) {
  KernelNames& names = NamesOf(request);
  const BootTime began = names.Now();
  const DirectoryNodes::Lookup lookup = BeginLookup(request, name);
  const auto look_up = [&](const Identity& who) {
    return FileSystemOf(request).Lookup(who, InodeOf(parent), name);
  };
  const Result<Entry> entry =
      AfterRevokedNames(request, lookup.is_retry ? LookupInRetry(request, parent, name)
                                                 : AsCallerIn(request, InodeOf(parent), look_up));
  if (!entry || lookup.is_retry) return ReplyEntry(request, lookup, entry);
  ScopesOf(request).OnLookedUp(CallingActor(), *entry);
  if (entry->name_valid == Duration::zero())
    return ReplyWithGrant(request, lookup, InodeOf(parent), *entry, began);
  ReplyEntry(request, lookup, entry, names.IsEnabled() ? entry->name_valid : Duration::zero());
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

// Reports success for a change that makes the `obsolete` grants wrong. The kernel applies it only
// to the nodes of the request, and not at all if the caller was killed. Returns false in that case.
bool ReplyChanged(fuse_req_t request, std::initializer_list<InodeId> directories,
                  const KernelNames::Numbers& obsolete) {
  KernelLink& link = KernelLinkOf(request);
  for (const InodeId directory : directories) {
    if (link.nodes().HasSeveralNodes(directory)) link.expirer().RevokeIn(directory);
  }
  if (fuse_reply_err(request, 0) == 0) {
    link.names().Drop(obsolete);
    return true;
  }
  for (const InodeId directory : directories) link.expirer().RevokeIn(directory);
  return false;
}

void ReplyRemoved(fuse_req_t request, fuse_ino_t parent, const char* name, const Status& status) {
  if (!status.ok()) return ReplyStatus(request, status);
  ReplyChanged(request, {InodeOf(parent)},
               NamesOf(request).Find({InodeOf(parent), KernelLink::RequestNode(), name}));
}

void Unlink(fuse_req_t request, fuse_ino_t parent, const char* name) {
  const Status status = AsCallerIn(request, InodeOf(parent), [&](Identity who) {
    const auto look_up = [&] {
      const Result<Entry> entry = FileSystemOf(request).Lookup(who, InodeOf(parent), name);
      return entry ? InodeId(entry->attributes.st_ino) : InodeId();
    };
    who.deletion =
        DeletionsOf(request).OnUnlink(KernelLink::CallingThread(), InodeOf(parent), name, look_up);
    return FileSystemOf(request).Unlink(who, InodeOf(parent), name);
  });
  ReplyRemoved(request, parent, name, status);
}

void RemoveDirectory(fuse_req_t request, fuse_ino_t parent, const char* name) {
  const Status status = AsCallerIn(request, InodeOf(parent), [&](Identity who) {
    who.deletion = DeletionsOf(request).DeletionOf(KernelLink::CallingThread());
    return FileSystemOf(request).RemoveDirectory(who, InodeOf(parent), name);
  });
  ReplyRemoved(request, parent, name, status);
}

// Another mount can change the new name before this one hears that the rename has succeeded, so a
// lease must cover a cached name at its destination from the start.
void BeforeRename(fuse_req_t request, KernelNames::Rename& rename) {
  NamesOf(request).OnChange(rename.to.directory);
  for (const KernelNames::Grant& grant : NamesOf(request).Follow(rename)) {
    const KernelNames::Name& name = grant.name;
    const bool is_leased =
        grant.is_long() || FileSystemOf(request).IsNameLeased(name.directory, name.text, InodeId());
    if (grant.is_revoked || !is_leased) KernelLinkOf(request).expirer().RevokeIn(name.directory);
  }
}

void AfterRename(fuse_req_t request, KernelNames::Rename& rename) {
  for (const KernelNames::Grant& grant : NamesOf(request).Follow(rename)) {
    const KernelNames::Name& name = grant.name;
    const bool is_leased =
        FileSystemOf(request).IsNameLeased(name.directory, name.text, grant.child);
    if (grant.is_revoked || !is_leased) KernelLinkOf(request).expirer().RevokeIn(name.directory);
  }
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
  KernelNames::Rename cached{
      {InodeOf(parent), from.first, name}, {InodeOf(new_parent), to.first, new_name}, exchanges};
  BeforeRename(request, cached);
  const Status status = FileSystemOf(request).Rename(who, InodeOf(parent), name,
                                                     InodeOf(new_parent), new_name, flags);
  if (!status.ok() && !unmarked.empty()) (void)files.MarkIncomplete(unmarked).ok();
  if (!status.ok()) {
    NamesOf(request).Drop(cached.copies);
    return ReplyStatus(request, status);
  }

  AfterRename(request, cached);
  nodes.OnRename(moved, to);
  nodes.OnRename(exchanged, from);
  if (ReplyChanged(request, {InodeOf(parent), InodeOf(new_parent)}, cached.originals)) return;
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
