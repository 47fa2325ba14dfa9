#include "chunkserver/store/chunk_store.h"

#include <algorithm>

#include "chunkserver/store/chunk_change.h"
#include "chunkserver/store/chunk_cut.h"
#include "chunkserver/store/chunk_fill.h"
#include "chunkserver/store/chunk_link.h"
#include "chunkserver/store/chunk_reader.h"
#include "chunkserver/store/chunk_recovery.h"
#include "chunkserver/store/chunk_sealer.h"
#include "chunkserver/store/chunk_writer.h"
#include "chunkserver/store/diverged_pieces.h"
#include "chunkserver/store/file_sweep.h"
#include "chunkserver/store/overruled_chunks.h"
#include "chunkserver/store/presence_cache.h"
#include "chunkserver/store/salvage.h"
#include "chunkserver/store/set_aside.h"
#include "chunkserver/store/sparse_chunks.h"
#include "chunkserver/store/store_parts.h"
#include "common/crc32c.h"
#include "common/sha256.h"

namespace cairn {
namespace {

// So many removed files may wait for the index to reach the disk.
constexpr size_t kMostDoomedFiles = 1024;

// Checks arguments and the disk's health, takes the chunk's lock, and leaves the rest to the parts.
class LocalChunkStore final : public ChunkStore {
 public:
  LocalChunkStore(const ChunkStoreOptions& options, std::unique_ptr<ChunkIndex> index)
      : parts_(options, std::move(index)),
        salvaged_(options),
        diverged_(*options.files, options.directory),
        files_(*options.files),
        pools_path_(options.directory + "/pools") {}

  Status Prepare() { return parts_.health.Note(parts_.files.Prepare()); }
  Status Recover(bool clean_stop, Salvage& salvage) {
    RETURN_IF_ERROR(parts_.health.Note(RecoverChunks(parts_, clean_stop, salvage)));
    RETURN_IF_ERROR(parts_.health.Note(diverged_.Open()));
    return parts_.health.Note(salvaged_.Load());
  }

  Status Write(const ChunkWrite& write) override {
    const bool fills = write.fill != FillKind::kNone;
    RETURN_IF_ERROR(fills ? CheckFill(write) : CheckWrite(write));
    auto attempt = [&](Chunk& chunk) {
      return fills ? FillChunk(parts_, chunk, write) : WriteChunk(parts_, chunk, write);
    };
    return ChangeMakingRoom(write.id, attempt);
  }

  Result<ChunkRead> Read(ChunkId id, const FileState& file, uint32_t offset,
                         uint32_t length) override;
  std::optional<ChunkRead> ReadCached(ChunkId id, const FileState& file, uint32_t offset,
                                      uint32_t length) override;

  Status Sync(std::span<const ChunkId> ids) override {
    RETURN_IF_ERROR(parts_.health.Check());
    return parts_.health.Note(SyncChunks(parts_, ids));
  }
  Status SyncAll() override {
    RETURN_IF_ERROR(parts_.health.Check());
    return parts_.health.Note(SyncAllChunks(parts_));
  }
  Status EnableJournal() override {
    if (parts_.index->has_journal()) return OkStatus();
    RETURN_IF_ERROR(parts_.health.Check());
    return parts_.health.Fatal(parts_.index->EnableJournal());
  }
  Status EnableFaultRecords() override {
    if (parts_.index->has_fault_records()) return OkStatus();
    RETURN_IF_ERROR(parts_.health.Check());
    RETURN_IF_ERROR(parts_.health.Note(parts_.index->EnableFaultRecords()));
    return parts_.health.Fatal(parts_.index->Sync());
  }
  Status EnableSums() override {
    if (parts_.index->has_sums() || !parts_.index->has_journal()) return OkStatus();
    RETURN_IF_ERROR(parts_.health.Check());
    return parts_.health.Fatal(parts_.sums.TryToStore());
  }

  Status Remove(ChunkId id, const FileState& file, bool whole) override {
    RETURN_IF_ERROR(CheckChunkId(id));
    RETURN_IF_ERROR(CheckFileState(file));
    RETURN_IF_ERROR(
        Change(id, [&](Chunk& chunk) { return RemoveByRule(parts_, chunk, file, whole); }));
    return LimitDoomedFiles();
  }
  Status FreeRemoved() override {
    RETURN_IF_ERROR(parts_.health.Check());
    return parts_.health.Note(RemoveDoomedFiles(parts_));
  }

  Status Drop(ChunkId id) override {
    RETURN_IF_ERROR(Change(id, [&](Chunk& chunk) { return DropChunk(parts_, chunk); }));
    return LimitDoomedFiles();
  }

  Status DropAside(ChunkId id) override {
    RETURN_IF_ERROR(Change(id, [&](Chunk& chunk) { return DropChunkAside(parts_, chunk); }));
    return LimitDoomedFiles();
  }
  Status CopyAside(ChunkId id) override {
    return Change(id, [&](Chunk& chunk) { return CopyChunkAside(parts_, chunk); });
  }
  Result<bool> SetAside(ChunkId id, PgId group) override { return MoveAside(id, group, true); }
  Result<bool> SetAsideNow(ChunkId id, PgId group) override { return MoveAside(id, group, false); }
  Result<bool> MoveAside(ChunkId id, PgId group, bool only_idle) {
    bool done = false;
    RETURN_IF_ERROR(Change(id, [&](Chunk& chunk) -> Status {
      ASSIGN_OR_RETURN(done, SetChunkAside(parts_, chunk, group, only_idle));
      return OkStatus();
    }));
    return done;
  }

  Result<std::optional<ChunkInfo>> Info(ChunkId id) override {
    RETURN_IF_ERROR(parts_.health.Check());
    return Noted(InfoOf(parts_.index->View(), id));
  }
  Result<std::optional<ChunkRow>> LoadRow(ChunkId id) {
    RETURN_IF_ERROR(parts_.health.Check());
    std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
    absl::ReaderMutexLock lock(&chunk->mu);
    return Noted(chunk->Row());
  }
  Result<std::optional<StoredAppend>> LastAppend(ChunkId id) override {
    ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, LoadRow(id));
    return row ? row->append : std::nullopt;
  }
  Result<uint32_t> PresentBlocks(ChunkId id) override {
    ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, LoadRow(id));
    return row ? row->present_blocks : 0;
  }
  Result<std::vector<ChunkInfo>> List(PgId group, std::optional<ChunkId> after,
                                      size_t limit) override;
  Result<std::vector<ChunkInfo>> ListUnsealed(PgId group, std::optional<ChunkId> after,
                                              size_t limit) override;
  Result<std::vector<StoredChunk>> ListStored(std::optional<ChunkId> after,
                                              size_t limit) override;
  Result<GroupChanges> ListChanges(PgId group, std::span<const ChunkId> also) override;
  GroupUsage Usage(PgId group) override { return parts_.usage.Of(group); }
  std::vector<PgId> StoredGroups() override { return parts_.usage.Groups(); }
  Result<std::optional<ChunkBlocks>> Blocks(ChunkId id) override {
    RETURN_IF_ERROR(parts_.health.Check());
    std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
    absl::ReaderMutexLock lock(&chunk->mu);
    ASSIGN_OR_RETURN(std::optional<ChunkBlocks> blocks, Noted(BlocksOf(parts_, *chunk)));
    if (blocks) blocks->info.is_sparse = IsSparse(parts_, *blocks);
    return blocks;
  }
  Result<ChunkPresencePtr> LoadPresence(ChunkId id) override {
    RETURN_IF_ERROR(parts_.health.Check());
    if (ChunkPresencePtr kept = presence_.Find(id)) return kept;
    const std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
    absl::ReaderMutexLock lock(&chunk->mu);
    ASSIGN_OR_RETURN(ChunkPresencePtr loaded, Noted(PresenceOf(parts_, *chunk)));
    return presence_.Add(id, std::move(loaded));
  }
  ChunkPresencePtr GetPresence(ChunkId id) override {
    return parts_.health.Check().ok() ? presence_.Find(id) : nullptr;
  }
  Result<SharedChunk> Share(ChunkId id, const FileState& file) override;
  Result<ChunkRead> FetchBlocks(ChunkId id, uint32_t first_block, uint32_t count) override;
  Result<ChunkRead> FetchUnverified(ChunkId id, uint32_t first_block, uint32_t count) override;
  bool IsHole(ChunkId id, uint32_t first_block, uint32_t count) override {
    if (!parts_.health.Check().ok()) return false;
    const std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
    absl::ReaderMutexLock lock(&chunk->mu);
    const auto file = chunk->OpenFile(/*create=*/false);
    return file.has_value() && *file != nullptr &&
           (*file)->IsHole(uint64_t{first_block} * kBlockSize, uint64_t{count} * kBlockSize);
  }
  Status InstallBlocks(const BlockInstall& install) override {
    RETURN_IF_ERROR(CheckInstall(install));
    return ChangeMakingRoom(
        install.info.id, [&](Chunk& chunk) { return InstallChunkBlocks(parts_, chunk, install); });
  }

  // The two locks are taken in the order of the ids.
  Status Link(ChunkId source, const ChunkInfo& wanted) override {
    RETURN_IF_ERROR(CheckChunkId(wanted.id));
    if (source == wanted.id || diverged_.Contains(source)) return ChunkStore::Link(source, wanted);
    return Change(std::min(source, wanted.id), [&](Chunk& low) {
      return Change(std::max(source, wanted.id), [&](Chunk& high) {
        return low.id() == source ? LinkChunk(parts_, low, high, wanted)
                                  : LinkChunk(parts_, high, low, wanted);
      });
    });
  }

  std::vector<ChunkId> Suspects(PgId group) override { return parts_.doubts.SuspectChunks(group); }
  Status Adopt(ChunkId id) override {
    return Change(id, [&](Chunk& chunk) { return AdoptSuspects(parts_, chunk); });
  }

  Result<size_t> SealIdle() override {
    RETURN_IF_ERROR(parts_.health.Check());
    RETURN_IF_ERROR(SyncDamageRows(parts_));
    RETURN_IF_ERROR(parts_.health.Note(CheckpointJournal(parts_)));
    const Duration now = parts_.clock.Now().since_boot;
    Result<size_t> sealed = Noted(SealChunks(parts_, BootTime{now - timing::kSealIdle}));
    if (sealed.has_value()) RETURN_IF_ERROR(parts_.health.Note(RemoveDoomedFiles(parts_)));
    if (sealed.has_value()) RETURN_IF_ERROR(parts_.health.Note(SyncManyRemovals(parts_)));
    if (sealed.has_value()) RETURN_IF_ERROR(parts_.health.Note(RemoveOldAside(parts_)));
    if (sealed.has_value()) RETURN_IF_ERROR(parts_.health.Note(parts_.index->StoreSyncedMark()));
    if (sealed.has_value()) RETURN_IF_ERROR(Noted(FreeAsideIfShort(parts_)));
    if (sealed.has_value()) RETURN_IF_ERROR(parts_.health.Note(SweepSomeFolders(parts_)));
    return sealed;
  }

  Result<BlockCheck> Check(ChunkId id, uint32_t first_block, uint32_t count) override;
  Status StoreScrubMark(const ScrubMark& mark) override {
    RETURN_IF_ERROR(parts_.health.Check());
    IndexBatch batch;
    batch.PutScrubMark(mark);
    return parts_.health.Fatal(parts_.index->Write(batch, /*sync=*/false));
  }
  Result<ScrubMark> LoadScrubMark() override {
    RETURN_IF_ERROR(parts_.health.Check());
    return Noted(parts_.index->LoadScrubMark());
  }

  DivergedPieces& diverged() override { return diverged_; }

  Status StorePools(std::string_view pools) override {
    RETURN_IF_ERROR(parts_.health.Check());
    return ReplaceFile(files_, pools_path_, Sha256(pools) + std::string(pools));
  }
  Result<std::string> LoadPools() override {
    if (!files_.Exists(pools_path_)) return std::string();
    ASSIGN_OR_RETURN(const std::string contents, LoadFile(files_, pools_path_));
    std::string pools = contents.substr(std::min(Sha256("").size(), contents.size()));
    if (contents.starts_with(Sha256(pools))) return pools;
    return Fail(ErrorCode::kCorruption, "{} is corrupt", pools_path_);
  }

  Result<DiskSpace> Space() override {
    RETURN_IF_ERROR(parts_.health.Check());
    return Noted(parts_.files.Space());
  }
  ChunkStoreCounters Counters() override {
    return {.checksum_errors = parts_.checksum_errors,
            .adopted_blocks = parts_.adopted_blocks,
            .unswept_folders = parts_.unswept_folders,
            .reclaimable_bytes = parts_.reclaimable_bytes};
  }

  Status Close() override {
    RETURN_IF_ERROR(SyncAll());
    RETURN_IF_ERROR(Noted(SealChunks(parts_, BootTime{Duration::max()})));
    RETURN_IF_ERROR(parts_.health.Note(RemoveDoomedFiles(parts_)));
    RETURN_IF_ERROR(parts_.health.Fatal(parts_.index->Sync()));
    RETURN_IF_ERROR(parts_.health.Note(parts_.index->StoreSyncedMark()));
    // Names that were removed: a start after a clean stop does not look for files without rows.
    RETURN_IF_ERROR(parts_.health.Fatal(parts_.files.SyncAll()));
    parts_.health.Close();
    return OkStatus();
  }

 private:
  template <typename T>
  Result<T> Noted(Result<T> result) {
    if (!result.has_value()) return Fail(parts_.health.Note(std::move(result.error())));
    return result;
  }
  // Runs `change` under the chunk's exclusive lock.
  template <typename Function>
  Status Change(ChunkId id, Function change) {
    RETURN_IF_ERROR(parts_.health.Check());
    std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
    absl::WriterMutexLock lock(&chunk->mu);
    const ChunkChange under_way(parts_.changes, id);
    presence_.Forget(id);
    return parts_.health.Note(change(*chunk));
  }
  // Tries once more if there was no room and files that nobody needs could be deleted.
  template <typename Function>
  Status ChangeMakingRoom(ChunkId id, Function change) {
    const bool had_reclaimable = parts_.reclaimable_bytes > 0;  // Another thread may free them.
    Status status = Change(id, change);
    if (status.code() != ErrorCode::kNoSpace) return status;
    ASSIGN_OR_RETURN(const size_t freed, Noted(FreeAsideIfShort(parts_)));
    if (freed == 0 && !had_reclaimable && parts_.files.DoomedCount() == 0) return status;
    RETURN_IF_ERROR(parts_.health.Note(RemoveDoomedFiles(parts_)));
    return Change(id, change);
  }
  Status LimitDoomedFiles() {
    if (parts_.files.DoomedCount() < kMostDoomedFiles) return OkStatus();
    return parts_.health.Note(RemoveDoomedFiles(parts_));
  }
  Result<ChunkRead> ReadLocked(Chunk& chunk, const FileState& file, uint32_t offset,
                               uint32_t length, bool settle);
  Result<std::vector<ChunkInfo>> InfosOf(const IndexView& view, const std::vector<ChunkId>& ids);
  Result<SharedChunk> ShareLocked(Chunk& chunk, const FileState& file);
  Result<ChunkRead> FetchLocked(Chunk& chunk, uint32_t first_block, uint32_t count, bool settle);
  Result<BlockCheck> CheckLocked(Chunk& chunk, uint32_t first_block, uint32_t count, bool settle);

  StoreParts parts_;
  PresenceCache presence_;
  SalvagedFiles salvaged_;
  DivergedPieces diverged_;
  FileSystem& files_;
  const std::string pools_path_;
};

// Cuts that the chunk missed are shown, not made: what a reader says of the file may be false.
// REQUIRES: the chunk's lock is held.
Result<ChunkRead> LocalChunkStore::ReadLocked(Chunk& chunk, const FileState& file, uint32_t offset,
                                              uint32_t length, bool settle) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (!row) return ChunkRead{.absent = true, .data = {}, .crcs = {}};
  RETURN_IF_ERROR(CheckFits(chunk.id(), *row, file));
  Result<ChunkRead> read = ReadBlocks(parts_, chunk, offset / kBlockSize, length / kBlockSize,
                                      settle, MissedCut(chunk.id(), *row, file).value_or(kNoCut));
  if (read.has_value()) read->version = row->version;
  return read;
}

Status CheckRead(ChunkId id, const FileState& file, uint32_t offset, uint32_t length) {
  RETURN_IF_ERROR(CheckChunkId(id));
  RETURN_IF_ERROR(CheckFileState(file));
  if (offset % kBlockSize != 0 || length % kBlockSize != 0 || length == 0 ||
      uint64_t{offset} + length > file.chunk_size) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid read of {} bytes at offset {} of chunk {}", length, offset, id);
  }
  return OkStatus();
}

std::optional<ChunkRead> LocalChunkStore::ReadCached(ChunkId id, const FileState& file,
                                                     uint32_t offset, uint32_t length) {
  if (!parts_.health.Check().ok() || !CheckRead(id, file, offset, length).ok()) return std::nullopt;
  const std::shared_ptr<Chunk> chunk = parts_.chunks.TryGet(id);
  if (chunk == nullptr || !chunk->mu.ReaderTryLock()) return std::nullopt;
  std::optional<ChunkRead> read;
  if (!parts_.doubts.HasSuspects(id)) {
    read = ReadCachedBlocks(*chunk, file, offset / kBlockSize, length / kBlockSize);
  }
  chunk->mu.ReaderUnlock();
  return read;
}

Result<ChunkRead> LocalChunkStore::Read(ChunkId id, const FileState& file, uint32_t offset,
                                        uint32_t length) {
  RETURN_IF_ERROR(parts_.health.Check());
  RETURN_IF_ERROR(CheckRead(id, file, offset, length));
  std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
  {
    absl::ReaderMutexLock lock(&chunk->mu);
    Result<ChunkRead> read = Noted(ReadLocked(*chunk, file, offset, length, /*settle=*/false));
    if (read.has_value() || read.error().code() != ErrorCode::kCorruption) return read;
  }
  absl::WriterMutexLock lock(&chunk->mu);
  return Noted(ReadLocked(*chunk, file, offset, length, /*settle=*/true));
}

Result<std::vector<ChunkInfo>> LocalChunkStore::List(PgId group, std::optional<ChunkId> after,
                                                     size_t limit) {
  RETURN_IF_ERROR(parts_.health.Check());
  // One view for all, so that no chunk's row and CRCs are of different moments; no chunk's lock.
  const IndexView view = parts_.index->View();
  ASSIGN_OR_RETURN(std::vector<ChunkId> ids, Noted(view.Group(group, after, limit)));
  return InfosOf(view, ids);
}

Result<std::vector<ChunkInfo>> LocalChunkStore::ListUnsealed(PgId group,
                                                             std::optional<ChunkId> after,
                                                             size_t limit) {
  RETURN_IF_ERROR(parts_.health.Check());
  std::vector<ChunkId> ids = parts_.unsealed.OfGroup(group);
  if (after) ids.erase(ids.begin(), std::upper_bound(ids.begin(), ids.end(), *after));
  // A short page ends the listing, so a chunk that was removed meanwhile must not shorten one.
  const IndexView view = parts_.index->View();
  std::vector<ChunkInfo> infos;
  for (auto id = ids.begin(); id != ids.end() && infos.size() < limit; ++id) {
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> info, Noted(InfoOf(view, *id)));
    if (info) infos.push_back(*info);
  }
  return infos;
}

// A chunk that the view shows unsealed is still known as such, or has been noted as a change since.
Result<GroupChanges> LocalChunkStore::ListChanges(PgId group, std::span<const ChunkId> also) {
  RETURN_IF_ERROR(parts_.health.Check());
  if (!parts_.index->has_sums()) return ChunkStore::ListChanges(group, also);
  const IndexView view = parts_.index->View();
  GroupChanges changes;
  for (const ChunkId id : also) changes.chunks[id];
  for (const ChunkId id : parts_.unsealed.OfGroup(group)) changes.chunks[id];
  for (const ChunkId id : parts_.recent.OfGroup(group)) changes.chunks[id];
  RETURN_IF_ERROR(parts_.health.Note(view.VisitSums(
      group, [&](SumSlot, const SumRow& sums) { changes.content_sum += sums.content_sum; })));
  for (auto& [id, info] : changes.chunks) {
    ASSIGN_OR_RETURN(info, Noted(InfoOf(view, id)));
    if (info && !info->sealed) changes.content_sum += ContentHashOf(*info);
  }
  return changes;
}

Result<std::vector<StoredChunk>> LocalChunkStore::ListStored(std::optional<ChunkId> after,
                                                             size_t limit) {
  RETURN_IF_ERROR(parts_.health.Check());
  std::vector<StoredChunk> chunks;
  const Status listed = parts_.index->View().VisitChunks(
      after, limit, [&](ChunkId id, const ChunkRow& row) {
        chunks.push_back({id, row.group, uint64_t{row.present_blocks} * kBlockSize});
      });
  RETURN_IF_ERROR(parts_.health.Note(listed));
  return chunks;
}

Result<std::vector<ChunkInfo>> LocalChunkStore::InfosOf(const IndexView& view,
                                                        const std::vector<ChunkId>& ids) {
  std::vector<ChunkInfo> infos;
  infos.reserve(ids.size());
  for (ChunkId id : ids) {
    ASSIGN_OR_RETURN(std::optional<ChunkInfo> info, Noted(InfoOf(view, id)));
    if (info) infos.push_back(*info);
  }
  return infos;
}

// REQUIRES: the chunk's lock is held.
Result<SharedChunk> LocalChunkStore::ShareLocked(Chunk& chunk, const FileState& file) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (!row) return Fail(ErrorCode::kChunkMissing, "chunk {} is not on this disk", chunk.id());
  RETURN_IF_ERROR(CheckFits(chunk.id(), *row, file));
  if (MissedCut(chunk.id(), *row, file) || parts_.doubts.HasSuspects(chunk.id())) {
    return Fail(ErrorCode::kBusy, "chunk {} must be truncated or verified before it is read",
                chunk.id());
  }
  Result<std::optional<ChunkBlocks>> blocks = BlocksOf(parts_, chunk);
  RETURN_IF_ERROR(blocks);
  SharedChunk shared;
  shared.blocks = *std::move(*blocks);
  ASSIGN_OR_RETURN(shared.file, parts_.files.OpenToShare(chunk.id()));
  return shared;
}

// What fails here is no disk's fault: a missing descriptor is found by whoever reads in earnest.
Result<SharedChunk> LocalChunkStore::Share(ChunkId id, const FileState& file) {
  RETURN_IF_ERROR(parts_.health.Check());
  RETURN_IF_ERROR(CheckFileState(file));
  std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
  if (!chunk->mu.ReaderTryLock()) {
    return Fail(ErrorCode::kBusy, "chunk {} is being modified", id);
  }
  Result<SharedChunk> shared = ShareLocked(*chunk, file);
  chunk->mu.ReaderUnlock();
  return shared;
}

// REQUIRES: the chunk's lock is held.
Result<ChunkRead> LocalChunkStore::FetchLocked(Chunk& chunk, uint32_t first_block, uint32_t count,
                                               bool settle) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  if (!row) {
    ASSIGN_OR_RETURN(const bool is_salvaged, salvaged_.Has(chunk.id()));
    if (is_salvaged)
      return Fail(ErrorCode::kCorruption, "the index rows of chunk {} are missing", chunk.id());
    return Fail(ErrorCode::kChunkMissing, "chunk {} is not on this disk", chunk.id());
  }
  if (count == 0 || uint64_t{first_block} + count > row->chunk_size / kBlockSize) {
    return Fail(ErrorCode::kInvalidArgument, "invalid block range (first {}, count {}) in chunk {}",
                first_block, count, chunk.id());
  }
  Result<ChunkRead> read = ReadBlocks(parts_, chunk, first_block, count, settle);
  if (read.has_value()) read->version = row->version;
  return read;
}

Result<ChunkRead> LocalChunkStore::FetchBlocks(ChunkId id, uint32_t first_block, uint32_t count) {
  RETURN_IF_ERROR(parts_.health.Check());
  std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
  {
    absl::ReaderMutexLock lock(&chunk->mu);
    Result<ChunkRead> read = Noted(FetchLocked(*chunk, first_block, count, /*settle=*/false));
    if (read.has_value() || read.error().code() != ErrorCode::kCorruption) return read;
  }
  absl::WriterMutexLock lock(&chunk->mu);
  return Noted(FetchLocked(*chunk, first_block, count, /*settle=*/true));
}

Result<ChunkRead> LocalChunkStore::FetchUnverified(ChunkId id, uint32_t first_block,
                                                   uint32_t count) {
  RETURN_IF_ERROR(parts_.health.Check());
  std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
  absl::ReaderMutexLock lock(&chunk->mu);
  ASSIGN_OR_RETURN(const std::optional<ChunkRow> row, Noted(chunk->Row()));
  if (!row) return Fail(ErrorCode::kChunkMissing, "chunk {} is not on this disk", id);
  ChunkRead read;
  read.data = Payload::Allocate(size_t{count} * kBlockSize);
  const uint64_t offset = uint64_t{first_block} * kBlockSize;
  RETURN_IF_ERROR(parts_.health.Note(chunk->ReadBytes(offset, read.data.writable())));
  for (size_t at = 0; at < read.data.size(); at += kBlockSize) {
    read.crcs.push_back(Crc32c(read.data.bytes().subspan(at, kBlockSize)));
  }
  return read;
}

// REQUIRES: the chunk's lock is held.
Result<BlockCheck> LocalChunkStore::CheckLocked(Chunk& chunk, uint32_t first_block, uint32_t count,
                                                bool settle) {
  ASSIGN_OR_RETURN(std::optional<ChunkRow> row, chunk.Row());
  const uint32_t blocks = row ? row->chunk_size / kBlockSize : 0;
  if (first_block >= blocks) return BlockCheck();
  return CheckBlocks(parts_, chunk, first_block, std::min(count, blocks - first_block), settle);
}

Result<BlockCheck> LocalChunkStore::Check(ChunkId id, uint32_t first_block, uint32_t count) {
  RETURN_IF_ERROR(parts_.health.Check());
  std::shared_ptr<Chunk> chunk = parts_.chunks.Get(id);
  if (first_block == 0) {
    absl::WriterMutexLock lock(&chunk->mu);
    if (Status closed = chunk->CloseIfDeleted(); !closed.ok()) {
      return Fail(parts_.health.Note(std::move(closed)));
    }
  }
  {
    absl::ReaderMutexLock lock(&chunk->mu);
    Result<BlockCheck> check = Noted(CheckLocked(*chunk, first_block, count, /*settle=*/false));
    if (!check.has_value() || check->bad_blocks.empty()) return check;
  }
  absl::WriterMutexLock lock(&chunk->mu);
  return Noted(CheckLocked(*chunk, first_block, count, /*settle=*/true));
}

Result<std::unique_ptr<ChunkIndex>> OpenIndex(const ChunkStoreOptions& options, Salvage& salvage) {
  // The folders of the chunks are made when the index has its first row on disk.
  ASSIGN_OR_RETURN(const bool was_used, ChunkFiles::IsPrepared(*options.files, options.directory));
  const std::string directory = options.directory + "/index";
  const DurableLevelDbOptions database_options{
      .block_cache_bytes = kIndexCacheBytes,
      .unclean_boot = options.unclean_boot,
      .must_exist = was_used,
      .damaged = [&](const Status& cause) { return salvage.Begin(cause); }};
  ASSIGN_OR_RETURN(std::unique_ptr<IndexDatabase> database,
                   options.open_index ? options.open_index(database_options)
                                      : OpenIndexDatabase(directory, database_options));
  return ChunkIndex::Open(std::move(database), [&] {
    if (!was_used) return OkStatus();
    return salvage.Begin(
        Status::Error(ErrorCode::kCorruption, "all index rows of {} are missing", directory));
  });
}

Result<std::unique_ptr<ChunkStore>> OpenAndRecover(const ChunkStoreOptions& options) {
  RETURN_IF_ERROR(options.files->MakeDirectory(options.directory));
  Salvage salvage(options);
  RETURN_IF_ERROR(salvage.Load());
  ASSIGN_OR_RETURN(std::unique_ptr<ChunkIndex> index, OpenIndex(options, salvage));
  auto store = std::make_unique<LocalChunkStore>(options, std::move(index));
  RETURN_IF_ERROR(store->Prepare());
  RETURN_IF_ERROR(store->Recover(options.clean_stop, salvage));
  return std::unique_ptr<ChunkStore>(std::move(store));
}

}  // namespace

uint64_t ContentHashOf(const ChunkInfo& info) {
  ChunkRow row;
  row.version = info.version;
  row.stamp = info.generation;
  row.digest = info.digest;
  row.last_session = info.last_session;
  row.last_sequence = info.last_sequence;
  return SumsOfChunk(info.id, row).content_sum;
}

Result<std::unique_ptr<ChunkStore>> ChunkStore::Open(const ChunkStoreOptions& options) {
  ChunkFiles files(*options.files, options.directory);
  while (true) {
    Result<std::unique_ptr<ChunkStore>> store = OpenAndRecover(options);
    if (store.has_value() || store.error().code() != ErrorCode::kNoSpace) return store;
    if (FreeAsideIfShort(files).value_or(0) == 0) return store;
  }
}

}  // namespace cairn
