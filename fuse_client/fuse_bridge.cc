#include "fuse_client/fuse_bridge.h"

#include <linux/fuse.h>

#include <algorithm>
#include <thread>

#include "common/logging.h"
#include "common/shown_inode.h"
#include "fuse_client/kernel_link.h"

namespace cairn::fuse {

namespace {

// Returns false if the kernel has refused the reply.
bool ReplyWithNode(fuse_req_t request, NodeId node, const Entry& entry, Duration name_timeout) {
  fuse_entry_param parameters = EntryParameters(entry.attributes);
  parameters.ino = node;
  if (S_ISREG(entry.attributes.st_mode))
    parameters.generation = ChooseGeneration(request, InodeId(node));
  parameters.entry_timeout = Seconds(name_timeout);
  KernelLink& link = KernelLinkOf(request);
  const bool may_cache = entry.name_valid > Duration::zero() || link.KernelKnows(InodeId(node));
  if (may_cache && !link.nodes().IsWatched(node)) parameters.attr_timeout = Seconds(entry.valid);
  return fuse_reply_entry(request, &parameters) == 0;
}

}  // namespace

MountedFileSystem& FileSystemOf(fuse_req_t request) {
  return static_cast<MountContext*>(fuse_req_userdata(request))->files;
}

void AllowRepeat(fuse_req_t request) {
  KernelLinkOf(request).KeepRequest();
}

void AllowRepeatAfterCrash(fuse_req_t request) {
  KernelLinkOf(request).RecordWholeRequest();
}

void AwaitReleases(fuse_req_t request) {
  constexpr Duration kLongestRelease = std::chrono::milliseconds(100);
  const BootTime began = SystemClock().Now();
  const auto is_awaited = [&](const CallWatch::Waiting& call) {
    return call.request.opcode == FUSE_RELEASE && call.request.began <= began &&
           SystemClock().Now() - call.request.began < kLongestRelease;
  };
  while (std::ranges::any_of(KernelLinkOf(request).calls().ListWaiting(), is_awaited))
    std::this_thread::sleep_for(std::chrono::microseconds(100));
}

KernelLink& KernelLinkOf(fuse_req_t request) {
  return *static_cast<MountContext*>(fuse_req_userdata(request))->link;
}

DeletionTracker& DeletionsOf(fuse_req_t request) {
  return static_cast<MountContext*>(fuse_req_userdata(request))->deletions;
}

WriteScopes& ScopesOf(fuse_req_t request) {
  return static_cast<MountContext*>(fuse_req_userdata(request))->scopes;
}

WriteScopes::Actor CallingActor() {
  return {KernelLink::CallingThread(), KernelLink::CallingUser()};
}

void NoteWritten(fuse_req_t request, fuse_ino_t inode, bool changes_bytes) {
  ScopesOf(request).OnWritten(CallingActor(), InodeOf(inode), changes_bytes);
}

KernelNames& NamesOf(fuse_req_t request) {
  return KernelLinkOf(request).names();
}

PinnedInodePtr FindPin(fuse_req_t request, fuse_ino_t inode) {
  return KernelLinkOf(request).retries().FindPin(KernelLink::CallingThread(), InodeOf(inode));
}

Status CheckCallerAccess(fuse_req_t request, fuse_ino_t inode, uint32_t mask) {
  const Identity who = CallerOf(request);
  return OrFromPin(request, inode, FileSystemOf(request).CheckAccess(who, InodeOf(inode), mask),
                   [&](const PinnedInode& pin) { return pin.CheckAccess(who, mask); });
}

std::vector<uint64_t> FindDeadMappers(fuse_req_t request, InodeId inode) {
  MountContext& mount = ContextOf(request);
  std::vector<uint64_t> dead = mount.files.ListDeadMappableHandles(inode);
  if (!mount.generations.NeedsCheck(inode, dead)) return {};
  const bool are_callers_hidden = KernelLink::CallingThread() == 0;
  if (are_callers_hidden || mount.link->processes().IsMappedWritable(inode)) return dead;
  mount.generations.OnChecked(inode, dead, /*is_mapped=*/false);
  return {};
}

uint64_t ChooseGeneration(fuse_req_t request, InodeId inode) {
  MountContext& mount = ContextOf(request);
  if (const std::vector<uint64_t> dead = FindDeadMappers(request, inode); !dead.empty()) {
    mount.link->ForgetPages(inode);  // The kernel would drop the changed ones without a report.
    if (mount.generations.OnChecked(inode, dead, /*is_mapped=*/true)) {
      LOG_WARN("all descriptors of a file fail, because a dead one maps it inode={}", inode);
    }
  }
  return mount.generations.Of(inode);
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
  return fuse_req_ctx(request)->uid == 0 ? CallerWithoutGroups(request) : CallerWithGroups(request);
}

Identity CallerWithGroups(fuse_req_t request) {
  Identity caller = CallerWithoutGroups(request);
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
  parameters.attr.st_ino = ToShownInode(attributes.st_ino, attributes.st_dev);
  return parameters;
}

Result<Entry> AfterRevokedNames(fuse_req_t request, Result<Entry> entry, bool is_getattr) {
  if (!entry || !S_ISDIR(entry->attributes.st_mode)) return entry;
  const InodeId directory(entry->attributes.st_ino);
  KernelLink& link = KernelLinkOf(request);
  LockingCall call = LockingCall::kNone;
  const auto may_give_up = [&, thread = KernelLink::CallingThread()] {
    if (is_getattr) call = FindLockingCall(thread);
    const bool has_retry = !link.retries().IsRetrying(thread) && !link.nodes().HasOffer(thread);
    return call == LockingCall::kByDescriptor || (call == LockingCall::kByPath && has_retry);
  };
  const Result<Duration> expired = link.expirer().AwaitExpired(directory, may_give_up);
  if (call != LockingCall::kByDescriptor) RETURN_IF_ERROR(expired);
  // Attributes without a timeout admit only this call, so the next path waits again.
  const Duration waited = expired.value_or(std::max(entry->valid, entry->name_valid));
  for (Duration* timeout : {&entry->valid, &entry->name_valid})
    *timeout = std::max(*timeout - waited, Duration::zero());
  return entry;
}

void RevokeFileNames(fuse_req_t request) {
  KernelLinkOf(request).expirer().RevokeFiles();
}

void ReplyStatus(fuse_req_t request, const Status& status) {
  fuse_reply_err(request, ErrnoFromCode(status.code()));
}

void ReplyEntry(fuse_req_t request, const Result<Entry>& entry) {
  if (!entry.has_value()) return ReplyStatus(request, entry.error());
  ReplyWithNode(request, entry->attributes.st_ino, *entry, Duration::zero());
}

void ReplyEntry(fuse_req_t request, const DirectoryNodes::Lookup& lookup,
                const Result<Entry>& entry, Duration name_timeout) {
  if (!entry.has_value()) return ReplyStatus(request, entry.error());
  KernelLink& link = KernelLinkOf(request);
  const InodeId inode(entry->attributes.st_ino);
  if (!S_ISDIR(entry->attributes.st_mode)) {
    link.nodes().Vacate(lookup.place);
    ReplyWithNode(request, inode.value, *entry, name_timeout);
    return;
  }
  const DirectoryNodes::Choice choice = link.nodes().Choose(lookup, inode);
  link.nodes().SetAttributes(choice.node, entry->attributes);
  for (const NodeId parent : choice.old_parents) link.ForgetNodeAttributes(parent);
  if (!ReplyWithNode(request, choice.node, *entry, name_timeout)) {
    link.nodes().Forget(choice.node, 1);
  }
}

double AttributeTimeout(fuse_req_t request, const Entry& entry) {
  const bool is_watched = KernelLinkOf(request).nodes().IsWatched(KernelLink::RequestNode());
  return is_watched ? 0 : Seconds(entry.valid);
}

void ReplyAttributes(fuse_req_t request, const Result<Entry>& entry) {
  if (!entry.has_value()) return ReplyStatus(request, entry.error());
  KernelLinkOf(request).nodes().SetAttributes(KernelLink::RequestNode(), entry->attributes);
  const struct stat shown = EntryParameters(entry->attributes).attr;
  fuse_reply_attr(request, &shown, AttributeTimeout(request, *entry));
}

}  // namespace cairn::fuse
