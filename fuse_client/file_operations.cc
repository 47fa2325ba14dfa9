// Callbacks of open files.
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <utility>
#include <vector>

#include "client/file_locks.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/open_handle.h"
#include "fuse_client/thread_activity.h"

namespace cairn::fuse {

namespace {

void PutHandle(fuse_req_t request, MountedFileSystem::Opened& opened, fuse_file_info* file) {
  const bool is_writable = (file->flags & O_ACCMODE) != O_RDONLY;
  const OpenFilePtr open_file = std::move(opened.file);  // The release may overtake the caller.
  file->fh = ContextOf(request).open_files.Add(
      std::make_shared<Handle>(open_file, is_writable, ScopesOf(request).Now(opened.entry)));
  FileSystemOf(request).RecordOpen(file->fh, open_file, KernelLink::CallingRequest());
  // Cached pages would hide that a job reads an incomplete file.
  file->keep_cache =
      opened.entry.keep_cache && (is_writable || !opened.entry.is_incomplete) ? 1 : 0;
  const fuse_ino_t inode = opened.entry.attributes.st_ino;
  if (is_writable) NoteWritten(request, inode, /*changes_bytes=*/false);
  if (is_writable && opened.entry.attributes.st_size == 0)
    ScopesOf(request).OnOpenedEmpty(InodeOf(inode), /*is_new=*/(file->flags & O_CREAT) != 0);
  if ((file->flags & O_ACCMODE) != O_RDWR) return;
  if (opened.entry.is_incomplete)
    ScopesOf(request).OnOpenedReadWrite(CallingActor(), InodeOf(inode));
  ScopesOf(request).OnOpenedMappable(file->fh, CallingActor(), InodeOf(inode));
}

// Also called when the reply to an open was refused (the caller was killed): no release will come.
std::shared_ptr<void> CloseHandle(MountContext& mount, const fuse_file_info* file) {
  mount.scopes.OnReleased(file->fh);
  mount.files.Release(mount.open_files.Find(file->fh)->file);
  return mount.open_files.Release(file->fh);
}

// After ESTALE the kernel looks the name up and opens it.
void HaveItLookedUp(fuse_req_t request, OpenFilePtr file) {
  FileSystemOf(request).Release(std::move(file));
  fuse_reply_err(request, ESTALE);
}

// Groups matter to the directory's owner only if the file is to lend its group, or if it exists.
Result<MountedFileSystem::Opened> CreateNamed(fuse_req_t request, InodeId parent, const char* name,
                                              uint32_t bits, int flags) {
  MountedFileSystem& files = FileSystemOf(request);
  if ((bits & S_ISGID) == 0 && IsByOwnerOf(request, parent)) {
    auto made = files.Create(CallerWithoutGroups(request), parent, name, bits, flags | O_EXCL);
    const ErrorCode code = made ? ErrorCode::kOk : made.error().code();
    if (code != ErrorCode::kExists && code != ErrorCode::kAccessDenied) return made;
  }
  return files.Create(CallerOf(request), parent, name, bits, flags);
}

// Otherwise the kernel asks for them at once, to check the permissions.
void CacheAttributesOfNewFile(MountContext& mount, InodeId inode, fuse_entry_param& parameters) {
  CreatedInodes& created = mount.link->created();
  if (!created.Announce(inode, KernelLink::CallingThread())) return;
  const std::optional<Entry> entry = mount.files.FindLeasedNewFile(inode);
  if (!entry || !created.Confirm(inode)) return;
  parameters = EntryParameters(entry->attributes);
  parameters.attr_timeout = Seconds(entry->valid);
}

void Create(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode,
            fuse_file_info* file) {
  MountedFileSystem& files = FileSystemOf(request);
  const uint32_t bits = mode & 07777u;
  Result<MountedFileSystem::Opened> opened =
      std::string_view(name) == kNoName
          ? files.CreateUnnamed(CallerOf(request), InodeOf(parent), bits, file->flags)
          : CreateNamed(request, InodeOf(parent), name, bits, file->flags);
  if (!opened.has_value()) return ReplyStatus(request, opened.error());
  DeletionsOf(request).OnCreated(KernelLink::CallingThread(), InodeOf(parent), name);
  // Another mount has made the name since the kernel looked, for a file that programs here have
  // open. The kernel would believe the size in this answer although the file may have grown since,
  // and cut its pages there with all that was stored in them.
  if (opened->was_open) return HaveItLookedUp(request, std::move(opened->file));
  const InodeId inode(opened->entry.attributes.st_ino);
  BeforeOpenReply(request, inode);
  fuse_entry_param parameters = EntryParameters(opened->entry.attributes);
  if (!opened->is_new) parameters.generation = ChooseGeneration(request, inode);
  MountContext& mount = ContextOf(request);
  PutHandle(request, *opened, file);
  if (opened->is_new) CacheAttributesOfNewFile(mount, inode, parameters);
  const bool is_accepted = fuse_reply_create(request, &parameters, file) == 0;
  mount.link->created().OnReplied(inode, is_accepted && parameters.attr_timeout > 0);
  if (!is_accepted) CloseHandle(mount, file);
}

void Open(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  // A lookup gives the kernel a new inode. The open itself may be the first to notice the loss.
  const auto has_dead_mappers = [&] { return !FindDeadMappers(request, InodeOf(inode)).empty(); };
  if (has_dead_mappers()) return ReplyStatus(request, {ErrorCode::kStaleHandle, "dead mapping"});
  MountedFileSystem& files = FileSystemOf(request);
  Result<MountedFileSystem::Opened> opened =
      files.Open(CallerOf(request), InodeOf(inode), file->flags);
  if (!opened.has_value()) return ReplyStatus(request, opened.error());
  if (has_dead_mappers()) return HaveItLookedUp(request, std::move(opened->file));
  if ((file->flags & O_ACCMODE) == O_RDONLY)
    ScopesOf(request).OnOpenedInput(CallingActor(), *opened);
  BeforeOpenReply(request, InodeOf(inode));
  MountContext& mount = ContextOf(request);
  PutHandle(request, *opened, file);
  if (fuse_reply_open(request, file) != 0) CloseHandle(mount, file);
}

// If read-ahead is refused, the kernel asks for single pages while their thread waits.
Status AdmitPages(fuse_req_t request, const MountedFileSystem::FileRange& range,
                  const fuse_file_info* file) {
  const auto may_be_fault = [size = range.length, file] {
    return (file->flags & (O_ACCMODE | O_DIRECT)) == O_RDWR &&
           MayBeInPageFault(KernelLink::CallingThread(),
                            std::cmp_less_equal(size, ::getpagesize()));
  };
  return FileSystemOf(request).AdmitMappedPages(range, may_be_fault);
}

// The kernel takes the first short reply for the end of the file, and ignores those to the requests
// beside it. If it has missed a truncation, it would show zeros up to there. So its read-ahead must
// not succeed beyond the end.
bool ReadsAheadBeyondEnd(fuse_req_t request, const MountedFileSystem::FileRange& range, size_t size,
                         const fuse_file_info* file) {
  const bool is_read_ahead =
      (file->flags & O_DIRECT) == 0 && std::cmp_greater(size, ::getpagesize());
  if (!is_read_ahead || range.offset == 0) return false;
  const auto before = FileSystemOf(request).Read(range.file, range.offset - 1, 1);
  return before.has_value() && before->empty();
}

void Read(fuse_req_t request, fuse_ino_t inode, size_t size, off_t offset, fuse_file_info* file) {
  const std::shared_ptr<Handle> handle = HandleOf(request, file);
  NoteRead(request, inode, *handle);
  const MountedFileSystem::FileRange range{handle->file, static_cast<uint64_t>(offset), size};
  if (const Status admitted = AdmitPages(request, range, file); !admitted.ok())
    return ReplyStatus(request, admitted);
  Result<std::vector<Payload>> slices = FileSystemOf(request).Read(range.file, range.offset, size);
  if (!slices.has_value()) return ReplyStatus(request, slices.error());
  if (slices->empty() && ReadsAheadBeyondEnd(request, range, size, file)) {
    fuse_reply_err(request, ENODATA);
    return;
  }
  ScopesOf(request).OnRead(CallingActor(), InodeOf(inode), range);
  std::vector<iovec> pieces;
  pieces.reserve(slices->size());
  for (const Payload& slice : *slices) {
    pieces.push_back({const_cast<std::byte*>(slice.bytes().data()), slice.size()});
  }
  fuse_reply_iov(request, pieces.data(), static_cast<int>(pieces.size()));
}

// A page may hold the stores of a dead mapping, and is then lost with that mapping's descriptor.
// Nobody may ask /proc who maps the file, because munmap(2) blocks that while it awaits this write.
OpenFilePtr FileOfPage(fuse_req_t request, InodeId inode, const fuse_file_info* file) {
  MountContext& mount = ContextOf(request);
  const std::vector<uint64_t> dead = mount.files.ListDeadMappableHandles(inode);
  const bool is_suspect = mount.generations.NeedsCheck(inode, dead);
  const std::shared_ptr<Handle> handle = is_suspect ? mount.open_files.Find(dead.back()) : nullptr;
  return handle != nullptr ? handle->file : FileOf(request, file);
}

void Write(fuse_req_t request, fuse_ino_t inode, const char* data, size_t size, off_t offset,
           fuse_file_info* file) {
  const int flags = file->writepage != 0 ? kOfPage : file->flags;
  const OpenFilePtr open =
      flags == kOfPage ? FileOfPage(request, InodeOf(inode), file) : FileOf(request, file);
  Status status = FileSystemOf(request).Write(fuse_req_ctx(request)->uid, open,
                                              static_cast<uint64_t>(offset),
                                              std::as_bytes(std::span(data, size)), flags);
  flags == kOfPage ? ScopesOf(request).OnPageWritten(InodeOf(inode)) : NoteWritten(request, inode);
  if (!status.ok()) return ReplyStatus(request, status);
  fuse_reply_write(request, size);
}

// Of each close(2), whoever else has the file open; with it go the locks of the process.
void Flush(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  MountedFileSystem& files = FileSystemOf(request);
  const std::shared_ptr<Handle> handle = HandleOf(request, file);
  const OpenFilePtr& open = handle->file;
  const bool is_writable = handle->is_writable;
  if (!is_writable)
    ScopesOf(request).OnClosedInput(file->fh, CallingActor(), InodeOf(inode), handle->opened,
                                    handle->was_read);
  if (is_writable) ScopesOf(request).OnClosedOutput(InodeOf(inode));
  const Status flushed = files.Flush(open);
  files.locks().ReleaseOwner(open, file->lock_owner);
  DeletionsOf(request).OnClosed(KernelLink::CallingThread(), InodeOf(inode), is_writable);
  ReplyStatus(request, flushed);
}

void Sync(fuse_req_t request, fuse_ino_t, int only_data, fuse_file_info* file) {
  MountedFileSystem& files = FileSystemOf(request);
  const std::shared_ptr<Handle> handle = HandleOf(request, file);
  if (!handle->is_writable) AwaitReleases(request);
  ReplyStatus(request, only_data != 0 ? files.Fdatasync(handle->file) : files.Fsync(handle->file));
}

void Release(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  ScopesOf(request).OnReleased(file->fh);  // The lock's next holder needs the history.
  FileSystemOf(request).locks().ReleaseFile(FileOf(request, file));
  KernelLinkOf(request).calls().KeepForAbandoned(
      InodeOf(inode), CloseHandle(ContextOf(request), file));
  fuse_reply_err(request, 0);
}

}  // namespace

void AddFileOperations(fuse_lowlevel_ops& operations) {
  operations.create = Create;
  operations.open = Open;
  operations.read = Read;
  operations.write = Write;
  operations.flush = Flush;
  operations.fsync = Sync;
  operations.release = Release;
}

}  // namespace cairn::fuse
