#include "chunkserver/store/chunk_table.h"

#include <algorithm>
#include <cstring>

namespace cairn {
namespace {

constexpr size_t kRowsPerChunk = 64;  // all of a chunk of the default size, about 17 KiB
constexpr size_t kMostSpared = 4;     // at a time

}  // namespace

Result<std::optional<ChunkRow>> Chunk::Row() {
  absl::MutexLock lock(&loading_);
  if (!loaded_) {
    ASSIGN_OR_RETURN(row_, index_.Chunk(id_));
    loaded_ = true;
  }
  return row_;
}

Result<CrcRow> Chunk::Crcs(uint32_t row_number) {
  absl::MutexLock lock(&loading_);
  auto it = crcs_.find(row_number);
  if (it != crcs_.end()) return it->second;
  if (loaded_ && !row_) return CrcRow();
  ASSIGN_OR_RETURN(CrcRow row, index_.Crcs(id_, row_number));
  if (crcs_.size() >= kRowsPerChunk) crcs_.clear();
  crcs_[row_number] = row;
  return row;
}

Result<std::shared_ptr<File>> Chunk::OpenFile(bool create) {
  absl::MutexLock lock(&loading_);
  if (!file_) {
    ASSIGN_OR_RETURN(file_, files_.Open(id_, create));
  }
  return file_;
}

Result<uint64_t> Chunk::FileSize() {
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, OpenFile(/*create=*/false));
  absl::MutexLock lock(&loading_);
  if (!size_ && !file) return 0;
  if (!size_) {
    ASSIGN_OR_RETURN(size_, file->Size());
  }
  return *size_;
}

Status Chunk::ReadBytes(uint64_t offset, std::span<std::byte> out) {
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, OpenFile(/*create=*/false));
  size_t filled = 0;
  if (file) {
    ASSIGN_OR_RETURN(filled, file->Read(offset, out));
  }
  if (filled < out.size()) std::memset(out.data() + filled, 0, out.size() - filled);
  return OkStatus();
}

Status Chunk::DropCached(uint64_t offset, uint64_t length) {
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, OpenFile(/*create=*/false));
  if (file) file->DropCached(offset, length);
  return OkStatus();
}

Status Chunk::StartWriteOut(uint64_t offset, uint64_t length) {
  ASSIGN_OR_RETURN(std::shared_ptr<File> file, OpenFile(/*create=*/false));
  if (file) file->StartWriteOut(offset, length);
  return OkStatus();
}

std::optional<Chunk::Loaded> Chunk::Peek(uint32_t first_row, uint32_t last_row) {
  if (!loading_.TryLock()) return std::nullopt;  // Its holder may be waiting for the disk.
  std::optional<Loaded> loaded;
  if (row_ && file_) loaded = Loaded{*row_, file_, {}};
  for (uint32_t row = first_row; loaded && row <= last_row; ++row) {
    const auto found = crcs_.find(row);
    found == crcs_.end() ? loaded.reset() : loaded->crcs.push_back(found->second);
  }
  loading_.Unlock();
  return loaded;
}

bool Chunk::HasUnsyncedFile() {
  absl::MutexLock lock(&loading_);
  return file_ != nullptr && file_->unsynced();
}

void Chunk::SetRow(const ChunkRow& row) {
  absl::MutexLock lock(&loading_);
  row_ = row;
  loaded_ = true;
}

void Chunk::SetCrcs(uint32_t row_number, const CrcRow& row) {
  absl::MutexLock lock(&loading_);
  if (crcs_.size() >= kRowsPerChunk && !crcs_.contains(row_number)) crcs_.clear();
  crcs_[row_number] = row;
}

void Chunk::NoteWritten(uint64_t size_bytes) {
  absl::MutexLock lock(&loading_);
  if (size_) size_ = std::max(*size_, size_bytes);
}

void Chunk::ForgetSize() {
  absl::MutexLock lock(&loading_);
  size_.reset();
}

Status Chunk::CloseIfDeleted() {
  absl::MutexLock lock(&loading_);
  if (file_ == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const bool exists, files_.Exists(id_));
  if (exists) return OkStatus();
  file_.reset();
  size_.reset();
  return OkStatus();
}

void Chunk::Reset() {
  absl::MutexLock lock(&loading_);
  loaded_ = false;
  row_.reset();
  crcs_.clear();
  file_.reset();
  size_.reset();
}

ChunkTable::ChunkTable(ChunkIndex& index, ChunkFiles& files, size_t capacity)
    : index_(index), files_(files), shard_capacity_(std::max<size_t>(1, capacity / kShards)) {}

std::shared_ptr<Chunk> ChunkTable::Get(ChunkId id) {
  Shard& shard = shards_[absl::Hash<ChunkId>()(id) % kShards];
  absl::MutexLock lock(&shard.mu);
  auto it = shard.chunks.find(id);
  if (it != shard.chunks.end()) {
    shard.by_use.splice(shard.by_use.begin(), shard.by_use, it->second);
    return *it->second;
  }
  auto chunk = std::make_shared<Chunk>(id, index_, files_);
  shard.by_use.push_front(chunk);
  shard.chunks[id] = shard.by_use.begin();
  Trim(shard, shard_capacity_);
  return chunk;
}

std::shared_ptr<Chunk> ChunkTable::TryGet(ChunkId id) {
  Shard& shard = shards_[absl::Hash<ChunkId>()(id) % kShards];
  if (!shard.mu.TryLock()) return nullptr;  // Its holder may be closing a file.
  std::shared_ptr<Chunk> chunk;
  if (const auto it = shard.chunks.find(id); it != shard.chunks.end()) {
    shard.by_use.splice(shard.by_use.begin(), shard.by_use, it->second);
    chunk = *it->second;
  }
  shard.mu.Unlock();
  return chunk;
}

void ChunkTable::Trim(Shard& shard, size_t capacity) {
  size_t spared = 0;
  auto it = shard.by_use.end();
  while (shard.by_use.size() > capacity && it != shard.by_use.begin()) {
    --it;
    // New references are only made under the shard's lock, so a chunk that nobody else holds stays
    // unheld. One in use must stay: a second object would be a second lock for the same chunk.
    if (it->use_count() > 1) continue;
    // Without its descriptor only a sync of the whole disk can tell whether its bytes got there: it
    // is kept for another round, unless there are too many of them.
    if (spared < kMostSpared && (*it)->HasUnsyncedFile()) {
      ++spared;
      const auto unsynced = it++;
      shard.by_use.splice(shard.by_use.begin(), shard.by_use, unsynced);
      continue;
    }
    shard.chunks.erase((*it)->id());
    it = shard.by_use.erase(it);
  }
}

}  // namespace cairn
