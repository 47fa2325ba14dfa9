// The calls of a mount that involve several of its parts.
#include <fcntl.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "cairn/v1/mirrors.pb.h"
#include "client/mount.h"

namespace cairn::client {
namespace {

// The snapshots of a mirror's backup commands all have one name (decision 0069).
bool ReusesSnapshotName(uint32_t method, std::string_view bytes) {
  v1::AdvanceMirrorRequest request;
  return method == v1::FILES_ADVANCE_MIRROR &&
         request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
         request.has_take() && request.take().suffix().empty();
}

}  // namespace

Result<Entry> Mount::Shown(Result<Entry> entry) {
  if (!entry) return entry;
  const InodeId inode(entry->attributes.st_ino);
  const BootTime began = clock_.Now();
  if (entry->is_frozen && peeked_.Enter(inode)) (void)unleased_names_.Space(inode);
  RETURN_IF_ERROR(unleased_opens_.LeaseIfThawed(inode, options_.timeout));
  unleased_opens_.BeforeShowing(inode);
  const Duration spent = clock_.Now() - began;
  for (Duration* timeout : {&entry->valid, &entry->name_valid}) {
    *timeout = std::max(*timeout - spent, Duration::zero());
  }
  return entry;
}

Result<Entry> Mount::Lookup(const Identity& who, InodeId parent, std::string_view name) {
  const auto unleased = [&]() -> Result<Entry> {
    Result<Entry> entry = unleased_names_.Lookup(who, parent, name);
    if (name != kSnapshotsName || MayLag()) return entry;
    if (entry && !IsInSnapshot(InodeId(entry->attributes.st_ino))) return entry;
    return Fail(ErrorCode::kWouldBlock, "the snapshots of a frozen tree are not frozen");
  };
  return Shown(Either(parent, unleased, [&] {
    Result<Entry> entry = Noted(parent, name, metadata_operations_.Lookup(who, parent, name));
    work_.OnSeen(who.uid, parent, name);
    return entry;
  }));
}

Result<PinnedInodePtr> Mount::LookupAndPin(const Identity& who, InodeId parent,
                                           std::string_view name) {
  const auto lookup = [this, who, parent, text = std::string(name)] {
    return MayLag() ? Shown(unleased_names_.FetchEntry(who, parent, text))
                    : Lookup(who, parent, text);
  };
  return PinByName(*this, who, {lookup, std::bind_front(&Mount::Hold, this, who)},
                   Deadline::After(options_.timeout));
}

Result<std::shared_ptr<void>> Mount::Hold(const Identity& who, InodeId inode, int flags) {
  if (flags == O_WRONLY) RETURN_IF_ERROR(parts_.CheckWritable());
  (void)peeked_.ForgetIfThawed(inode);  // The name has just been looked up.
  const auto unleased = [&] { return unleased_opens_.Open(who, inode, flags | kOpenToPin); };
  const auto leased = [&] {
    const Deadline deadline = Deadline::After(options_.timeout);
    return Added(who, file_operations_.OpenForMount(who, inode, flags, deadline));
  };
  ASSIGN_OR_RETURN(const Opened opened, Either(inode, unleased, leased));
  return std::shared_ptr<void>(opened.file.get(),
                               [this, file = opened.file](void*) { Release(file); });
}

Result<Entry> Mount::GetAttributes(InodeId inode) {
  RETURN_IF_ERROR(unleased_opens_.LeaseIfThawed(inode, options_.timeout));
  const auto unleased = [&] {
    Result<Entry> entry = unleased_names_.GetAttributes(inode);
    if (entry || entry.error().code() != ErrorCode::kStaleHandle) return entry;
    return unleased_opens_.AttributesAfterRemoval(inode);
  };
  const auto leased = [&]() -> Result<Entry> {
    RETURN_IF_ERROR(reopener_.BeforeGetAttributes(inode));
    return metadata_operations_.GetAttributes(inode);
  };
  return Shown(Either(inode, unleased, leased));
}

Result<Mount::Opened> Mount::Open(const Identity& who, InodeId inode, int flags) {
  const auto leased = [&] {
    Result<Opened> opened = Added(who, file_operations_.Open(who, inode, flags));
    if (opened && mapped_holes_.IsRestricted(FileHandle::Of(opened->file).file()))
      opened->entry.keep_cache = false;
    if (opened) work_.OnSeen(who.uid, inode);
    if (opened && (flags & O_TRUNC) != 0) recorder_.OnAttributesChanged(who.uid, inode);
    return opened;
  };
  if ((flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0) return leased();
  readahead_.AwaitMetadata(inode);
  // After this error the kernel looks the whole path up again.
  if (peeked_.ForgetIfThawed(inode))
    return Fail(ErrorCode::kStaleHandle, "the directory tree has been thawed");
  return Either(inode, [&] { return unleased_opens_.Open(who, inode, flags); }, leased);
}

Result<OpenFilePtr> Mount::OpenLeased(const Identity& who, InodeId inode, int flags,
                                      Deadline deadline) {
  ASSIGN_OR_RETURN(const Opened opened,
                   Added(who, file_operations_.OpenForMount(who, inode, flags, deadline)));
  kernel_.OnPagesWithoutLease(FileHandle::Of(opened.file).file().pages());
  return opened.file;
}

void Mount::NoteName(InodeId parent, std::string_view name, const struct stat& attributes) {
  using enum KnownNames::Kind;
  const KnownNames::Kind file = attributes.st_nlink > 1 ? kFileWithLinks : kFile;
  session_.names().Note(InodeId(attributes.st_ino), parent, name,
                        S_ISDIR(attributes.st_mode) ? kDirectory : file);
}

Result<Entry> Mount::SetAttributesThrough(const Identity& who, FileHandle& handle,
                                          const AttributeChanges& change) {
  Identity bound = who;
  bound.check_change = [&]() -> Status {
    RETURN_IF_ERROR(session_.CheckAlive(handle.session, handle.inode));
    return who.check_change ? who.check_change() : OkStatus();
  };
  Result<Entry> entry = metadata_operations_.SetAttributesOf(bound, handle.inode, change);
  if (entry && change.size == 0) handle.OnEmptied();
  return entry;
}

Status Mount::Sync(const OpenFilePtr& file, SyncScope scope) {
  if (file->session == kUnleased || IsInSnapshot(file->inode)) return OkStatus();
  write_back_.BeforeFsync(file->inode);
  const uint64_t begun = work_.BeginSync(file->inode);
  const auto sync = [&](FileHandle& handle) -> Status {
    RETURN_IF_ERROR(session_.halted_users().Check(handle.opener().uid));
    Status lost = session_.halted_users().TakeLostChange(handle.opener().uid, handle.inode);
    RETURN_IF_ERROR(file_operations_.Fsync(handle, scope));
    return lost;
  };
  RETURN_IF_ERROR(reopener_.Run(file, sync));
  work_.EndSync(file->inode, begun);
  // `sync FILE` follows the writer's close, without which a crash would leave the file abandoned.
  if ((file->flags & O_ACCMODE) == O_RDONLY) {
    RETURN_IF_ERROR(
        selective_.ReportClosesAtOrBelow(file->inode, Deadline::After(options_.timeout)));
    RETURN_IF_ERROR(metadata_operations_.SyncChanges(file->inode, reopener_.Newest(file)->session));
  }
  return reopener_.CheckNothingLost(file);
}

Status Mount::FsyncDirectoryFor(InodeId inode, const DirectorySyncer& syncer) {
  RETURN_IF_ERROR(selective_.SyncClosedBelow(inode, syncer, options_.timeout));
  RETURN_IF_ERROR(selective_.ReportClosesAtOrBelow(inode, Deadline::After(options_.timeout)));
  RETURN_IF_ERROR(session_.halted_users().Check(syncer.uid));
  Status committed = metadata_operations_.SyncChanges(inode, SessionId());
  if (committed.ok()) committed = session_.halted_users().TakeLostChange(syncer.uid, inode);
  work_.Sweep();
  LossLog& losses = session_.losses();
  if (!losses.HasUntold()) return committed;
  const auto only_user = syncer.covers_all_users() ? std::nullopt : std::optional(syncer.uid);
  RETURN_IF_ERROR(losses.TakeUntoldBelow(inode, syncer.program(), only_user));
  return committed;
}

Status Mount::FlushAll(Deadline deadline) {
  const uint64_t losses = delegation_.losses();
  const Status written = FileWriter::FlushAll(files_.Dirty(), deadline);
  Status committed = delegation_.Flush(deadline);
  RETURN_IF_ERROR(written);
  if (delegation_.losses() == losses) return committed;
  return Status(ErrorCode::kIoError, "queued changes were lost with the session");
}

void Mount::CallFiles(const Identity& who, const CallOrigin& origin, uint32_t method,
                      std::string_view request, const FileCalls::Done& done) {
  if (MayLag() && ReusesSnapshotName(method, request)) {
    return done(Fail(ErrorCode::kInvalidArgument,
                     "backup commands require a mount with consistency=strong, because this one "
                     "could show them the previous snapshot"));
  }
  const auto admit = [&] { return internal::StatusOf(parts_.Admit(who)); };
  const auto finish = [this, method, done](Result<std::string> reply) {
    if (method == v1::FILES_REMOVE_SNAPSHOT) near_full_.NoteRelease();
    if (method == v1::FILES_READ_CHANGES && reply && MayLag()) {
      return pool_.RunAfter(feed_lag_.DelayOf(*reply), [done, reply] { done(reply); });
    }
    done(std::move(reply));
  };
  file_calls_.Call(*channels_, static_cast<v1::Method>(method), ToCaller(ForClusterVersion(who)),
                   origin, request, admit, finish);
}

Status Mount::Rename(const Identity& who, InodeId parent, std::string_view name, InodeId new_parent,
                     std::string_view new_name, uint32_t flags) {
  commits_.SendNow();
  const bool exchanges = (flags & RENAME_EXCHANGE) != 0;
  const auto source = [&] { return Lookup(who, parent, name); };
  const auto target = [&] { return Lookup(who, new_parent, new_name); };
  RETURN_IF_ERROR(selective_.SyncBeforeNaming(new_parent, new_name, source));
  if (exchanges) RETURN_IF_ERROR(selective_.SyncBeforeNaming(parent, name, target));
  RETURN_IF_ERROR(metadata_operations_.Rename(who, parent, name, new_parent, new_name, flags));
  work_.OnRenamed(session_.names().NoteRename(parent, name, new_parent, new_name, exchanges));
  work_.OnNameChanged(who.uid, parent, name, InodeId());
  work_.OnNameChanged(who.uid, new_parent, new_name, InodeId());
  return OkStatus();
}

Status Mount::Write(uint32_t uid, const OpenFilePtr& file, uint64_t offset,
                    std::span<const std::byte> data, int flags) {
  if (file->session == kUnleased) return Status(ErrorCode::kReadOnly, "the file is open read-only");
  Status written = reopener_.Run(file, [&](FileHandle& handle) {
    if (flags == kOfPage)
      mapped_holes_.BeforePageWrite(handle.file(), {offset, offset + data.size()});
    const bool is_synced = flags != kOfPage && (flags & O_DSYNC) != 0;
    if (is_synced) RecordWrite(uid, handle);
    const uint64_t begun = is_synced ? work_.BeginSync(handle.inode) : 0;
    Status status = file_operations_.Write(uid, handle, offset, data, flags);
    if (is_synced && status.ok() && work_.EndSync(handle.inode, begun)) return status;
    return Written(uid, handle, std::move(status));
  });
  if (written.ok()) return written;
  const OpenFilePtr newest = reopener_.Newest(file);
  kernel_.OnWriteFailed(*FileHandle::Of(newest).file().pages());
  if (flags == kOfPage) file_operations_.OnPageRefused(FileHandle::Of(newest), written);
  return written;
}

Status Mount::Flush(const OpenFilePtr& file) {
  if (file->session == kUnleased) return OkStatus();
  const OpenFilePtr handle = reopener_.Newest(file);
  const bool writes = (file->flags & O_ACCMODE) != O_RDONLY;
  const Status synced = writes ? selective_.SyncIfJob(FileHandle::Of(handle).writer()) : OkStatus();
  const Status flushed = file_operations_.Flush(FileHandle::Of(handle));
  // The kernel releases the handle only after close(2) has returned.
  if (writes) unsynced_.Track(FileHandle::Of(handle).writer());
  RETURN_IF_ERROR(flushed);
  RETURN_IF_ERROR(synced);
  return reopener_.CheckJobNotAbandoned(handle);
}

void Mount::Release(OpenFilePtr file) {
  recorder_.RemoveDescriptor(file);
  file = unleased_opens_.Release(file);
  if (file == nullptr) return;
  const OpenFilePtr handle = reopener_.Remove(file);
  // A mapping may have been written after the close.
  if ((file->flags & O_ACCMODE) == O_RDWR) unsynced_.Track(FileHandle::Of(handle).writer());
  file_operations_.Release(FileHandle::Of(handle));
}

}  // namespace cairn::client
