#include "client/range_operations.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "client/chunks/token_renewal.h"
#include "common/backoff.h"
#include "common/block_range.h"
#include "common/cluster_version.h"
#include "common/logging.h"
#include "namespace/snapshot_ids.h"

namespace cairn::client {

namespace {

// A long copy returns a short count, so that the caller can be interrupted between the parts.
constexpr uint64_t kMostCopiedAtOnce = 128u << 20;
constexpr uint64_t kMostFilledAtOnce = 1u << 30;
// An allocation of this size checks the free space first, so that it does not fill a disk in vain.
constexpr uint64_t kMuchRoom = 256u << 20;
// A clone may cost a flush of every disk, and a smaller file is copied as quickly.
constexpr uint64_t kLeastCloned = 16u << 20;
constexpr uint64_t kMostClonedAtOnce = (uint64_t{2} << 30) - kBlockSize;
static_assert(std::max(kMostCopiedAtOnce, kMostClonedAtOnce) <= INT32_MAX,
              "glibc 2.41 and 2.42 truncate the result of copy_file_range to an int");

Result<v1::WriteChunkRequest::Fill> FillOf(int mode) {
  switch (mode & ~FALLOC_FL_KEEP_SIZE) {
    case 0:
      return v1::WriteChunkRequest::FILL_ALLOCATE;
    case FALLOC_FL_ZERO_RANGE:
      return v1::WriteChunkRequest::FILL_ZERO;
    case FALLOC_FL_PUNCH_HOLE:
      if ((mode & FALLOC_FL_KEEP_SIZE) != 0) return v1::WriteChunkRequest::FILL_HOLE;
      break;
    default:
      break;
  }
  return Fail(ErrorCode::kNotSupported, "unsupported fallocate mode {:#x}", mode);
}

// Counts the bytes of [begin, end) that lie in chunks that were never written.
uint64_t NewBytes(const FileWriter& file, uint64_t begin, uint64_t end) {
  const uint32_t chunk_size = file.chunk_size();
  uint64_t bytes = end - begin;
  for (const auto& [first, after] : file.CommittedChunks().runs()) {
    const uint64_t from = std::clamp(first * chunk_size, begin, end);
    bytes -= std::clamp(after * chunk_size, begin, end) - from;
  }
  return bytes;
}

}  // namespace

Status RangeOperations::CheckRoom(FileWriter& file, uint64_t begin, uint64_t end) {
  const uint64_t wanted = NewBytes(file, begin, end);
  if (wanted < kMuchRoom) return OkStatus();
  ASSIGN_OR_RETURN(const FileSystemSpace space, names_.Space(InodeId()));
  if (wanted <= space.available_bytes) return OkStatus();
  // The file's disk class may have more. This figure alone would mistake a quota for a full disk.
  ASSIGN_OR_RETURN(const FileSystemSpace of_file, names_.Space(file.id()));
  if (wanted <= of_file.available_bytes) return OkStatus();
  return Status::Error(ErrorCode::kNoSpace, "not enough space to allocate {} bytes for inode {}",
                       wanted, file.id());
}

Status RangeOperations::Allocate(uint32_t uid, FileHandle& handle, int mode, uint64_t offset,
                                 uint64_t length) {
  constexpr uint64_t kMostBytes = INT64_MAX;
  RETURN_IF_ERROR(mount_.CheckWritableBy(handle.opener().uid));
  RETURN_IF_ERROR(handle.TakeError());
  if (length == 0 || offset > kMostBytes)
    return Status(ErrorCode::kInvalidArgument, "the range is empty");
  if (length > kMostBytes - offset)
    return Status(ErrorCode::kFileTooBig, "the range exceeds the maximum file size");
  RangeWriter::Filling filling;
  ASSIGN_OR_RETURN(filling.fill, FillOf(mode));
  filling.offset = offset;
  filling.length = length;
  filling.keep_size = (mode & FALLOC_FL_KEEP_SIZE) != 0;
  filling.clear_set_id = uid != 0;
  if (filling.fill != v1::WriteChunkRequest::FILL_HOLE) {
    RETURN_IF_ERROR(CheckRoom(handle.writer(), offset, offset + length));
  }
  const auto fill = [&]() -> Status {
    const auto change = [&] { return ranges_.Fill(handle.writer(), filling); };
    const auto charged = [&] {
      if (filling.fill == v1::WriteChunkRequest::FILL_HOLE) return change();
      return handle.writer().WithCharge(filling.offset, filling.offset + filling.length, change);
    };
    RETURN_IF_ERROR(handle.file().WithWriteLease(charged));
    return handle.TakeError();  // The metaserver may have refused the commit.
  };
  if (filling.fill == v1::WriteChunkRequest::FILL_HOLE) {
    Status punched = fill();
    const uint64_t first = BlockEnd(offset);
    const uint64_t last = BlockStart(offset + length);
    if (punched.code() != ErrorCode::kNoSpace || first >= last) return punched;
    // Zeroing a part of a shared block needs space, which the whole blocks may provide.
    const RangeWriter::Filling all = filling;
    filling.offset = first;
    filling.length = last - first;
    RETURN_IF_ERROR(fill());
    mount_.near_full.NoteRelease();
    filling = all;
    return fill();
  }
  // The range is filled in parts, so that other users of the file get a turn in between.
  const uint64_t end = offset + length;
  while (end - filling.offset > kMostFilledAtOnce) {
    const uint64_t next = BlockStart(filling.offset + kMostFilledAtOnce);
    filling.length = next - filling.offset;
    RETURN_IF_ERROR(fill());
    filling.offset = next;
  }
  filling.length = end - filling.offset;
  return fill();
}

bool RangeOperations::WriteBackPages(FileState& state, uint64_t known, uint64_t begin,
                                     uint64_t end) {
  FileWriter& file = state.writer();
  if (!file.tokens().Cover(O_WRONLY)) return false;  // Nothing can have dirtied a page.
  mount_.kernel.BeforeReportingHole(*state.pages(), begin, end);
  return file.WriteCount() != known;
}

Result<uint64_t> RangeOperations::SeekData(FileState& state, uint64_t offset) {
  FileWriter& file = state.writer();
  const uint64_t known = file.WriteCount();
  Result<uint64_t> data = holes_.NextData(file, offset);
  if (!data.has_value() && data.error().code() != ErrorCode::kBeyondEnd) return data;
  const uint64_t hole_end = data.value_or(INT64_MAX);
  const bool was_hole = hole_end > offset && WriteBackPages(state, known, offset, hole_end);
  return was_hole ? holes_.NextData(file, offset) : data;
}

Result<uint64_t> RangeOperations::SeekHole(FileState& state, uint64_t offset) {
  FileWriter& file = state.writer();
  uint64_t known = file.WriteCount();
  ASSIGN_OR_RETURN(uint64_t hole, holes_.NextHole(file, offset));
  while (WriteBackPages(state, known, hole, hole + kWindowBytes)) {
    known = file.WriteCount();
    const Result<uint64_t> next = holes_.NextHole(file, hole);
    if (!next.has_value() || *next == hole) break;  // The new writes did not fill this hole.
    hole = *next;
  }
  return hole;
}

Result<uint64_t> RangeOperations::Seek(FileHandle& handle, uint64_t offset, int whence) {
  RETURN_IF_ERROR(files_.PrepareRead(handle.file()));
  if (whence == SEEK_DATA) return SeekData(handle.file(), offset);
  if (whence == SEEK_HOLE) return SeekHole(handle.file(), offset);
  return Fail(ErrorCode::kInvalidArgument, "invalid lseek whence {}", whence);
}

Status RangeOperations::FindOrigins(FileHandle& handle, FileOrigins& origins) {
  RETURN_IF_ERROR(files_.PrepareRead(handle.file()));
  if (!IsInSnapshot(handle.inode) || handle.writer().HasInlineData())
    return {ErrorCode::kNotSupported, "the file has no frozen layers"};
  return holes_.FindOrigins(handle.writer(), origins);
}

Result<uint64_t> RangeOperations::CopyThrough(uint32_t uid, const Source& from, FileHandle& to,
                                              uint64_t offset) {
  ASSIGN_OR_RETURN(
      const std::vector<Payload> slices,
      files_.Read(from.handle, from.offset, std::min<uint64_t>(from.length, kWindowBytes)));
  uint64_t copied = 0;
  for (const Payload& slice : slices) {
    RETURN_IF_ERROR(files_.Write(uid, to, offset + copied, slice.bytes(), to.flags & ~O_APPEND));
    copied += slice.size();
  }
  return copied;
}

Result<uint64_t> RangeOperations::CopyBlocks(uint32_t uid, const Source& from, FileHandle& to,
                                             uint64_t offset) {
  const RangeWriter::Copying copying{&from.handle.writer(), from.offset, offset,
                                     BlockStart(from.length), uid != 0};
  uint64_t copied = 0;
  const auto copy = [&]() -> Status {
    ASSIGN_OR_RETURN(copied, ranges_.Copy(to.writer(), copying));
    return OkStatus();
  };
  const Status status = to.file().WithWriteLease(
      [&] { return to.writer().WithCharge(offset, offset + copying.length, copy); });
  // The mount copies the data itself if the servers cannot, if others keep truncating the file, or
  // if a quota has room only for a part.
  const bool by_hand = status.code() == ErrorCode::kNotSupported ||
                       status.code() == ErrorCode::kBusy ||
                       status.code() == ErrorCode::kQuotaExceeded;
  if (by_hand) return CopyThrough(uid, from, to, offset);
  RETURN_IF_ERROR(status);
  files_.NoteRead(from.handle);
  if ((to.flags & O_DSYNC) != 0) RETURN_IF_ERROR(files_.Fsync(to, SyncScope::kDataAndTimes));
  return copied;
}

// A clone shows the source from its first byte on. cp(1) seeks over holes, so a copy may also begin
// behind the end of the target, if the source has nothing in between.
uint64_t RangeOperations::PlanClone(const Source& from, FileHandle& to, uint64_t offset) {
  FileWriter& source = from.handle.writer();
  const uint64_t size = source.Size();
  const uint64_t done = to.writer().Size();
  const bool may_clone = mount_.options.transport.clones && size >= kLeastCloned &&
                         from.offset == offset && from.handle.inode != to.inode && done <= offset &&
                         offset < size && (done == 0 || to.cloned_from() == from.handle.inode) &&
                         mount_.session.cluster_version() >= kBooksClusterVersion;
  if (!may_clone) return 0;
  uint64_t end = offset + std::min({from.length, size - offset, kMostClonedAtOnce});
  if (end < size) end = BlockStart(end);
  if (end <= offset) return 0;
  const auto is_hole = [&](uint64_t begin, uint64_t limit) {
    const Result<uint64_t> data = holes_.NextData(source, begin);
    return data ? *data >= limit : data.error().code() == ErrorCode::kBeyondEnd;
  };
  if (done < offset && !is_hole(done, offset)) return 0;
  // A program that wants a few bytes of a large file must not keep all of its chunks.
  if (done == 0 && end - offset < kLeastCloned && end < size && !is_hole(end, end + 1)) return 0;
  return end;
}

Status RangeOperations::SendClone(uint32_t uid, FileWriter& source, FileWriter& target,
                                  uint64_t length) {
  const auto token_of = [this](FileWriter& file, TokenUse use) {
    if (file.tokens().For(use) == kDeferredToken) {
      RenewTokens(mount_.metadata, file, SystemClock().Now(),
                  Deadline::After(mount_.options.timeout));
    }
    return file.tokens().For(use);
  };
  v1::CloneFileRequest request;
  request.set_inode(target.id().value);
  request.set_source(source.id().value);
  request.set_length(length);
  request.set_token(token_of(target, TokenUse::kWrite));
  request.set_source_token(token_of(source, TokenUse::kRead));
  request.set_clear_set_id(uid != 0);
  ASSIGN_OR_RETURN(const v1::EntryResponse entry,
                   mount_.metadata.Change<v1::EntryResponse>(v1::METADATA_CLONE_FILE,
                                                             std::move(request), target.session()));
  target.tokens().LearnAfterChange(entry.token());
  target.LearnOwnChange(entry);
  return OkStatus();
}

Result<uint64_t> RangeOperations::Clone(uint32_t uid, const Source& from, FileHandle& to,
                                        uint64_t offset) {
  const uint64_t length = PlanClone(from, to, offset);
  to.set_cloned_from(InodeId());
  if (length == 0) return 0;
  FileWriter& source = from.handle.writer();
  RETURN_IF_ERROR(source.Flush());
  const Status cloned =
      to.writer().WithWritesPaused([&] { return SendClone(uid, source, to.writer(), length); });
  if (IsTransient(cloned.code()) || cloned.code() == ErrorCode::kIoError) return Fail(cloned);
  if (!cloned
           .ok()) {  // Nothing has changed, and the copy finds out whether the cause holds for it.
    LOG_DEBUG("could not clone file inode={} cause=\"{}\"", source.id(), cloned);
    return 0;
  }
  to.set_cloned_from(source.id());
  files_.NoteRead(from.handle);
  return length - offset;
}

// Copies one part: the bytes before the first whole block, the whole blocks, or the rest.
Result<uint64_t> RangeOperations::CopyPart(uint32_t uid, Source from, FileHandle& to,
                                           uint64_t offset) {
  const bool in_inode = from.handle.writer().HasInlineData();
  const uint64_t head = BlockEnd(offset) - offset;
  if (from.offset % kBlockSize != offset % kBlockSize || in_inode) {
    return CopyThrough(uid, from, to, offset);
  }
  if (head == 0 && from.length >= kBlockSize) return CopyBlocks(uid, from, to, offset);
  if (head > 0) from.length = std::min(from.length, head);
  return CopyThrough(uid, from, to, offset);
}

Result<uint64_t> RangeOperations::CopyRange(uint32_t uid, const Source& from, FileHandle& to,
                                            uint64_t offset) {
  RETURN_IF_ERROR(mount_.CheckWritableBy(to.opener().uid));
  WriteErrors::Cursor errors_before = to.writer().ErrorCursorForNewHandle();
  RETURN_IF_ERROR(to.TakeError());
  RETURN_IF_ERROR(files_.PrepareRead(from.handle.file()));
  const uint64_t size = from.handle.writer().Size();
  if (from.offset >= size) return 0;
  ASSIGN_OR_RETURN(const uint64_t cloned, Clone(uid, from, to, offset));
  if (cloned > 0) return cloned;
  const uint64_t wanted = std::min({from.length, size - from.offset, kMostCopiedAtOnce});
  uint64_t copied = 0;
  while (copied < wanted) {
    const Source left{from.handle, from.offset + copied, wanted - copied};
    Result<uint64_t> part = CopyPart(uid, left, to, offset + copied);
    if (!part.has_value() && copied == 0) return part;
    if (!part.has_value() || *part == 0) break;  // The next call reports the cause.
    copied += *part;
  }
  // The count must not include lost bytes, even if a later part has used up the handle's error.
  if (Status lost = to.writer().TakeError(errors_before); !lost.ok()) {
    (void)to.TakeError();
    return Fail(std::move(lost));
  }
  return copied;
}

}  // namespace cairn::client
