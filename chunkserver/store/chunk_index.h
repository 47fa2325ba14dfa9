// The index of a chunk store: its rows in LevelDB, typed. What it holds after a power cut is a
// prefix of what was written (rule M2), so a seal never outlives the CRC rows written before it.
#pragma once

#include <leveldb/write_batch.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chunkserver/store/chunk_format.h"
#include "chunkserver/store/index_database.h"

namespace cairn {

// Each disk has one. Chunks in use have their rows in ChunkTable, the rest is in the page cache.
inline constexpr size_t kIndexCacheBytes = 16u << 20;

// Changes that are applied together. Confined to one thread.
class IndexBatch {
 public:
  void PutChunk(ChunkId id, const ChunkRow& row);
  void PutCrcs(ChunkId id, uint32_t row_number, const CrcRow& row);
  void AddToGroup(PgId group, ChunkId id);
  void RemoveFromGroup(PgId group, ChunkId id);
  void MarkUnsealed(ChunkId id);
  void MarkSealed(ChunkId id);
  void RemoveChunk(ChunkId id);
  void RemoveCrcs(ChunkId id, uint32_t row_number);
  void PutJournalRow(ChunkId id, uint32_t block, std::span<const std::byte> bytes);
  void RemoveJournalRow(ChunkId id, uint32_t block);
  void PutDamageRow(ChunkId id, uint32_t block);
  void RemoveDamageRow(ChunkId id, uint32_t block);
  void PutScrubMark(const ScrubMark& mark);
  void PutSums(SumSlot slot, const SumRow& row);  // A row of zeros is deleted.
  void SetSweepDue(bool is_due);

 private:
  friend class ChunkIndex;
  leveldb::WriteBatch batch_;
};

// Reading a row that does not parse or match its CRC, or a damaged table, is kIoError everywhere:
// the disk cannot be trusted.

// The index at one moment; keeps old rows alive, so it should be short-lived. Thread-safe.
class IndexView {
 public:
  explicit IndexView(leveldb::DB& db);
  ~IndexView();
  IndexView(const IndexView&) = delete;
  IndexView& operator=(const IndexView&) = delete;

  Result<std::optional<ChunkRow>> Chunk(ChunkId id) const;
  // Rows from `first_row` on, in order; stops at the visitor's first error.
  using CrcVisitor = std::function<Status(uint32_t row_number, const CrcRow& row)>;
  Status VisitCrcs(ChunkId id, uint32_t first_row, const CrcVisitor& visit) const;
  Result<uint32_t> Digest(ChunkId id) const;
  Result<std::vector<ChunkId>> Group(PgId group, std::optional<ChunkId> after, size_t limit) const;
  Result<std::vector<ChunkId>> Unsealed() const;
  using ChunkVisitor = std::function<void(ChunkId id, const ChunkRow& row)>;
  // Chunks after `after` in order of id, at most `limit`.
  Status VisitChunks(std::optional<ChunkId> after, size_t limit, const ChunkVisitor& visit) const;
  using JournalVisitor =
      std::function<Status(ChunkId id, uint32_t block, std::span<const std::byte> bytes)>;
  Status VisitJournal(const JournalVisitor& visit) const;
  Status VisitDamage(const std::function<void(const DamagedBlock&)>& visit) const;
  // Visits the sum rows of one group, or else of all.
  Status VisitSums(std::optional<PgId> group,
                   const std::function<void(SumSlot, const SumRow&)>& visit) const;
  Result<bool> IsSweepDue() const;

 private:
  Result<std::vector<ChunkId>> Ids(const std::string& prefix, std::string from, size_t limit) const;
  leveldb::DB& db_;
  const leveldb::Snapshot* snapshot_;
};

// Thread-safe.
class ChunkIndex {
 public:
  // kNotSupported: the directory was written by a newer format.
  static Result<std::unique_ptr<ChunkIndex>> Open(const std::string& directory, bool unclean_boot);
  // `found_empty` hears that the database has no rows, before it gets one, and may refuse that.
  static Result<std::unique_ptr<ChunkIndex>> Open(
      std::unique_ptr<IndexDatabase> database,
      const std::function<Status()>& found_empty = nullptr);

  Result<std::optional<ChunkRow>> Chunk(ChunkId id);
  Result<CrcRow> Crcs(ChunkId id, uint32_t row_number);  // empty when there is none
  Result<ScrubMark> LoadScrubMark();  // a default one where none was stored
  IndexView View() { return IndexView(database_->db()); }

  // In the page cache on return; on disk as well, with everything before it, when `sync`.
  Status Write(IndexBatch& batch, bool sync);
  // Everything written before the call is on disk on return.
  Status Sync();

  // Raises the format to kJournalStoreFormat. That is on disk on return.
  Status EnableJournal();
  bool has_journal() const { return has_journal_; }

  // Raises the format to kSumsStoreFormat together with `sums`, which has all sum rows. That is
  // not synced. REQUIRES: has_journal().
  Status EnableSums(IndexBatch& sums);
  bool has_sums() const { return has_sums_; }

  // See ChunkStore::EnableFaultRecords. kNoSpace: nothing has changed.
  Status EnableFaultRecords();
  bool has_fault_records() const { return has_fault_records_; }
  // See DurableLevelDb::StoreSyncedMark.
  Status StoreSyncedMark() { return database_->StoreSyncedMark(); }

 private:
  explicit ChunkIndex(std::unique_ptr<IndexDatabase> database) : database_(std::move(database)) {}
  Status CheckFormat(const std::function<Status()>& found_empty);
  Status StoreFormat(char format);
  void NoteJournal();

  std::unique_ptr<IndexDatabase> database_;
  std::atomic<uint64_t> written_{1};  // batches; the first is what an earlier process left
  std::atomic<uint64_t> synced_{0};   // of those, known to be on disk
  std::atomic<bool> has_journal_{false};
  std::atomic<bool> has_sums_{false};
  std::atomic<bool> has_fault_records_{false};
};

}  // namespace cairn
