// Callbacks about ranges of open files. The kernel has checked modes, signs and the right to write.
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/open_handle.h"

namespace cairn::fuse {

namespace {

void Allocate(fuse_req_t request, fuse_ino_t inode, int mode, off_t offset, off_t length,
              fuse_file_info* file) {
  const Status allocated =
      FileSystemOf(request).Allocate(fuse_req_ctx(request)->uid, FileOf(request, file), mode,
                                     static_cast<uint64_t>(offset), static_cast<uint64_t>(length));
  NoteWritten(request, inode);
  ReplyStatus(request, allocated);
}

void Seek(fuse_req_t request, fuse_ino_t, off_t offset, int whence, fuse_file_info* file) {
  const Result<uint64_t> found = FileSystemOf(request).Seek(
      FileOf(request, file), static_cast<uint64_t>(offset), whence);
  if (!found.has_value()) return ReplyStatus(request, found.error());
  fuse_reply_lseek(request, static_cast<off_t>(*found));
}

void CopyRange(fuse_req_t request, fuse_ino_t origin, off_t source_offset, fuse_file_info* source,
               fuse_ino_t inode, off_t offset, fuse_file_info* file, size_t length, int) {
  NoteRead(request, origin, *HandleOf(request, source));
  const MountedFileSystem::FileRange from{FileOf(request, source),
                                          static_cast<uint64_t>(source_offset), length};
  const Result<uint64_t> copied = FileSystemOf(request).CopyRange(
      fuse_req_ctx(request)->uid, from, FileOf(request, file), static_cast<uint64_t>(offset));
  ScopesOf(request).OnRead(CallingActor(), InodeOf(origin), from, /*is_copy=*/true);
  NoteWritten(request, inode);
  if (!copied.has_value()) return ReplyStatus(request, copied.error());
  fuse_reply_write(request, *copied);
}

}  // namespace

void AddRangeOperations(fuse_lowlevel_ops& operations) {
  operations.fallocate = Allocate;
  operations.lseek = Seek;
  operations.copy_file_range = CopyRange;
}

}  // namespace cairn::fuse
