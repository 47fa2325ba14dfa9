// Operations on ranges of open files.
#include <fcntl.h>
#include <linux/falloc.h>
#include <unistd.h>

#include <algorithm>

#include "client/mount.h"
#include "common/block_range.h"

namespace cairn::client {

namespace {

// A copy that takes longer than a moment is told in parts: the caller goes on, and can be stopped.
constexpr uint64_t kMostCopiedAtOnce = 128u << 20;
constexpr uint64_t kMostFilledAtOnce = 1u << 30;
// So much is worth a question whether there is room, before a disk is filled in vain.
constexpr uint64_t kMuchRoom = 256u << 20;

Result<v1::WriteChunkRequest::Fill> FillOf(int mode) {
  switch (mode & ~FALLOC_FL_KEEP_SIZE) {
    case 0: return v1::WriteChunkRequest::FILL_ALLOCATE;
    case FALLOC_FL_ZERO_RANGE: return v1::WriteChunkRequest::FILL_ZERO;
    case FALLOC_FL_PUNCH_HOLE:
      if ((mode & FALLOC_FL_KEEP_SIZE) != 0) return v1::WriteChunkRequest::FILL_HOLE;
      break;
    default: break;
  }
  return Fail(ErrorCode::kNotSupported, "fallocate in mode {:#x}", mode);
}

uint64_t LastWrite(InodeState& state) {
  absl::MutexLock lock(&state.mu);
  return state.last_write;
}

// Bytes of [begin, end) in chunks that were never written.
uint64_t NewBytes(const InodeState& state, uint64_t begin, uint64_t end)
    ABSL_SHARED_LOCKS_REQUIRED(state.mu) {
  const uint32_t chunk_size = state.file.layout().chunk_size();
  uint64_t bytes = end - begin;
  for (const auto& [first, after] : state.runs.runs()) {
    const uint64_t from = std::clamp(first * chunk_size, begin, end);
    bytes -= std::clamp(after * chunk_size, begin, end) - from;
  }
  return bytes;
}

}  // namespace

Status Mount::CheckRoom(const InodeStatePtr& state, uint64_t begin, uint64_t end) {
  uint64_t wanted = 0;
  {
    absl::MutexLock lock(&state->mu);
    wanted = NewBytes(*state, begin, end);
  }
  if (wanted < kMuchRoom) return OkStatus();
  ASSIGN_OR_RETURN(const FileSystemSpace space, Space());
  if (wanted <= space.available_bytes) return OkStatus();
  return Status::Error(ErrorCode::kNoSpace, "no room for {} bytes of inode {}", wanted, state->id);
}

Status Mount::Allocate(uint32_t uid, const OpenFilePtr& file, int mode, uint64_t offset,
                       uint64_t length) {
  constexpr uint64_t kMostBytes = INT64_MAX;
  RETURN_IF_ERROR(CheckWritable());
  RETURN_IF_ERROR(file->TakeError());
  if (length == 0 || offset > kMostBytes) return Status(ErrorCode::kInvalidArgument, "no bytes");
  if (length > kMostBytes - offset) return Status(ErrorCode::kFileTooBig, "too many bytes");
  FileRanges::Filling filling;
  ASSIGN_OR_RETURN(filling.fill, FillOf(mode));
  filling.offset = offset;
  filling.length = length;
  filling.keep_size = (mode & FALLOC_FL_KEEP_SIZE) != 0;
  filling.clear_set_id = uid != 0;
  if (filling.fill != v1::WriteChunkRequest::FILL_HOLE) {
    RETURN_IF_ERROR(CheckRoom(file->state, offset, offset + length));
  }
  const auto fill = [&] { return ranges_.Fill(file->state, filling); };
  if (filling.fill == v1::WriteChunkRequest::FILL_HOLE) return AsWriter(file->state, fill);
  // In parts: others who want the file have a turn in between.
  const uint64_t end = offset + length;
  while (end - filling.offset > kMostFilledAtOnce) {
    const uint64_t next = BlockStart(filling.offset + kMostFilledAtOnce);
    filling.length = next - filling.offset;
    RETURN_IF_ERROR(AsWriter(file->state, fill));
    filling.offset = next;
  }
  filling.length = end - filling.offset;
  return AsWriter(file->state, fill);
}

Status Mount::LearnOfOthers(const InodeStatePtr& state) {
  if (options_.leases) return PrepareRead(state, 0);
  ASSIGN_OR_RETURN(const v1::EntryResponse response, FetchAttributes(state->id));
  absl::MutexLock lock(&state->mu);
  state->Learn(response);
  return OkStatus();
}

bool Mount::TakeStoredPages(const InodeStatePtr& state, uint64_t known, uint64_t begin,
                            uint64_t end) {
  {
    absl::MutexLock lock(&state->mu);
    if (state->tokens.write.token.empty()) return false;  // nobody here may store
  }
  kernel_.ForgetPages(state->id, begin, end);
  return LastWrite(*state) != known;
}

Result<uint64_t> Mount::SeekData(const InodeStatePtr& state, uint64_t offset) {
  const uint64_t known = LastWrite(*state);
  const Result<uint64_t> data = ranges_.data().NextData(state, offset);
  if (!data.has_value() && data.error().code() != ErrorCode::kBeyondEnd) return data;
  const uint64_t hole_end = data.value_or(INT64_MAX);
  const bool was_hole = hole_end > offset && TakeStoredPages(state, known, offset, hole_end);
  return was_hole ? ranges_.data().NextData(state, offset) : data;
}

Result<uint64_t> Mount::SeekHole(const InodeStatePtr& state, uint64_t offset) {
  uint64_t known = LastWrite(*state);
  ASSIGN_OR_RETURN(uint64_t hole, ranges_.data().NextHole(state, offset));
  while (TakeStoredPages(state, known, hole, hole + kWindowBytes)) {
    known = LastWrite(*state);
    const Result<uint64_t> next = ranges_.data().NextHole(state, hole);
    if (!next.has_value() || *next == hole) break;  // others write elsewhere
    hole = *next;
  }
  return hole;
}

Result<uint64_t> Mount::Seek(const OpenFilePtr& file, uint64_t offset, int whence) {
  RETURN_IF_ERROR(LearnOfOthers(file->state));
  if (whence == SEEK_DATA) return SeekData(file->state, offset);
  if (whence == SEEK_HOLE) return SeekHole(file->state, offset);
  return Fail(ErrorCode::kInvalidArgument, "lseek from {}", whence);
}

Result<uint64_t> Mount::CopyThrough(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                                    uint64_t offset) {
  ASSIGN_OR_RETURN(const std::vector<Payload> slices,
                   Read(from.file, from.offset, std::min<uint64_t>(from.length, kWindowBytes)));
  uint64_t copied = 0;
  for (const Payload& slice : slices) {
    RETURN_IF_ERROR(Write(uid, to, offset + copied, slice.bytes(), to->flags & ~O_APPEND));
    copied += slice.size();
  }
  return copied;
}

Result<uint64_t> Mount::CopyBlocks(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                                   uint64_t offset) {
  const FileRanges::Copying copying{from.file->state, from.offset, offset, BlockStart(from.length),
                                    uid != 0};
  uint64_t copied = 0;
  const Status status = AsWriter(to->state, [&]() -> Status {
    ASSIGN_OR_RETURN(copied, ranges_.Copy(to->state, copying));
    return OkStatus();
  });
  // The servers cannot, or others cut the file all the time.
  const bool by_hand =
      status.code() == ErrorCode::kNotSupported || status.code() == ErrorCode::kBusy;
  if (by_hand) return CopyThrough(uid, from, to, offset);
  RETURN_IF_ERROR(status);
  NoteRead(*from.file);
  return copied;
}

// What lies in front of the first whole block, the whole blocks, or what lies behind them.
Result<uint64_t> Mount::CopyPart(uint32_t uid, FileRange from, const OpenFilePtr& to,
                                 uint64_t offset) {
  bool in_inode = false;
  {
    absl::MutexLock lock(&from.file->state->mu);
    in_inode = from.file->state->InInode();
  }
  const uint64_t head = BlockEnd(offset) - offset;
  if (from.offset % kBlockSize != offset % kBlockSize || in_inode) {
    return CopyThrough(uid, from, to, offset);
  }
  if (head == 0 && from.length >= kBlockSize) return CopyBlocks(uid, from, to, offset);
  if (head > 0) from.length = std::min(from.length, head);
  return CopyThrough(uid, from, to, offset);
}

Result<uint64_t> Mount::CopyRange(uint32_t uid, const FileRange& from, const OpenFilePtr& to,
                                  uint64_t offset) {
  RETURN_IF_ERROR(CheckWritable());
  RETURN_IF_ERROR(to->TakeError());
  RETURN_IF_ERROR(LearnOfOthers(from.file->state));
  uint64_t size = 0;
  {
    absl::MutexLock lock(&from.file->state->mu);
    size = from.file->state->Size();
  }
  if (from.offset >= size) return 0;
  const uint64_t wanted = std::min({from.length, size - from.offset, kMostCopiedAtOnce});
  uint64_t copied = 0;
  while (copied < wanted) {
    const FileRange left{from.file, from.offset + copied, wanted - copied};
    const Result<uint64_t> part = CopyPart(uid, left, to, offset + copied);
    if (!part.has_value() && copied == 0) return part;
    if (!part.has_value() || *part == 0) break;  // the next call is told why
    copied += *part;
  }
  return copied;
}

}  // namespace cairn::client
