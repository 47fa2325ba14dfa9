// One file as this mount sees it, in three layers: the committed inode, the commit queue on top of
// it, and the write buffer on top of both.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "client/write/commit_queue.h"

namespace cairn::client {

enum class ChunkPresence {
  kHole,
  kMaybe,  // Its first bytes are buffered or in flight.
  kStored,
};

// The part of a read that lies in one window.
struct ReadPiece {
  uint64_t begin = 0;
  uint64_t end = 0;
  ChunkPresence presence = ChunkPresence::kHole;
  std::vector<WriteBuffer::Slice> overlay;  // These bytes lie over the chunk's, the last on top.
};

// What is known about data and holes from one offset on, without asking a chunkserver.
struct KnownExtents {
  uint64_t size = 0;
  uint64_t chunk_begin = 0;  // The chunk that holds the offset covers these bytes of the file.
  uint64_t chunk_end = 0;
  bool written = false;                // That chunk exists.
  std::optional<uint64_t> next_chunk;  // The next written chunk begins at this byte.
  // The first bytes in memory that end behind the offset, rounded to whole blocks.
  std::optional<std::pair<uint64_t, uint64_t>> buffered;
};

// It does no I/O. Thread-compatible.
class FileContents {
 public:
  const v1::Attributes& attributes() const { return attributes_; }
  const v1::FileMap& map() const { return map_; }
  const RunSet& committed_chunks() const { return committed_chunks_; }
  uint32_t chunk_size() const { return map_.layout().chunk_size(); }
  uint32_t ChunkOf(uint64_t offset) const { return static_cast<uint32_t>(offset / chunk_size()); }
  CommitQueue& commits() { return commits_; }
  const CommitQueue& commits() const { return commits_; }
  WriteBuffer& buffer() { return buffer_; }
  const WriteBuffer& buffer() const { return buffer_; }

  // Replaces the committed inode. New cuts clip the commit queue as the metaserver would (rule C9).
  // Returns false and does nothing if the entry is older or has no usable map.
  bool Update(const v1::EntryResponse& entry);
  // Returns whether the attributes bring a new size that no commit of these writes explains.
  bool IsResizedBy(const v1::Attributes& attributes) const;
  // Returns whether they are newer and bring another size or modify time.
  bool IsWrittenBy(const v1::Attributes& attributes) const;
  // Returns whether they bring a new mode, owner or link count.
  bool HasOtherRights(const v1::Attributes& attributes) const;
  // Applies the cuts after `generation` to writes that were sent under it.
  void ClipToCutsSince(uint64_t generation, UncommittedWrites& writes) const;
  v1::ChunkAddress AddressOf(uint32_t index) const;

  uint64_t UncommittedEnd() const;
  uint64_t Size() const;
  // Returns whether the committed size and chunks already show the writes in the commit queue, and
  // the size also the buffered ones. Their commit then changes only times and st_blocks. A
  // `recorded_size` counts as committed.
  bool OnlyOverwrites(uint64_t recorded_size = 0) const;
  // Returns the room that the file takes or will take, for st_blocks.
  uint64_t AllocatedBytes() const;
  // Returns how much the committed file can grow by a write of the whole blocks [begin, end).
  uint64_t NewBytesAtMost(uint64_t begin, uint64_t end) const;
  ChunkPresence PresenceOf(uint64_t index) const;
  std::vector<ReadPiece> PlanRead(uint64_t begin, uint64_t end);
  KnownExtents ExtentsFrom(uint64_t offset) const;

  // Small files (rule L6). Some bytes are in the inode or are queued for it.
  bool HasInlineData() const;
  // The whole file fits into the inode, and nothing of it is known to be in chunks.
  bool FitsInline() const;
  // No frame may be sent before the inline data has moved into chunk 0.
  bool MustPromote() const { return HasInlineData() && !FitsInline(); }
  bool inline_forbidden() const { return inline_forbidden_; }
  void set_inline_forbidden(bool forbidden) { inline_forbidden_ = forbidden; }
  void set_inline_limit(uint64_t bytes) { inline_limit_ = bytes; }
  // Lets a journal that was left in the inode stay there, unless it grows.
  void AllowInlineOverwrites();
  // Moves all buffered bytes into the commit queue. REQUIRES: FitsInline().
  void QueueBufferInline();

 private:
  // Returns the end of the inline data, rounded up to a block.
  uint64_t InlineEnd() const;
  std::vector<WriteBuffer::Slice> InlineSlices(uint64_t begin, uint64_t end) const;

  v1::Attributes attributes_;
  v1::FileMap map_;
  RunSet committed_chunks_;
  CommitQueue commits_;
  WriteBuffer buffer_;
  uint64_t inline_limit_ = kMaxInlineBytes;
  bool inline_forbidden_ = false;
};

}  // namespace cairn::client
