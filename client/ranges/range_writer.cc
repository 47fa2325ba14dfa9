#include "client/ranges/range_writer.h"

#include <algorithm>
#include <utility>

#include "common/block_range.h"

namespace cairn::client {

namespace {

using Fill = v1::WriteChunkRequest;

constexpr int kMostTries = 3;  // This limits retries when other mounts keep truncating the file.

struct Bytes {
  uint64_t begin = 0;
  uint64_t end = 0;
  bool empty() const { return begin >= end; }
};

// Splits a range to fill into whole blocks and the partial edge blocks that hold file data.
struct Parts {
  Bytes head;
  Bytes blocks;
  Bytes tail;
};

Parts PartsOf(const RangeWriter::Filling& filling, uint64_t size) {
  const uint64_t end = filling.offset + filling.length;
  Parts parts;
  parts.blocks = {BlockStart(filling.offset), BlockEnd(end)};
  // Allocation works on whole blocks. Other modes must preserve only the bytes inside the file.
  if (filling.fill == Fill::FILL_ALLOCATE) return parts;
  if (filling.offset % kBlockSize != 0 && parts.blocks.begin < size) {
    parts.blocks.begin += kBlockSize;
    parts.head = {filling.offset, std::min({parts.blocks.begin, end, size})};
  }
  if (end % kBlockSize != 0 && end < size) {
    parts.blocks.end -= kBlockSize;
    parts.tail = {std::max(parts.blocks.end, filling.offset), end};
    if (parts.tail.begin < parts.head.end) parts.tail = {};  // The range lies within one block.
  }
  return parts;
}

ChunkWrite ZerosOver(Bytes bytes) {
  Payload zeros = Payload::Allocate(static_cast<size_t>(bytes.end - bytes.begin));
  std::fill(zeros.writable().begin(), zeros.writable().end(), std::byte{0});
  return ChunkWrite::Of(bytes.begin, zeros);
}

// Produces the frames of a fill in order.
class FillFrames {
 public:
  FillFrames(Parts parts, Fill::Fill fill, uint32_t chunk_size, RunSet written)
      : parts_(parts), fill_(fill), chunk_size_(chunk_size), written_(std::move(written)) {}

  std::optional<ChunkWrite> Next() {
    if (!parts_.head.empty()) return ZerosOver(std::exchange(parts_.head, {}));
    if (fill_ == Fill::FILL_HOLE) SkipHoles();
    if (!parts_.blocks.empty()) return NextBlocks();
    if (!parts_.tail.empty()) return ZerosOver(std::exchange(parts_.tail, {}));
    return std::nullopt;
  }

 private:
  void SkipHoles() {
    const uint64_t index = parts_.blocks.begin / chunk_size_;
    const std::optional<uint64_t> next = written_.FirstFrom(index);
    if (next != index) parts_.blocks.begin = next ? *next * chunk_size_ : parts_.blocks.end;
  }
  ChunkWrite NextBlocks() {
    Bytes& left = parts_.blocks;
    const uint64_t end = std::min(left.end, (left.begin / chunk_size_ + 1) * chunk_size_);
    ChunkWrite frame;
    frame.offset = std::exchange(left.begin, end);
    frame.length = end - frame.offset;
    frame.fill = fill_;
    return frame;
  }

  Parts parts_;
  const Fill::Fill fill_;
  const uint32_t chunk_size_;
  const RunSet written_;
};

// Produces the frames of a copy in order.
class CopyFrames {
 public:
  CopyFrames(const HoleFinder& holes, const RangeWriter::Copying& copying,
             uint32_t source_chunk_size, uint32_t chunk_size, RunSet written)
      : holes_(holes),
        copying_(copying),
        source_chunk_size_(source_chunk_size),
        chunk_size_(chunk_size),
        written_(std::move(written)) {}

  Result<std::optional<ChunkWrite>> Next(uint64_t max_bytes) {
    while (done_ < copying_.length) {
      if (done_ >= stretch_end_) RETURN_IF_ERROR(FindStretch());
      ChunkWrite frame = NextPiece(max_bytes);
      // Copying a hole to a chunk that was never written changes nothing.
      const bool changes = is_data_ || written_.Contains(frame.offset / chunk_size_);
      if (changes) return std::optional<ChunkWrite>(std::move(frame));
    }
    return std::optional<ChunkWrite>();
  }

 private:
  // Finds the end of the data or hole that begins at `done_`.
  Status FindStretch() {
    const uint64_t from = copying_.source_offset + done_;
    const uint64_t limit = copying_.source_offset + copying_.length;
    const Result<uint64_t> data = holes_.NextData(*copying_.source, from);
    if (!data.has_value() && data.error().code() != ErrorCode::kBeyondEnd) return data.error();
    is_data_ = data.has_value() && *data == from;
    uint64_t end = data.value_or(limit);
    if (is_data_) {
      ASSIGN_OR_RETURN(end, holes_.NextHole(*copying_.source, from, limit));
    }
    stretch_end_ = std::min(end, limit) - copying_.source_offset;
    return OkStatus();
  }
  ChunkWrite NextPiece(uint64_t max_bytes) {
    const uint64_t from = copying_.source_offset + done_;
    const uint64_t to = copying_.offset + done_;
    ChunkWrite frame;
    frame.offset = to;
    frame.length = std::min(stretch_end_ - done_, chunk_size_ - to % chunk_size_);
    if (is_data_) {
      frame.length =
          std::min({frame.length, max_bytes, source_chunk_size_ - from % source_chunk_size_});
      frame.source = copying_.source->Shared();
      frame.source_offset = from;
    } else {
      frame.fill = Fill::FILL_HOLE;
    }
    done_ += frame.length;
    return frame;
  }

  const HoleFinder& holes_;
  const RangeWriter::Copying& copying_;
  const uint64_t source_chunk_size_;
  const uint64_t chunk_size_;
  const RunSet written_;
  uint64_t done_ = 0;  // This counts bytes from the start of the copy.
  uint64_t stretch_end_ = 0;
  bool is_data_ = false;
};

}  // namespace

Result<RangeOutcome> RangeWriter::SendFilling(FileWriter& file, const Filling& filling) {
  const uint64_t size = file.Size();
  const uint32_t chunk_size = file.chunk_size();
  const uint64_t limit = MaxFileSize(chunk_size);
  RunSet written = file.CommittedChunks();
  Parts parts = PartsOf(filling, size);
  const bool hole = filling.fill == Fill::FILL_HOLE;
  if (!hole && parts.blocks.end > limit) {
    return Fail(ErrorCode::kFileTooBig, "inode {}: offset {} exceeds the maximum file size",
                file.id(), parts.blocks.end);
  }
  parts.blocks.end = std::min(parts.blocks.end, limit);
  if (!hole) RETURN_IF_ERROR(file.ReserveRange(parts.blocks.begin, parts.blocks.end));
  for (Bytes* edge : {&parts.head, &parts.tail}) {
    if (!hole || edge->empty()) continue;
    const Result<uint64_t> data = holes_.NextData(file, edge->begin);
    const bool is_end = !data.has_value() && data.error().code() == ErrorCode::kBeyondEnd;
    if (!is_end) RETURN_IF_ERROR(data);
    if (is_end || *data >= edge->end) *edge = {};  // The edge is already a hole.
  }
  FillFrames frames(parts, filling.fill, chunk_size, std::move(written));
  return SendFrames(
      *chunks_, file, [&] { return Result<std::optional<ChunkWrite>>(frames.Next()); }, timeout_);
}

Status RangeWriter::Fill(FileWriter& file, const Filling& filling) {
  return file.WithDirectWrite([&]() -> Status {
    ASSIGN_OR_RETURN(RangeOutcome outcome, SendFilling(file, filling));
    for (int tries = 1; tries < kMostTries && outcome.needs_reservation; ++tries) {
      ASSIGN_OR_RETURN(outcome, SendFilling(file, filling));
    }
    const bool grows = outcome.status.ok() && !filling.keep_size;
    outcome.written.end = grows ? filling.offset + filling.length : 0;
    const Status committed =
        file.CommitDirectWrite(std::move(outcome.written), filling.clear_set_id);
    return outcome.status.ok() ? committed : outcome.status;
  });
}

Result<uint64_t> RangeWriter::Copy(FileWriter& file, const Copying& copying) {
  FileWriter& source = *copying.source;
  if (&source != &file) {
    RETURN_IF_ERROR(source.Flush());
    if (source.HasInlineData()) return Fail(ErrorCode::kNotSupported, "no chunk to copy from");
  }
  uint64_t copied = 0;
  const auto copy = [&]() -> Status {
    const uint64_t end = copying.offset + copying.length;
    if (end > MaxFileSize(file.chunk_size())) {
      return Status::Error(ErrorCode::kFileTooBig,
                           "inode {}: offset {} exceeds the maximum file size", file.id(), end);
    }
    CopyFrames frames(holes_, copying, source.chunk_size(), file.chunk_size(),
                      file.CommittedChunks());
    RETURN_IF_ERROR(file.ReserveRange(copying.offset, end));
    const auto next = [&] { return frames.Next(chunks_->CopyFrameBytes()); };
    RangeOutcome outcome = SendFrames(*chunks_, file, next, timeout_);
    // Frames after the failed one may have been stored beyond the file's size.
    if (!outcome.status.ok()) file.OnDirectWriteFailed(end);
    copied = std::clamp(outcome.failed_at, copying.offset, end) - copying.offset;
    if (copied == 0 && outcome.written.runs.empty()) return outcome.status;
    // They may also have changed bytes inside it, which needs a commit even if none is counted.
    outcome.written.end = copied == 0 ? 0 : copying.offset + copied;
    const Status committed =
        file.CommitDirectWrite(std::move(outcome.written), copying.clear_set_id);
    return copied == 0 ? outcome.status : committed;
  };
  RETURN_IF_ERROR(file.WithDirectWrite(copy));
  return copied;
}

}  // namespace cairn::client
