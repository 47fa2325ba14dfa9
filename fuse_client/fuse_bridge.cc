#include "fuse_client/fuse_bridge.h"

#include <algorithm>

#include "fuse_client/kernel_link.h"

namespace cairn::fuse {

MountedFileSystem& FileSystemOf(fuse_req_t request) {
  return static_cast<MountContext*>(fuse_req_userdata(request))->files;
}

HandleOwner& HandlesOf(fuse_req_t request) {
  return static_cast<MountContext*>(fuse_req_userdata(request))->handles;
}

KernelNames& NamesOf(fuse_req_t request) {
  return static_cast<MountContext*>(fuse_req_userdata(request))->link->names();
}

void BeforeOpenReply(fuse_req_t request, InodeId inode) {
  const auto& mount = *static_cast<MountContext*>(fuse_req_userdata(request));
  mount.link->lock_fence().BeforeOpen(mount.files.locks().LostLocks(), inode);
}

Identity CallerWithoutGroups(fuse_req_t request) {
  const fuse_ctx* context = fuse_req_ctx(request);
  Identity caller{context->uid, context->gid, {}, context->umask};
  const auto* mount = static_cast<MountContext*>(fuse_req_userdata(request));
  caller.check_change = [mount, thread = KernelLink::CallingThread()] {
    return mount->link->lock_fence().CheckChange(mount->files.locks().LostLocks(), thread);
  };
  return caller;
}

bool IsByOwnerOf(fuse_req_t request, InodeId directory) {
  const uint32_t uid = fuse_req_ctx(request)->uid;
  return uid != 0 && FileSystemOf(request).IsKnownOwner(uid, directory);
}

Identity CallerOf(fuse_req_t request) {
  Identity caller = CallerWithoutGroups(request);
  if (caller.uid == 0) return caller;
  const auto* mount = static_cast<MountContext*>(fuse_req_userdata(request));
  caller.groups.resize(32);
  int count =
      fuse_req_getgroups(request, static_cast<int>(caller.groups.size()), caller.groups.data());
  if (count > static_cast<int>(caller.groups.size())) {
    caller.groups.resize(static_cast<size_t>(count));
    count = fuse_req_getgroups(request, count, caller.groups.data());
  }
  // A process that has ended meanwhile has no groups left to look up.
  caller.groups.resize(count < 0 ? 0 : std::min(caller.groups.size(), static_cast<size_t>(count)));
  const Squash& squash = mount->link->squash();
  for (uint32_t& group : caller.groups) {
    if (squash.AppliesToGroup(group)) group = squash.gid;
  }
  return caller;
}

fuse_entry_param EntryParameters(const struct stat& attributes) {
  fuse_entry_param parameters{};
  parameters.ino = attributes.st_ino;
  parameters.attr = attributes;
  return parameters;
}

void ReplyStatus(fuse_req_t request, const Status& status) {
  fuse_reply_err(request, ErrnoFromCode(status.code()));
}

void ReplyEntry(fuse_req_t request, const Result<Entry>& entry, Duration name_timeout) {
  if (!entry.has_value()) return ReplyStatus(request, entry.error());
  fuse_entry_param parameters = EntryParameters(entry->attributes);
  parameters.entry_timeout = Seconds(name_timeout);
  const KernelLink& link = *static_cast<MountContext*>(fuse_req_userdata(request))->link;
  if (entry->name_valid > Duration::zero() || link.KernelKnows(InodeId(parameters.ino))) {
    parameters.attr_timeout = Seconds(entry->valid);
  }
  fuse_reply_entry(request, &parameters);
}

void ReplyAttributes(fuse_req_t request, const Result<Entry>& entry) {
  if (!entry.has_value()) return ReplyStatus(request, entry.error());
  fuse_reply_attr(request, &entry->attributes, Seconds(entry->valid));
}

}  // namespace cairn::fuse
