#include "client/file_ranges.h"

#include <algorithm>
#include <utility>

#include "common/block_range.h"

namespace cairn::client {

namespace {

using Fill = v1::WriteChunkRequest;

constexpr uint64_t kMostChunksOfFile = (uint64_t{1} << 32) - 1;
constexpr int kMostTries = 3;  // for a file that others cut all the time

// The file is flushed, and new writes wait, for a scope. What changes it meanwhile counts as a
// write that is under way: a recall of the lease waits for it.
class QuietFile {
 public:
  static Result<QuietFile> Make(WriteBehind* writes, const InodeStatePtr& state) {
    RETURN_IF_ERROR(writes->BeginSizeChange(state));
    QuietFile quiet(writes, state);
    {
      absl::MutexLock lock(&state->mu);
      if (!writes->MayWrite(*state)) {
        return Fail(ErrorCode::kWouldBlock, "no lease to write inode {}", state->id);
      }
      state->range_write = ++state->last_write;
    }
    RETURN_IF_ERROR(writes->MoveIntoChunks(state));
    return quiet;
  }
  QuietFile(QuietFile&& other) noexcept
      : writes_(std::exchange(other.writes_, nullptr)), state_(std::move(other.state_)) {}
  QuietFile& operator=(QuietFile&&) = delete;
  ~QuietFile() {
    if (writes_ == nullptr) return;
    {
      absl::MutexLock lock(&state_->mu);
      state_->range_write = kNoWrite;
    }
    writes_->EndSizeChange(state_);
  }

 private:
  QuietFile(WriteBehind* writes, InodeStatePtr state) : writes_(writes), state_(std::move(state)) {}
  WriteBehind* writes_;
  InodeStatePtr state_;
};

struct Bytes {
  uint64_t begin = 0;
  uint64_t end = 0;
  bool empty() const { return begin >= end; }
};

// The whole blocks of a filling, and the parts of blocks at its edges that hold bytes of the file.
struct Parts {
  Bytes head;
  Bytes blocks;
  Bytes tail;
};

Parts PartsOf(const FileRanges::Filling& filling, uint64_t size) {
  const uint64_t end = filling.offset + filling.length;
  Parts parts;
  parts.blocks = {BlockStart(filling.offset), BlockEnd(end)};
  // Room is given by whole blocks; and behind the end of the file lies nothing that has to stay.
  if (filling.fill == Fill::FILL_ALLOCATE) return parts;
  if (filling.offset % kBlockSize != 0 && parts.blocks.begin < size) {
    parts.blocks.begin += kBlockSize;
    parts.head = {filling.offset, std::min({parts.blocks.begin, end, size})};
  }
  if (end % kBlockSize != 0 && end < size) {
    parts.blocks.end -= kBlockSize;
    parts.tail = {std::max(parts.blocks.end, filling.offset), end};
    if (parts.tail.begin < parts.head.end) parts.tail = {};  // all of it lies in one block
  }
  return parts;
}

RangeFrame ZerosOver(Bytes bytes) {
  RangeFrame frame;
  frame.range.offset = bytes.begin;
  frame.data = Payload::Allocate(static_cast<size_t>(bytes.end - bytes.begin));
  std::fill(frame.data.writable().begin(), frame.data.writable().end(), std::byte{0});
  return frame;
}

// The frames of a filling, in order.
class FillFrames {
 public:
  FillFrames(Parts parts, Fill::Fill fill, uint32_t chunk_size, RunSet written)
      : parts_(parts), fill_(fill), chunk_size_(chunk_size), written_(std::move(written)) {}

  std::optional<RangeFrame> Next() {
    if (!parts_.head.empty()) return ZerosOver(std::exchange(parts_.head, {}));
    if (fill_ == Fill::FILL_HOLE) SkipHoles();
    if (!parts_.blocks.empty()) return NextBlocks();
    if (!parts_.tail.empty()) return ZerosOver(std::exchange(parts_.tail, {}));
    return std::nullopt;
  }

 private:
  void SkipHoles() {
    const uint64_t index = parts_.blocks.begin / chunk_size_;
    if (written_.Contains(index)) return;
    const auto next = written_.runs().upper_bound(index);
    parts_.blocks.begin =
        next == written_.runs().end() ? parts_.blocks.end : next->first * chunk_size_;
  }
  RangeFrame NextBlocks() {
    Bytes& left = parts_.blocks;
    const uint64_t end = std::min(left.end, (left.begin / chunk_size_ + 1) * chunk_size_);
    RangeFrame frame;
    frame.range.offset = std::exchange(left.begin, end);
    frame.range.length = end - frame.range.offset;
    frame.range.fill = fill_;
    return frame;
  }

  Parts parts_;
  const Fill::Fill fill_;
  const uint32_t chunk_size_;
  const RunSet written_;
};

// The frames of a copy, in order.
class CopyFrames {
 public:
  CopyFrames(const DataMap& data, const FileRanges::Copying& copying, uint32_t source_chunk_size,
             uint32_t chunk_size, RunSet written)
      : data_(data),
        copying_(copying),
        source_chunk_size_(source_chunk_size),
        chunk_size_(chunk_size),
        written_(std::move(written)) {}

  Result<std::optional<RangeFrame>> Next() {
    while (done_ < copying_.length) {
      if (done_ >= stretch_end_) RETURN_IF_ERROR(FindStretch());
      RangeFrame frame = NextPiece();
      // A hole over what was never written changes nothing.
      const bool changes = is_data_ || written_.Contains(frame.range.offset / chunk_size_);
      if (changes) return std::optional<RangeFrame>(std::move(frame));
    }
    return std::optional<RangeFrame>();
  }

 private:
  // Data, or a hole, begins at `done_`: up to where?
  Status FindStretch() {
    const uint64_t from = copying_.source_offset + done_;
    const uint64_t limit = copying_.source_offset + copying_.length;
    const Result<uint64_t> data = data_.NextData(copying_.source, from);
    if (!data.has_value() && data.error().code() != ErrorCode::kBeyondEnd) return data.error();
    is_data_ = data.has_value() && *data == from;
    uint64_t end = data.value_or(limit);
    if (is_data_) {
      ASSIGN_OR_RETURN(end, data_.NextHole(copying_.source, from, limit));
    }
    stretch_end_ = std::min(end, limit) - copying_.source_offset;
    return OkStatus();
  }
  RangeFrame NextPiece() {
    const uint64_t from = copying_.source_offset + done_;
    const uint64_t to = copying_.offset + done_;
    RangeFrame frame;
    frame.range.offset = to;
    frame.range.length = std::min(stretch_end_ - done_, chunk_size_ - to % chunk_size_);
    if (is_data_) {
      frame.range.length = std::min(
          {frame.range.length, kWindowBytes, source_chunk_size_ - from % source_chunk_size_});
      frame.range.source = copying_.source;
      frame.range.source_offset = from;
    } else {
      frame.range.fill = Fill::FILL_HOLE;
    }
    done_ += frame.range.length;
    return frame;
  }

  const DataMap& data_;
  const FileRanges::Copying& copying_;
  const uint64_t source_chunk_size_;
  const uint64_t chunk_size_;
  const RunSet written_;
  uint64_t done_ = 0;  // bytes from the start
  uint64_t stretch_end_ = 0;
  bool is_data_ = false;
};

}  // namespace

Status FileRanges::Announce(const InodeStatePtr& state, uint64_t begin, uint64_t end) {
  uint64_t next = 0;
  uint64_t last = 0;
  {
    absl::MutexLock lock(&state->mu);
    if (end <= state->attributes.size()) return OkStatus();
    const uint32_t chunk_size = state->file.layout().chunk_size();
    next = std::max(begin, state->attributes.size()) / chunk_size;
    last = (end - 1) / chunk_size;
  }
  for (; next <= last; ++next) {
    v1::ExtendRequest request;
    {
      absl::MutexLock lock(&state->mu);
      if (state->extension.Covers(static_cast<uint32_t>(next))) continue;
      state->extension.BeginAnnouncing();
      request.set_token(state->tokens.write.token);
    }
    const uint64_t count = std::min<uint64_t>(last + 1 - next, kMaxExtendChunks);
    request.set_inode(state->id.value);
    request.mutable_chunks()->set_first(static_cast<uint32_t>(next));
    request.mutable_chunks()->set_count(static_cast<uint32_t>(count));
    ASSIGN_OR_RETURN(const auto entry, metadata_->Change<v1::EntryResponse>(
                                           v1::METADATA_EXTEND, request, state->session));
    absl::MutexLock lock(&state->mu);
    state->Learn(entry);
    state->extension.AnnouncedAlso(next, next + count);
    next += count - 1;
  }
  return OkStatus();
}

Status FileRanges::Tell(const InodeStatePtr& state, Uncommitted written, uint64_t end,
                        bool clear_set_id) {
  {
    absl::MutexLock lock(&state->mu);
    written.end = end;
    written.first_write = written.last_write = std::exchange(state->range_write, kNoWrite);
    state->uncommitted.Add(written);
    state->modify_time = metadata_->session().file_clock().Now();
    state->modify_pending = true;
    state->clear_set_id = state->clear_set_id || clear_set_id;
  }
  return writes_->Flush(state);
}

Result<RangeOutcome> FileRanges::SendFilling(const InodeStatePtr& state, const Filling& filling) {
  uint64_t size = 0;
  uint64_t limit = 0;
  uint32_t chunk_size = 0;
  RunSet written;
  {
    absl::MutexLock lock(&state->mu);
    size = state->Size();
    chunk_size = state->file.layout().chunk_size();
    limit = kMostChunksOfFile * chunk_size;
    written = state->runs;
  }
  Parts parts = PartsOf(filling, size);
  const bool hole = filling.fill == Fill::FILL_HOLE;
  if (!hole && parts.blocks.end > limit) {
    return Fail(ErrorCode::kFileTooBig, "inode {} cannot reach byte {}", state->id,
                parts.blocks.end);
  }
  parts.blocks.end = std::min(parts.blocks.end, limit);
  if (!hole) RETURN_IF_ERROR(Announce(state, parts.blocks.begin, parts.blocks.end));
  for (Bytes* edge : {&parts.head, &parts.tail}) {
    if (!hole || edge->empty()) continue;
    const Result<uint64_t> data = data_.NextData(state, edge->begin);
    const bool is_end = !data.has_value() && data.error().code() == ErrorCode::kBeyondEnd;
    if (!is_end) RETURN_IF_ERROR(data);
    if (is_end || *data >= edge->end) *edge = {};  // a hole already
  }
  FillFrames frames(parts, filling.fill, chunk_size, std::move(written));
  return SendFrames(
      *chunks_, state, [&] { return Result<std::optional<RangeFrame>>(frames.Next()); }, timeout_);
}

Status FileRanges::Fill(const InodeStatePtr& state, const Filling& filling) {
  ASSIGN_OR_RETURN(const QuietFile quiet, QuietFile::Make(writes_, state));
  Result<RangeOutcome> outcome = SendFilling(state, filling);
  for (int tries = 1; tries < kMostTries && outcome.has_value() && outcome->unannounced; ++tries) {
    outcome = SendFilling(state, filling);
  }
  RETURN_IF_ERROR(outcome);
  const bool grows = outcome->status.ok() && !filling.keep_size;
  const Status told = Tell(state, std::move(outcome->written),
                           grows ? filling.offset + filling.length : 0, filling.clear_set_id);
  return outcome->status.ok() ? told : outcome->status;
}

Result<uint64_t> FileRanges::Copy(const InodeStatePtr& state, const Copying& copying) {
  if (copying.source != state) {
    RETURN_IF_ERROR(writes_->Flush(copying.source));
    absl::MutexLock lock(&copying.source->mu);
    if (copying.source->InInode()) return Fail(ErrorCode::kNotSupported, "no chunk to copy from");
  }
  ASSIGN_OR_RETURN(const QuietFile quiet, QuietFile::Make(writes_, state));
  uint32_t source_chunk_size = 0;
  {
    absl::MutexLock lock(&copying.source->mu);
    source_chunk_size = copying.source->file.layout().chunk_size();
  }
  uint32_t chunk_size = 0;
  RunSet written;
  {
    absl::MutexLock lock(&state->mu);
    chunk_size = state->file.layout().chunk_size();
    written = state->runs;
  }
  const uint64_t end = copying.offset + copying.length;
  if (end > kMostChunksOfFile * chunk_size) {
    return Fail(ErrorCode::kFileTooBig, "inode {} cannot reach byte {}", state->id, end);
  }
  RETURN_IF_ERROR(Announce(state, copying.offset, end));
  CopyFrames frames(data_, copying, source_chunk_size, chunk_size, std::move(written));
  RangeOutcome outcome = SendFrames(
      *chunks_, state, [&] { return frames.Next(); }, timeout_);
  if (!outcome.status.ok()) {  // frames behind the failure may have landed past the size
    absl::MutexLock lock(&state->mu);
    state->extension.Spoil();
  }
  const uint64_t copied = std::clamp(outcome.failed_at, copying.offset, end) - copying.offset;
  if (copied == 0) return Fail(outcome.status);
  RETURN_IF_ERROR(
      Tell(state, std::move(outcome.written), copying.offset + copied, copying.clear_set_id));
  return copied;
}

}  // namespace cairn::client
