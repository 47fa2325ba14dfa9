#include "client/inode_state.h"

#include <algorithm>
#include <tuple>

#include "common/block_range.h"

namespace cairn::client {

namespace {

bool Later(const WallTime& time, const v1::Time& than) {
  return std::tuple(time.seconds, time.nanoseconds) >
         std::tuple(than.seconds(), than.nanoseconds());
}

void SetTime(v1::Time* out, const WallTime& time) {
  out->set_seconds(time.seconds);
  out->set_nanoseconds(time.nanoseconds);
}

bool IsChunkSize(uint32_t bytes) {
  return bytes >= kMinChunkSize && bytes <= kMaxChunkSize && (bytes & (bytes - 1)) == 0;
}

}  // namespace

void Uncommitted::Add(const Uncommitted& other) {
  end = std::max(end, other.end);
  runs.AddAll(other.runs);
  small.Add(other.small);
  charge += other.charge;
  for (const auto& [index, blocks] : other.present) present[index] = blocks;
  first_write = std::min(first_write, other.first_write);
  last_write = std::max(last_write, other.last_write);
}

void Uncommitted::CutAt(uint64_t length, uint32_t chunk_size) {
  end = std::max(std::min(end, length), small.end());
  const uint64_t chunks = (length + chunk_size - 1) / chunk_size;
  runs.CutAt(chunks);
  std::erase_if(present, [chunks](const auto& chunk) { return chunk.first >= chunks; });
}

void InodeState::Learn(const v1::EntryResponse& entry) {
  TakeIn(entry, /*from=*/attributes.version());
}

void InodeState::TakeIn(const v1::EntryResponse& entry, uint64_t from) {
  if (entry.attributes().version() < attributes.version()) return;
  // Size and contents belong together: neither is taken without the other.
  if (!entry.has_file() || !IsChunkSize(entry.file().layout().chunk_size())) return;
  if (entry.file().generation() > file.generation()) {
    // Somebody cut the file. What was acknowledged before the cut and not told yet is clipped as
    // the metaserver would clip it, and goes on under the new generation.
    for (const v1::Cut& cut : entry.file().cuts()) {
      if (cut.generation() <= file.generation()) continue;
      for (Uncommitted* untold : {&uncommitted, &postponed, &committing}) {
        untold->CutAt(cut.length(), entry.file().layout().chunk_size());
      }
    }
    cache.Clear();
  }
  // What was read ahead may be older than what others wrote.
  if (entry.attributes().version() != from) cache.Clear();
  attributes = entry.attributes();
  is_behind = false;
  file = entry.file();
  runs = RunSet(file.runs());
}

void InodeState::LearnOwnChange(const v1::EntryResponse& entry) {
  if (entry.attributes().version() == cached_version + 1) ++cached_version;
  TakeIn(entry, /*from=*/attributes.version() + 1);
}

void InodeState::Failed(const Status& status) {
  error = status;
  ++errors;
  error_untold = true;
}

uint64_t InodeState::UntoldEnd() const {
  return std::max({buffer.end(), uncommitted.end, postponed.end, committing.end});
}

uint64_t InodeState::Size() const { return std::max(attributes.size(), UntoldEnd()); }

bool InodeState::Clean() const {
  return buffer.empty() && range_write == kNoWrite && !uncommitted.any() && !postponed.any() &&
         !commit_under_way;
}

bool InodeState::Settled(uint64_t write) const {
  return std::min(buffer.oldest_write(), range_write) > write;
}

bool InodeState::Committed(uint64_t write) const {
  return Settled(write) && uncommitted.first_write > write && postponed.first_write > write &&
         committing.first_write > write;
}

void InodeState::BeginRound() {
  uint64_t untold = std::min(uncommitted.first_write, postponed.first_write);
  if (Settled(round_end) && untold > round_end) round_end = flush_up_to;
}

bool InodeState::CommitIsDue() const {
  uint64_t untold = std::min(uncommitted.first_write, postponed.first_write);
  return untold <= round_end && Settled(round_end) && !commit_under_way && commit_holds == 0;
}

bool InodeState::InInode() const {
  return !file.inline_data().empty() || !uncommitted.small.empty() || !postponed.small.empty() ||
         !committing.small.empty();
}

bool InodeState::FitsInode() const {
  const bool has_chunks = !runs.empty() || !uncommitted.runs.empty() || !postponed.runs.empty() ||
                          !committing.runs.empty() || buffer.under_way() > 0;
  // A file that was cut has, or had, chunks too; one that was only made longer is a hole.
  const bool began_here = file.cuts().empty() &&
                          (attributes.size() == 0 || !file.inline_data().empty());
  return began_here && !has_chunks && !by_chunks && Size() <= kMaxInlineBytes;
}

bool InodeState::LeaveIsDue() const {
  return (extension.anyone_waits() || by_chunks) && MustLeaveInode() && !commit_under_way &&
         commit_holds == 0;
}

std::vector<WriteBuffer::Slice> InodeState::SmallContents(uint64_t begin, uint64_t end) const {
  std::vector<WriteBuffer::Slice> slices;
  if (begin >= kMaxInlineBytes || !InInode()) return slices;
  auto add = [&](uint64_t first, std::string_view bytes) {
    const uint64_t from = std::max(begin, first);
    const uint64_t to = std::min(end, first + bytes.size());
    if (from >= to) return;
    const std::string_view part = bytes.substr(from - first, to - from);
    slices.push_back({from, Payload::CopyOf(part)});
  };
  add(0, file.inline_data());
  for (const Uncommitted* untold : {&committing, &postponed, &uncommitted}) {
    for (const auto& [first, last] : untold->small.written().runs()) {
      add(first, untold->small.Bytes(first, last));
    }
  }
  return slices;
}

InodeState::Presence InodeState::PresenceOf(uint64_t index) const {
  if (!file.inline_data().empty() || FitsInode()) return Presence::kHole;
  if (runs.Contains(index) || uncommitted.runs.Contains(index) ||
      postponed.runs.Contains(index) || committing.runs.Contains(index)) {
    return Presence::kHolds;
  }
  uint64_t begin = index * file.layout().chunk_size();
  return buffer.Touches(begin, begin + file.layout().chunk_size()) ? Presence::kMay
                                                                   : Presence::kHole;
}

bool InodeState::MustAnnounce(uint32_t index, uint64_t end) const {
  return end > attributes.size() && !extension.Covers(index);
}

v1::Attributes InodeState::Overlaid(const v1::Attributes& told) const {
  v1::Attributes shown = told;
  shown.set_size(std::max(told.size(), UntoldEnd()));
  if (modify_pending || committing.modify_time.has_value()) {
    SetTime(shown.mutable_modify_time(), modify_time);
    if (Later(modify_time, shown.change_time())) SetTime(shown.mutable_change_time(), modify_time);
  }
  return shown;
}

uint64_t InodeState::HeldBytes() const {
  if (FitsInode()) return Size() == 0 ? 0 : kBlockSize;
  RunSet all = runs;
  PresentBlocks present = PresentIn(file);
  for (const Uncommitted* untold : {&committing, &postponed, &uncommitted}) {
    all.AddAll(untold->runs);
    for (const auto& [index, blocks] : untold->present) present[index] = blocks;
  }
  uint64_t stored = StoredBytes(all, present, file.layout().chunk_size(), Size());
  if (InInode()) stored += kBlockSize;
  // What is buffered will take room, unless it has it already.
  return std::max(stored, std::min(BlockEnd(Size()), stored + buffer.charge()));
}

void InodeState::ClipToCutsSince(uint64_t generation, Uncommitted& written) const {
  for (const v1::Cut& cut : file.cuts()) {
    if (cut.generation() > generation) written.CutAt(cut.length(), file.layout().chunk_size());
  }
}

v1::ChunkAddress InodeState::AddressOf(uint32_t index, TokenUse use) const {
  v1::ChunkAddress address;
  address.set_inode(id.value);
  address.set_index(index);
  address.set_chunk_size(file.layout().chunk_size());
  address.set_generation(file.generation());
  address.set_session(session.value);
  address.set_token(tokens.For(use));
  uint64_t chunk_end = (uint64_t{index} + 1) * file.layout().chunk_size();
  for (const v1::Cut& cut : file.cuts()) {
    if (cut.length() < chunk_end) *address.add_cuts() = cut;
  }
  return address;
}

}  // namespace cairn::client
