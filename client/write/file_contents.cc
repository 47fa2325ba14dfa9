#include "client/write/file_contents.h"

#include <algorithm>

#include "client/metadata/access_times.h"
#include "client/metadata/conversions.h"
#include "common/block_range.h"
#include "namespace/operations/sparse_chunks.h"
#include "namespace/pools.h"

namespace cairn::client {

bool FileContents::Update(const v1::EntryResponse& entry) {
  if (entry.attributes().version() < attributes_.version()) return false;
  // The size and the map belong together, so neither is taken without the other.
  const v1::FileMap& map = entry.file();
  if (!IsChunkSize(map.layout().chunk_size())) return false;
  for (const v1::Cut& cut : map.cuts()) {
    if (cut.generation() <= map_.generation()) continue;
    commits_.CutAt(cut.length(), map.layout().chunk_size());
  }
  attributes_ = entry.attributes();
  // A write beyond the committed size needs a reservation, whatever others have written (rule L5).
  if (entry.has_committed_size()) attributes_.set_size(entry.committed_size());
  map_ = map;
  committed_chunks_ = RunSet(map.runs());
  return true;
}

bool FileContents::IsResizedBy(const v1::Attributes& attributes) const {
  if (attributes_.version() == 0 || attributes.version() < attributes_.version()) return false;
  return attributes.size() < attributes_.size() || attributes.size() > Size();
}

bool FileContents::IsWrittenBy(const v1::Attributes& attributes) const {
  if (attributes_.version() == 0 || attributes.version() <= attributes_.version()) return false;
  return TimesOf(attributes).modify != TimesOf(attributes_).modify ||
         attributes.size() != attributes_.size();
}

bool FileContents::HasOtherRights(const v1::Attributes& attributes) const {
  if (attributes_.version() == 0 || attributes.version() < attributes_.version()) return false;
  return HaveOtherRights(attributes, attributes_);
}

void FileContents::ClipToCutsSince(uint64_t generation, UncommittedWrites& writes) const {
  for (const v1::Cut& cut : map_.cuts()) {
    if (cut.generation() > generation) writes.CutAt(cut.length(), chunk_size());
  }
}

v1::ChunkAddress FileContents::AddressOf(uint32_t index) const {
  v1::ChunkAddress address;
  address.set_index(index);
  address.set_chunk_size(chunk_size());
  address.set_generation(map_.generation());
  const uint64_t chunk_end = (uint64_t{index} + 1) * chunk_size();
  for (const v1::Cut& cut : map_.cuts()) {
    if (cut.length() < chunk_end) *address.add_cuts() = cut;
  }
  return address;
}

uint64_t FileContents::UncommittedEnd() const {
  return std::max(buffer_.end(), commits_.end());
}

uint64_t FileContents::Size() const {
  return std::max(attributes_.size(), UncommittedEnd());
}

bool FileContents::OnlyOverwrites(uint64_t recorded_size) const {
  if (UncommittedEnd() > std::max(attributes_.size(), recorded_size) || HasInlineData())
    return false;
  const UncommittedWrites writes = commits_.Merged();
  RunSet chunks = committed_chunks_;
  chunks.AddAll(writes.runs);
  return chunks.runs() == committed_chunks_.runs();
}

uint64_t FileContents::AllocatedBytes() const {
  if (FitsInline()) return BlockEnd(Size());
  UncommittedWrites all = commits_.Merged();
  RunSet chunks = committed_chunks_;
  chunks.AddAll(all.runs);
  all.present.merge(PresentIn(map_));  // The uncommitted counts are newer and stay.
  uint64_t stored = StoredBytes(chunks, all.present, chunk_size(), Size());
  if (HasInlineData()) stored += InlineEnd();
  // Buffered bytes will take room, unless they overwrite others.
  return std::max(stored, std::min(BlockEnd(Size()), stored + buffer_.charge()));
}

uint64_t FileContents::NewBytesAtMost(uint64_t begin, uint64_t end) const {
  begin = std::max(begin, BlockEnd(map_.inline_data().size()));
  uint64_t bytes = 0;
  for (uint64_t next = 0; begin < end; begin = next) {
    const uint32_t index = ChunkOf(begin);
    const uint64_t chunk_begin = uint64_t{index} * chunk_size();
    next = std::min(end, chunk_begin + chunk_size());
    const uint64_t counted = uint64_t{CountedBlocks(map_, index, attributes_.size())} * kBlockSize;
    const uint64_t inside =
        uint64_t{BlocksInside(index, attributes_.size(), chunk_size())} * kBlockSize;
    // Only of a chunk without holes is it known which blocks it has.
    const uint64_t first_new =
        counted == inside ? std::clamp(chunk_begin + inside, begin, next) : begin;
    bytes += std::min(next - first_new, chunk_size() - std::min<uint64_t>(counted, chunk_size()));
  }
  return bytes;
}

ChunkPresence FileContents::PresenceOf(uint64_t index) const {
  if (!map_.inline_data().empty() || FitsInline()) return ChunkPresence::kHole;
  if (committed_chunks_.Contains(index) || commits_.HasChunk(index)) return ChunkPresence::kStored;
  const uint64_t begin = index * chunk_size();
  return buffer_.Touches(begin, begin + chunk_size()) ? ChunkPresence::kMaybe
                                                      : ChunkPresence::kHole;
}

std::vector<ReadPiece> FileContents::PlanRead(uint64_t begin, uint64_t end) {
  std::vector<ReadPiece> pieces;
  while (begin < end) {
    ReadPiece& piece = pieces.emplace_back();
    piece.begin = begin;
    piece.end = std::min(end, WindowEnd(begin));
    // A truncate can set a size beyond the last chunk, where an index no longer fits 32 bits.
    piece.presence = PresenceOf(begin / chunk_size());
    piece.overlay = InlineSlices(begin, piece.end);
    for (WriteBuffer::Slice& slice : buffer_.Overlap(begin, piece.end - begin)) {
      piece.overlay.push_back(std::move(slice));
    }
    begin = piece.end;
  }
  return pieces;
}

std::vector<WriteBuffer::Slice> FileContents::InlineSlices(uint64_t begin, uint64_t end) const {
  std::vector<WriteBuffer::Slice> slices;
  if (begin >= kMaxInlineJournalBytes || !HasInlineData()) return slices;
  const auto add = [&](uint64_t first, std::string_view bytes) {
    const uint64_t from = std::max(begin, first);
    const uint64_t to = std::min(end, first + bytes.size());
    if (from < to) slices.push_back({from, Payload::CopyOf(bytes.substr(from - first, to - from))});
  };
  add(0, map_.inline_data());
  const SmallWrites small = commits_.Merged().small;
  for (const auto& [first, after] : small.written().runs()) add(first, small.Bytes(first, after));
  return slices;
}

KnownExtents FileContents::ExtentsFrom(uint64_t offset) const {
  const uint64_t index = offset / chunk_size();
  KnownExtents known;
  known.size = Size();
  known.chunk_begin = index * chunk_size();
  known.chunk_end = known.chunk_begin + chunk_size();
  RunSet written = committed_chunks_;
  written.AddAll(commits_.Merged().runs);
  known.written = written.Contains(index);
  if (const auto next = written.FirstFrom(index + 1)) known.next_chunk = *next * chunk_size();
  if (const auto buffered = buffer_.NextHeld(BlockStart(offset))) {
    known.buffered.emplace(BlockStart(buffered->first), BlockEnd(buffered->second));
  }
  if (HasInlineData() && offset < InlineEnd()) known.buffered.emplace(0, InlineEnd());
  return known;
}

uint64_t FileContents::InlineEnd() const {
  return BlockEnd(std::max(map_.inline_data().size(), commits_.Merged().small.end()));
}

bool FileContents::HasInlineData() const {
  return !map_.inline_data().empty() || commits_.HasSmallWrites();
}

bool FileContents::FitsInline() const {
  if (inline_forbidden_ || !committed_chunks_.empty() || commits_.HasChunks()) return false;
  // After a cut or a new layer, a file may have had chunks. One that was only made longer is a
  // hole.
  const bool began_inline =
      map_.generation() == 0 && (attributes_.size() == 0 || !map_.inline_data().empty());
  return began_inline && buffer_.in_flight() == 0 && Size() <= inline_limit_;
}

void FileContents::AllowInlineOverwrites() {
  inline_limit_ = std::max(inline_limit_, BlockEnd(map_.inline_data().size()));
}

void FileContents::QueueBufferInline() {
  while (const std::optional<Segment> segment = buffer_.Take(kNoWrite)) {
    UncommittedWrites writes;
    writes.end = segment->end();
    writes.small.Write(segment->offset, segment->payload().bytes());
    writes.first_write = segment->first_write;
    writes.last_write = segment->last_write;
    const uint64_t before = buffer_.charge();
    buffer_.Finish(segment->offset);
    writes.charge = before - buffer_.charge();
    commits_.Add(writes);
  }
}

}  // namespace cairn::client
