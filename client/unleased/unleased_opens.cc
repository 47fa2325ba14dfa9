#include "client/unleased/unleased_opens.h"

#include <unistd.h>

#include <algorithm>
#include <mutex>

#include "client/metadata/conversions.h"
#include "client/read/hole_finder.h"
#include "client/unleased/unleased_names.h"
#include "common/backoff.h"
#include "common/retry.h"
#include "namespace/pools.h"
#include "permissions/access.h"

namespace cairn::client {
namespace {

constexpr Duration kBackgroundLeaseTimeout = std::chrono::seconds(2);
constexpr Duration kLongestMapPeek = std::chrono::seconds(2);

Status HasThawed() {
  return {ErrorCode::kWouldBlock, "the directory tree has been thawed"};
}

}  // namespace

// All handles of a file share this.
struct UnleasedOpens::OpenInode {
  explicit OpenInode(const PeekedPtr& inode)
      : pages(std::make_shared<KernelPages>(inode->id())),
        version(inode->version()),
        newest(inode) {}

  void Learn(const PeekedPtr& inode) {
    const absl::MutexLock lock(&mu);
    if (inode->HasContents() && inode->version() >= newest->version()) newest = inode;
  }
  // As on a disk, a small file can be read after it was removed. Returns null for a large one.
  PeekedPtr AfterRemoval() {
    const absl::MutexLock lock(&mu);
    return newest->entry.token().empty() ? newest : nullptr;
  }

  const KernelPagesPtr pages;
  std::atomic<uint64_t> version;  // The kernel's pages are not older than this.
  absl::Mutex mu;
  std::shared_ptr<ImmutableFile> file ABSL_GUARDED_BY(mu);
  PeekedPtr newest ABSL_GUARDED_BY(mu);  // It has the contents.
};

class UnleasedOpens::Handle final : public OpenFile {
 public:
  Handle(const Identity& who, PeekedPtr peeked, int open_flags)
      : OpenFile(peeked->id(), kUnleased, open_flags),
        opener{who.uid, who.gid, who.groups},
        opened(std::move(peeked)) {}
  static Handle& Of(const OpenFilePtr& file) { return static_cast<Handle&>(*file); }

  bool HasThawed() const { return opened->stamp.promise != nullptr && !opened->stamp.IsValid(); }
  bool NeedsLease() const { return has_lease || HasThawed(); }

  const Identity opener;
  const PeekedPtr opened;
  std::shared_ptr<OpenInode> shared;  // Open sets this and the next.
  SessionId held_under;               // It is 0 if the leader does not keep the file for it.
  ReadaheadPolicy readahead;
  std::atomic<bool> was_read{false};
  std::atomic<bool> has_lease{false};
  std::once_flag pages_dropped;  // That is asked for once, after the thaw.
  absl::Mutex mu;                // It is held while the lease is asked for.
  OpenFilePtr leased ABSL_GUARDED_BY(mu);
  bool is_released ABSL_GUARDED_BY(mu) = false;
};

// ---- Opening and closing ----

Result<PeekedPtr> UnleasedOpens::FindContents(const Identity& who, InodeId inode,
                                              bool is_cache_suspect,
                                              std::optional<Deadline> deadline) {
  PeekedPtr found = parts_.tree.cache().Find(inode);
  const bool is_usable =
      !is_cache_suspect && found != nullptr && found->stamp.IsValid() && found->HasContents() &&
      (found->entry.token().empty() || found->reader == parts_.tree.parts().session.Current());
  if (!is_usable) {
    v1::PeekRequest request;
    *request.mutable_caller() = ToCaller(who);
    request.set_inode(inode.value);
    request.set_wants_contents(true);
    if (!deadline) deadline = Deadline::After(parts_.read.timeout);
    ASSIGN_OR_RETURN(found, MemberOf(parts_.tree.Fetch(std::move(request), *deadline),
                                     &PeekedTree::Answer::inode));
  }
  if (!found->HasContents()) return Fail(ErrorCode::kAccessDenied, "inode {}", inode);
  if (IsChunkSize(found->entry.file().layout().chunk_size())) return found;
  return Fail(ErrorCode::kCorruption, "inode {} has no valid chunk size", inode);
}

Result<MountedFileSystem::Opened> UnleasedOpens::Open(const Identity& who, InodeId inode,
                                                      int flags) {
  const HandlePtr pin = FindPin(inode);
  Result<PeekedPtr> contents = FindContents(who, inode, /*is_cache_suspect=*/false);
  if (pin != nullptr && !contents && contents.error().code() == ErrorCode::kStaleHandle) {
    if (PeekedPtr last = pin->shared->AfterRemoval()) contents = std::move(last);
  }
  RETURN_IF_ERROR(contents);
  const PeekedPtr& found = *contents;
  v1::InodeRecord record;
  *record.mutable_attributes() = found->entry.attributes();
  RETURN_IF_ERROR(CheckOpen(record, ToCaller(who), static_cast<uint32_t>(flags)));
  const auto handle = std::make_shared<Handle>(who, found, flags);
  // A file that is not frozen may be replaced while it is read. A small one is here as a whole.
  if (parts_.tree.may_lag() && !found->entry.token().empty()) {
    Session& session = parts_.tree.parts().session;
    if (session.opens().Begin(inode, Deadline::After(kLongestMapPeek)).ok()) {
      handle->held_under = session.Current();
      const bool is_held = pin != nullptr && pin->held_under == handle->held_under;
      if (Status held = parts_.tree.Hold(inode, ToCaller(who), is_held); !held.ok()) {
        session.Release(handle->held_under, inode);
        return Fail(std::move(held));
      }
      session.opens().OnOpened(handle->held_under, inode);
    }
  }
  AddHandle(handle);
  Entry entry = EntryOfPeeked(*found, Stamp());
  entry.keep_cache = found->has_current_pages;
  return MountedFileSystem::Opened{entry, handle};
}

void UnleasedOpens::AddHandle(const HandlePtr& handle) {
  {
    const absl::MutexLock lock(&mu_);
    std::vector<HandlePtr>& all = handles_[handle->inode];
    handle->shared =
        all.empty() ? std::make_shared<OpenInode>(handle->opened) : all.front()->shared;
    all.push_back(handle);
    ++count_;
  }
  handle->shared->Learn(handle->opened);
}

void UnleasedOpens::Save(const OpenFilePtr& file, v1::SavedDescriptor& saved) {
  Handle& handle = Handle::Of(file);
  *saved.mutable_opener() = ToCaller(handle.opener);
  saved.set_is_held(handle.held_under != SessionId());
  const absl::MutexLock lock(&handle.shared->mu);
  *saved.mutable_unleased() = handle.shared->newest->entry;
}

OpenFilePtr UnleasedOpens::Restore(const Identity& opener, const v1::SavedDescriptor& saved) {
  const auto peeked = std::make_shared<PeekedInode>();
  peeked->entry = saved.unleased();
  if (!parts_.tree.may_lag()) peeked->stamp.promise = std::make_shared<Promise>();
  const auto handle = std::make_shared<Handle>(opener, peeked, saved.flags());
  if (saved.is_held()) {
    Session& session = parts_.tree.parts().session;
    handle->held_under = session.Current();
    session.opens().Retain(handle->inode);
  }
  AddHandle(handle);
  handle->shared->version = 0;  // The kernel's pages may be older than the entry.
  return handle;
}

OpenFilePtr UnleasedOpens::Release(const OpenFilePtr& file) {
  if (file->session != kUnleased) return file;
  Handle& handle = Handle::Of(file);
  {
    const absl::MutexLock lock(&mu_);
    const auto all = handles_.find(file->inode);
    std::erase(all->second, file);
    if (all->second.empty()) handles_.erase(all);
    --count_;
  }
  {
    const absl::MutexLock lock(&handle.shared->mu);
    if (handle.shared->file != nullptr) handle.shared->file->reader().Release(handle.readahead);
  }
  if (handle.held_under != SessionId()) {
    parts_.tree.parts().session.Release(handle.held_under, file->inode);
  }
  const absl::MutexLock lock(&handle.mu);
  handle.is_released = true;
  return std::move(handle.leased);
}

// ---- Reading ----

void UnleasedOpens::NoteVersion(OpenInode& open, uint64_t version) {
  if (open.version.exchange(version) != version) parts_.kernel.OnPagesWithoutLease(open.pages);
}

Result<std::shared_ptr<ImmutableFile>> UnleasedOpens::FileOf(Handle& handle,
                                                             bool is_cache_suspect) {
  if (handle.NeedsLease()) return Fail(HasThawed());
  // The kernel has dropped older pages before it has let the program read.
  handle.opened->has_current_pages = true;
  OpenInode& open = *handle.shared;
  Result<PeekedPtr> found = FindContents(handle.opener, handle.inode, is_cache_suspect);
  if (!found && found.error().code() == ErrorCode::kStaleHandle) {
    if (PeekedPtr last = open.AfterRemoval()) found = std::move(last);
  }
  RETURN_IF_ERROR(found);
  open.Learn(*found);
  const PeekedInode& inode = **found;
  NoteVersion(open, inode.version());
  const SessionId session = parts_.tree.parts().session.Current();
  const absl::MutexLock lock(&open.mu);
  if (open.file == nullptr || is_cache_suspect || open.file->version() != inode.version() ||
      open.file->session() != session) {
    open.file =
        std::make_shared<ImmutableFile>(parts_.read, inode.entry, session, inode.stamp.quiet_since);
  }
  return open.file;
}

Status UnleasedOpens::RefreshMap(const ImmutableFile& file, Deadline deadline) {
  const auto peek = [&](const v1::FetchMapRequest& wanted) -> Result<v1::ClusterMap> {
    v1::PeekRequest request;
    request.set_inode(file.id().value);
    *request.mutable_map() = wanted;
    ASSIGN_OR_RETURN(PeekedTree::Answer answer, parts_.tree.Fetch(std::move(request), deadline));
    return std::move(*answer.response.mutable_map());
  };
  return parts_.map.Refresh(SystemClock().Now(), file.LayoutForRead(0), deadline, peek);
}

Result<std::vector<Payload>> UnleasedOpens::Read(const OpenFilePtr& file, uint64_t offset,
                                                 size_t length) {
  Handle& handle = Handle::Of(file);
  const Deadline deadline = Deadline::After(parts_.read.timeout);
  Backoff backoff;
  for (bool has_failed = false;; has_failed = true) {
    ASSIGN_OR_RETURN(const std::shared_ptr<ImmutableFile> version, FileOf(handle, has_failed));
    const bool lacks_map =
        version->HasChunks() && parts_.map.GetGroup(version->LayoutForRead(0), 0) == PgId();
    if (has_failed || lacks_map) {
      const Status mapped = RefreshMap(*version, Earlier(deadline, kLongestMapPeek));
      if (NeedsLease(mapped)) return Fail(mapped);
    }
    if (!handle.was_read.exchange(true)) {
      parts_.readahead.OnFirstRead(handle.opener, handle, version->reader(),
                                   [&](uint64_t number) { return number == version->version(); });
    }
    Result<std::vector<Payload>> bytes = version->reader().Read(handle.readahead, offset, length);
    if (handle.NeedsLease()) return Fail(HasThawed());
    if (bytes) return bytes;
    // A missing chunk, or a lost session, may only mean that the entry is outdated.
    const ErrorCode code = bytes.error().code();
    const bool may_pass = IsRetryable(bytes.error().code()) || !has_failed;
    if (!may_pass || !backoff.Sleep(deadline)) return bytes;
    if (code == ErrorCode::kFenced) parts_.tree.parts().session.Lost(version->session());
  }
}

std::optional<PrefetchTarget> UnleasedOpens::FindPrefetchTarget(const Identity& who, InodeId inode,
                                                                Deadline deadline) {
  const PeekedPtr found =
      FindContents(who, inode, /*is_cache_suspect=*/false, deadline).value_or(nullptr);
  if (found == nullptr || !CheckAccess(found->entry.attributes(), ToCaller(who), kMayRead).ok()) {
    return std::nullopt;
  }
  // A prefetch would ask the leader for a missing map, and there may be no leader.
  if (parts_.map.GetGroup(found->entry.file().layout(), 0) == PgId()) return std::nullopt;
  return PrefetchTarget{found->entry, found->reader, found->stamp.quiet_since,
                        [stamp = found->stamp] { return stamp.IsValid(); }};
}

// Without an answer of the chunkservers, all of the file counts as data.
Result<uint64_t> UnleasedOpens::Seek(const OpenFilePtr& file, uint64_t offset, int whence) {
  const HoleFinder holes(parts_.read.chunks, kLongestMapPeek);
  for (bool was_refused = false;; was_refused = true) {
    ASSIGN_OR_RETURN(const std::shared_ptr<ImmutableFile> version,
                     FileOf(Handle::Of(file), was_refused));
    Result<uint64_t> found =
        whence == SEEK_DATA ? holes.NextData(*version, offset) : holes.NextHole(*version, offset);
    if (found || found.error().code() == ErrorCode::kBeyondEnd) return found;
    if (was_refused || found.error().code() != ErrorCode::kTokenRefused) {
      return whence == SEEK_DATA ? offset : version->Size();
    }
  }
}

std::vector<UnleasedOpens::HandlePtr> UnleasedOpens::HandlesOf(InodeId inode) {
  if (count_ == 0) return {};
  const absl::MutexLock lock(&mu_);
  const auto found = handles_.find(inode);
  return found == handles_.end() ? std::vector<HandlePtr>() : found->second;
}

UnleasedOpens::HandlePtr UnleasedOpens::FindPin(InodeId inode) {
  for (const HandlePtr& handle : HandlesOf(inode)) {
    if ((handle->flags & kOpenToPin) != 0) return handle;
  }
  return nullptr;
}

void UnleasedOpens::BeforeShowing(InodeId inode) {
  if (!parts_.tree.may_lag()) return;
  const std::vector<HandlePtr> handles = HandlesOf(inode);
  const PeekedPtr shown = handles.empty() ? nullptr : parts_.tree.cache().Find(inode);
  if (shown == nullptr) return;
  handles.front()->shared->Learn(shown);
  NoteVersion(*handles.front()->shared, shown->version());
  parts_.kernel.BeforeGetAttributes(*handles.front()->shared->pages);
}

Result<Entry> UnleasedOpens::AttributesAfterRemoval(InodeId inode) {
  const std::vector<HandlePtr> handles = HandlesOf(inode);
  const PeekedPtr last = handles.empty() ? nullptr : handles.front()->shared->AfterRemoval();
  if (last == nullptr) return Fail(ErrorCode::kStaleHandle, "inode {} no longer exists", inode);
  Entry entry = EntryOfPeeked(*last, Stamp());
  entry.attributes.st_nlink = 0;
  return entry;
}

// ---- Getting a lease ----

Result<OpenFilePtr> UnleasedOpens::Lease(Handle& handle, Duration timeout) {
  if (parts_.tree.may_lag())
    return Fail(ErrorCode::kReadOnly, "a mount with bounded or eventual consistency is read-only");
  const absl::MutexLock lock(&handle.mu);
  if (handle.is_released) return Fail(ErrorCode::kStaleHandle, "the file was closed");
  if (handle.leased == nullptr) {
    ASSIGN_OR_RETURN(handle.leased, parts_.open_leased(handle.opener, handle.inode, handle.flags,
                                                       Deadline::After(timeout)));
    handle.has_lease = true;
  }
  return handle.leased;
}

Result<OpenFilePtr> UnleasedOpens::Leased(const OpenFilePtr& file) {
  if (file->session != kUnleased) return file;
  return Lease(Handle::Of(file), parts_.read.timeout);
}

OpenFilePtr UnleasedOpens::LeasedIfAny(const OpenFilePtr& file) {
  if (file->session != kUnleased || !Handle::Of(file).has_lease) return file;
  Handle& handle = Handle::Of(file);
  const absl::MutexLock lock(&handle.mu);
  return handle.leased == nullptr ? file : handle.leased;
}

void UnleasedOpens::DropPagesIfThawed(Handle& handle) {
  if (!handle.HasThawed()) return;
  std::call_once(handle.pages_dropped,
                 [&] { parts_.kernel.OnPagesWithoutLease(handle.shared->pages); });
}

// If the file is gone, or may no longer be opened, its reads fail by themselves.
Status UnleasedOpens::LeaseIfThawed(InodeId inode, Duration timeout) {
  for (const HandlePtr& handle : HandlesOf(inode)) {
    if (!handle->HasThawed()) continue;
    DropPagesIfThawed(*handle);
    const Result<OpenFilePtr> leased = Lease(*handle, timeout);
    if (!leased && IsTransient(leased.error().code())) return leased.error();
    parts_.kernel.BeforeGetAttributes(*handle->shared->pages);
  }
  return OkStatus();
}

// The pages go first, because a mount that is cut off gets no lease.
void UnleasedOpens::LeaseAllThawed() {
  std::vector<InodeId> inodes;
  {
    const absl::MutexLock lock(&mu_);
    for (const auto& [inode, handles] : handles_) inodes.push_back(inode);
  }
  for (const InodeId inode : inodes) {
    for (const HandlePtr& handle : HandlesOf(inode)) DropPagesIfThawed(*handle);
  }
  const auto fails = [this](InodeId inode) {
    return !LeaseIfThawed(inode, kBackgroundLeaseTimeout).ok();
  };
  // Only one thread at a time waits for the leader, so that the other can renew the promises.
  const bool is_alone = !is_leasing_.exchange(true);
  const bool is_done = is_alone && std::ranges::none_of(inodes, fails);
  if (is_alone) is_leasing_ = false;
  if (is_done || is_retry_due_.exchange(true)) return;
  parts_.tree.parts().pool.RunAfter(kBackgroundLeaseTimeout, [this] {
    is_retry_due_ = false;
    LeaseAllThawed();
  });
}

}  // namespace cairn::client
