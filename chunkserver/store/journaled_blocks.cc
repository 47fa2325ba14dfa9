#include "chunkserver/store/journaled_blocks.h"

#include <algorithm>

namespace cairn {

bool JournaledBlocks::CanAddPending(ChunkId id, size_t blocks) const {
  absl::MutexLock lock(&mu_);
  const auto found = chunks_.find(id);
  const size_t pending = found == chunks_.end() ? 0 : found->second.pending.size();
  return pending + blocks <= kMaxPendingPerChunk;
}

void JournaledBlocks::NoteWrite(ChunkId id, std::span<const uint32_t> blocks, uint64_t change) {
  absl::MutexLock lock(&mu_);
  Entry& entry = chunks_[id];
  for (const uint32_t block : blocks) {
    (entry.rows.contains(block) ? entry.rows : entry.pending)[block] = change;
  }
}

void JournaledBlocks::NoteOtherChange(ChunkId id, std::span<const uint32_t> blocks,
                                      uint64_t change) {
  absl::MutexLock lock(&mu_);
  const auto found = chunks_.find(id);
  if (found == chunks_.end()) return;
  Entry& entry = found->second;
  entry.pending.clear();
  for (const uint32_t block : blocks) {
    if (const auto row = entry.rows.find(block); row != entry.rows.end()) row->second = change;
  }
}

void JournaledBlocks::NoteRowsWritten(ChunkId id) {
  absl::MutexLock lock(&mu_);
  Entry& entry = chunks_[id];
  row_count_ += entry.pending.size();
  entry.rows.insert(entry.pending.begin(), entry.pending.end());
  entry.pending.clear();
}

void JournaledBlocks::ExpectRows(ChunkId id, std::span<const uint32_t> blocks) {
  absl::MutexLock lock(&mu_);
  Entry& entry = chunks_[id];
  for (const uint32_t block : blocks) {
    entry.pending.erase(block);
    if (entry.rows.try_emplace(block, UINT64_MAX).second) ++row_count_;
  }
}

void JournaledBlocks::NoteRowsRemoved(ChunkId id, std::span<const uint32_t> blocks) {
  absl::MutexLock lock(&mu_);
  for (const uint32_t block : blocks) row_count_ -= chunks_[id].rows.erase(block);
}

std::vector<uint32_t> JournaledBlocks::TakeUpTo(ChunkId id, uint64_t change) {
  absl::MutexLock lock(&mu_);
  const auto found = chunks_.find(id);
  if (found == chunks_.end()) return {};
  Entry& entry = found->second;
  const auto is_covered = [change](const auto& block) { return block.second <= change; };
  std::vector<uint32_t> taken;
  for (const auto& row : entry.rows) {
    if (is_covered(row)) taken.push_back(row.first);
  }
  absl::erase_if(entry.rows, is_covered);
  absl::erase_if(entry.pending, is_covered);
  row_count_ -= taken.size();
  if (entry.rows.empty() && entry.pending.empty()) chunks_.erase(found);
  return taken;
}

bool JournaledBlocks::Knows(ChunkId id) const {
  absl::MutexLock lock(&mu_);
  return chunks_.contains(id);
}

std::vector<uint32_t> JournaledBlocks::Pending(ChunkId id) const {
  absl::MutexLock lock(&mu_);
  std::vector<uint32_t> blocks;
  if (const auto found = chunks_.find(id); found != chunks_.end()) {
    for (const auto& [block, change] : found->second.pending) blocks.push_back(block);
  }
  return blocks;
}

std::vector<uint32_t> JournaledBlocks::WithRows(ChunkId id,
                                                std::span<const uint32_t> blocks) const {
  absl::MutexLock lock(&mu_);
  const auto found = chunks_.find(id);
  if (found == chunks_.end()) return {};
  std::vector<uint32_t> with_rows;
  for (const uint32_t block : blocks) {
    if (found->second.rows.contains(block)) with_rows.push_back(block);
  }
  std::sort(with_rows.begin(), with_rows.end());
  with_rows.erase(std::unique(with_rows.begin(), with_rows.end()), with_rows.end());
  return with_rows;
}

std::vector<ChunkId> JournaledBlocks::ChunksWithRows() const {
  absl::MutexLock lock(&mu_);
  std::vector<ChunkId> ids;
  for (const auto& [id, entry] : chunks_) {
    if (!entry.rows.empty()) ids.push_back(id);
  }
  return ids;
}

size_t JournaledBlocks::row_count() const {
  absl::MutexLock lock(&mu_);
  return row_count_;
}

}  // namespace cairn
