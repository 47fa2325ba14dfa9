// ChunkStore keeps the chunks of one disk and verifies every block it reads. It knows nothing about
// placement groups' members, epochs or replication; the group is only a key to list by.
// Layout and crash behaviour: chunkserver/store/README.md, docs/formats/chunk_store.md.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "chunkserver/store/chunk_changes.h"
#include "chunkserver/store/chunk_format.h"
#include "chunkserver/store/group_usage.h"
#include "common/clock.h"
#include "common/file.h"
#include "common/ids.h"
#include "common/status.h"
#include "rpc/payload.h"

namespace cairn {

class DivergedPieces;
class IndexDatabase;
struct DurableLevelDbOptions;

struct FileCut {
  uint64_t generation = 0;
  uint64_t length = 0;  // of the file, bytes
};

// What a caller knows of the file the chunk belongs to.
struct FileState {
  uint32_t chunk_size = kDefaultChunkSize;
  uint64_t generation = 0;
  std::vector<FileCut> cuts;  // lengths grow with generations
};

// What a write without bytes of its own makes of its range, which is of whole blocks.
enum class FillKind {
  kNone,
  kZero,      // zeros that take room
  kAllocate,  // the same, only where nothing was ever written
  kHole,      // as if never written; the room is given back
};

struct ChunkWrite {
  ChunkId id;
  PgId group;
  FileState file;
  ChunkVersion version;
  uint32_t offset = 0;  // in the chunk
  std::span<const std::byte> data;
  std::span<const uint32_t> crcs;  // one per piece of data cut at multiples of kBlockSize
  FillKind fill = FillKind::kNone;         // instead of data
  uint32_t fill_bytes = 0;
  SessionId session;
  uint64_t sequence = 0;
  // A primary has given it its version: it is refused only when the last of the room, which the
  // index needs, would go (rule C7).
  bool ordered = false;
  std::string_view below{};  // as in WriteChunkRequest
  std::optional<StoredAppend> append{};  // Replaces the chunk's record, even if empty.

  uint64_t length() const { return fill == FillKind::kNone ? data.size() : fill_bytes; }
  // Returns whether a lower layer shows the block. REQUIRES: the write touches it.
  bool IsShownBelow(uint32_t block) const {
    const size_t bit = block - offset / kBlockSize;
    return bit / 8 < below.size() && (static_cast<uint8_t>(below[bit / 8]) >> bit % 8 & 1) != 0;
  }
};

// What a primary leaves free when it admits writes. Ordered writes may use three quarters of it.
uint64_t AdmissionReserve(const DiskSpace& space);

struct ChunkRead {
  bool absent = false;  // no such chunk here
  Payload data;
  std::vector<uint32_t> crcs;  // one per block of data
  ChunkVersion version{};      // that the chunk had when it was read
};

struct ChunkInfo {
  ChunkId id;
  ChunkVersion version;
  uint64_t generation = 0;  // stamp: cuts up to here have been applied
  uint32_t digest = 0;      // CRC32C over block CRCs and presence
  SessionId last_session;   // of the last write
  uint64_t last_sequence = 0;
  bool sealed = false;
  uint32_t chunk_size = 0;  // bytes
  uint32_t present_blocks = 0;
  // Some present blocks are holes over a lower layer. An install of such a chunk stores blocks of
  // zeros without space. Of the store's answers, only Blocks() sets it.
  bool is_sparse = false;
  std::optional<StoredAppend> append{};
};

// Returns what the chunk adds to the content sum of its group. Copies for which that is equal have
// the same version, stamp, digest and last request.
uint64_t ContentHashOf(const ChunkInfo& info);

// A group at one moment.
struct GroupChanges {
  // The chunks that are unsealed, or were changed or removed lately. An absent one has no info.
  std::map<ChunkId, std::optional<ChunkInfo>> chunks;
  uint64_t content_sum = 0;  // over all its chunks
};

struct ChunkBlocks {
  ChunkInfo info;
  std::vector<uint32_t> crcs;  // [0, last written block]; 0 where never written
  std::vector<bool> present;   // same size
  std::vector<bool>
      suspect;  // same size: the bytes do not match the CRC, found after an unclean stop
};

// Which blocks a chunk has. The store makes a new one after each change of the chunk.
struct ChunkPresence {
  bool exists = false;
  ChunkVersion version;
  uint64_t stamp = 0;
  uint32_t chunk_size = 0;
  std::vector<uint64_t> rows;  // A bit for each block, as in CrcRow. It may end early.
  // The same for the present blocks that have the CRC of zeros. Only a hint (rule C15).
  std::vector<uint64_t> zero_rows;
  // The caller notes here that another member lacks the chunk too. The store ignores it.
  mutable std::atomic<bool> is_confirmed{false};

  bool Has(uint32_t block) const { return IsSet(rows, block); }
  bool MayBeZeros(uint32_t block) const { return IsSet(zero_rows, block); }

 private:
  static bool IsSet(const std::vector<uint64_t>& bits, uint32_t block) {
    return block / 64 < bits.size() && (bits[block / 64] >> block % 64 & 1) != 0;
  }
};
using ChunkPresencePtr = std::shared_ptr<const ChunkPresence>;

// A chunk that somebody else on this host reads by himself.
struct SharedChunk {
  ChunkBlocks blocks;
  Descriptor file;  // its data file, read-only
};

// What reading a run of blocks from the disk showed.
struct BlockCheck {
  uint32_t present_blocks = 0;
  std::vector<uint32_t> bad_blocks;  // do not match their CRC; suspect ones are not counted
  std::vector<std::byte> bytes;      // What was read.
};

// Blocks copied from another member; see InstallBlocks.
struct BlockInstall {
  ChunkInfo info;  // the chunk's version, stamp and last request afterwards
  PgId group;
  uint32_t chunk_size = kDefaultChunkSize;
  uint32_t first_block = 0;
  std::span<const std::byte> data;  // whole blocks; may be empty
  std::span<const uint32_t> crcs;
  std::vector<uint32_t> absent_blocks;  // these become never-written, whatever `data` has for them
  // An active member has them and this one must (rule C6): may use the room for ordered writes.
  bool ordered = false;
  uint32_t adopted_blocks = 0;  // of `data`: they matched their CRC nowhere, and are counted
};

struct StoredChunk {
  ChunkId id;
  PgId group;
  uint64_t bytes = 0;  // of blocks that are present
};

struct ChunkStoreCounters {
  uint64_t checksum_errors = 0;  // blocks of settled chunks that did not match their CRC
  uint64_t adopted_blocks = 0;   // suspect blocks accepted as they are
  uint32_t unswept_folders = 0;  // They may still hold files without a row.
  uint64_t reclaimable_bytes = 0;  // Estimated size of what recovery has put into aside/.
};

struct ChunkStoreOptions {
  std::string directory;
  FileSystem* files = nullptr;
  const Clock* clock = nullptr;
  bool clean_stop = false;    // the last process closed the store in order
  bool unclean_boot = false;  // not clean, and the machine booted since
  int max_open_files = 4096;
  // Opens the rows of the index; LevelDB in `directory`/index when there is none. It gets the
  // options with which the store would open that.
  std::function<Result<std::unique_ptr<IndexDatabase>>(const DurableLevelDbOptions&)> open_index =
      nullptr;
  // Hears once that the disk has failed and why: from then on the store refuses every call. May run
  // on any thread, with a chunk's lock held; it must not call the store.
  std::function<void(const Status&)> disk_failed = nullptr;
  // Hears of every change of a chunk's bytes, with the chunk's lock held; null: nobody does.
  ChunkChanges* changes = nullptr;
  // Hears during Open that the store has lost what was synced, before anything is cut or removed.
  // The store then opens with what is sound, and must not be taken for a whole copy of any group.
  // A later Open finds nothing wrong, so the caller records the fact durably. If it returns an
  // error, Open fails with it and changes nothing. May be empty.
  std::function<Status(const Status& cause)> damaged = nullptr;
};

// Thread-safe. Operations on one chunk exclude each other as reads and writes do.
class ChunkStore {
 public:
  // After an unclean stop every unsealed chunk is verified first; blocks that do not match become
  // suspect. A damaged log of the index, or a missing index, is told to `options.damaged`.
  // kCorruption: the index is so damaged that no part of it is known to be sound.
  static Result<std::unique_ptr<ChunkStore>> Open(const ChunkStoreOptions& options);
  virtual ~ChunkStore() = default;  // closes without syncing, as a crash would; see Close

  // Replaces bytes [offset, offset + data.size()). On return they are in the page cache: they
  // survive this process, not a power cut. The chunk is created when absent. Data first, then CRCs,
  // version and (session, sequence) in one index batch.
  // kCorruption: a piece does not match its CRC, nothing is changed. kStaleGeneration: the chunk
  // carries a later stamp. kInvalidArgument: the range or the chunk size. kNoSpace: blocks that are
  // not present need room, and the reserve would be touched. kDiskFailed.
  // A fill that takes room keeps it: a later write there needs none. A hole is on disk on return.
  virtual Status Write(const ChunkWrite& write) = 0;

  // `offset` and `length` are multiples of kBlockSize inside the chunk. Never-written blocks are
  // zeros, and so is what lies beyond a cut that the chunk has missed (rule C9). Changes nothing.
  // kCorruption: a block does not match under the chunk's lock (rule C12), counted once per block;
  // kStaleGeneration as above.
  virtual Result<ChunkRead> Read(ChunkId id, const FileState& file, uint32_t offset,
                                 uint32_t length) = 0;
  // Does the same if memory has all that it takes. Returns nothing if it would have to wait for the
  // disk or for a lock, and in every unusual case.
  virtual std::optional<ChunkRead> ReadCached(ChunkId /*id*/, const FileState& /*file*/,
                                              uint32_t /*offset*/, uint32_t /*length*/) {
    return std::nullopt;
  }

  // Data and index of these chunks are on disk on return; absent ones are skipped. The whole
  // index is synced, even for no chunks.
  // kDiskFailed: an fsync failed; the store refuses every later call.
  virtual Status Sync(std::span<const ChunkId> ids) = 0;
  // All chunks.
  virtual Status SyncAll() = 0;
  // Raises the store to format 3, for good: a sync of few blocks then takes one flush.
  virtual Status EnableJournal() { return OkStatus(); }
  // From now on the store records how far its index was synced and which blocks are damaged
  // (decision 0025). The owner calls it after each Open, from kFaultRecordsClusterVersion on.
  virtual Status EnableFaultRecords() { return OkStatus(); }
  // Raises the store from format 3 to 4, for good: a start then costs what was in flight and not
  // what is stored (decision 0042). A busy store puts that off, so the owner repeats the call.
  virtual Status EnableSums() { return OkStatus(); }

  // Removes the chunk, or with `whole` false applies the cuts, unless it carries a later stamp
  // (equal too when removing by cut). Absent is ok.
  virtual Status Remove(ChunkId id, const FileState& file, bool whole) = 0;
  // Frees the space of removed chunks now, and not at the next SealIdle().
  virtual Status FreeRemoved() { return OkStatus(); }
  // Unconditionally, for catch-up.
  virtual Status Drop(ChunkId id) = 0;
  // Takes a chunk whose file does not exist out of the store, on disk on return; its data file is
  // kept for a day under another name (rule C11). False: no such chunk in this group.
  // kBusy: it may have been changed within timing::kSealIdle, and nothing happened.
  virtual Result<bool> SetAside(ChunkId id, PgId group) = 0;
  // The same without kBusy, for a caller that knows that nobody can write the chunk.
  virtual Result<bool> SetAsideNow(ChunkId id, PgId group) { return SetAside(id, group); }
  // As Drop, but the data file is kept like one that was set aside. Nothing is flushed.
  virtual Status DropAside(ChunkId id) { return Drop(id); }
  // Keeps a copy of the data file in the same way, if there is room. The chunk stays as it is.
  virtual Status CopyAside(ChunkId /*id*/) { return OkStatus(); }

  virtual Result<std::optional<ChunkInfo>> Info(ChunkId id) = 0;
  // Returns the chunk's append record, if any. Cheap for a chunk in use.
  virtual Result<std::optional<StoredAppend>> LastAppend(ChunkId id) {
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> info, Info(id));
    return info ? info->append : std::nullopt;
  }
  // How many blocks the chunk holds; 0 if it is absent. Cheap for one in use.
  virtual Result<uint32_t> PresentBlocks(ChunkId id) {
    ASSIGN_OR_RETURN(const std::optional<ChunkInfo> info, Info(id));
    return info ? info->present_blocks : 0;
  }
  // Chunks of the group after `after` in order of id, at most `limit`.
  virtual Result<std::vector<ChunkInfo>> List(PgId group, std::optional<ChunkId> after,
                                              size_t limit) = 0;
  // The same of those that are not sealed: what was written lately.
  virtual Result<std::vector<ChunkInfo>> ListUnsealed(PgId group, std::optional<ChunkId> after,
                                                      size_t limit) = 0;
  // Costs what has changed and not what is stored. It forgets changes that are old or many, and
  // those before the start. `also` are listed in any case. kNotSupported: see EnableSums.
  virtual Result<GroupChanges> ListChanges(PgId /*group*/, std::span<const ChunkId> /*also*/) {
    return Fail(ErrorCode::kNotSupported, "this store does not keep group summaries");
  }
  // All chunks after `after` in order of id, whatever their group, at most `limit`.
  virtual Result<std::vector<StoredChunk>> ListStored(std::optional<ChunkId> after,
                                                      size_t limit) = 0;
  // How much of the group is here.
  virtual GroupUsage Usage(PgId group) = 0;
  // The groups that have chunks here, in no order.
  virtual std::vector<PgId> StoredGroups() { return {}; }
  virtual Result<std::optional<ChunkBlocks>> Blocks(ChunkId id) = 0;
  // Never returns null. The answer is kept in memory until the chunk changes.
  virtual Result<ChunkPresencePtr> LoadPresence(ChunkId id) = 0;
  // Returns that answer if it is still kept, and else null. It waits for nothing.
  virtual ChunkPresencePtr GetPresence(ChunkId /*id*/) { return nullptr; }
  // The chunk's file as it is, for a reader who checks the blocks himself: what he reads is right
  // as long as no change begins. Does not wait: kBusy when the chunk is being changed, missed a cut
  // or has suspect blocks. kChunkMissing; kStaleGeneration as for Read; kNotSupported: files of
  // this store are not given away.
  virtual Result<SharedChunk> Share(ChunkId id, const FileState& /*file*/) {
    return Fail(ErrorCode::kNotSupported, "chunk {} is not shared", id);
  }
  // Verified blocks. kCorruption: one is bad, or only salvaged/ has the chunk. kChunkMissing.
  virtual Result<ChunkRead> FetchBlocks(ChunkId id, uint32_t first_block, uint32_t count) = 0;
  // What the data file holds there, unverified and with CRCs of these very bytes. kChunkMissing.
  virtual Result<ChunkRead> FetchUnverified(ChunkId id, uint32_t first_block, uint32_t count) {
    return FetchBlocks(id, first_block, count);
  }
  // Returns true only if these blocks are known to be zeros without reading them.
  virtual bool IsHole(ChunkId /*id*/, uint32_t /*first_block*/, uint32_t /*count*/) {
    return false;
  }
  // Reads blocks of [first_block, first_block + count) from the disk, not from the page cache where
  // that can be had, and compares them with their CRCs. Bad ones are counted as Read does (rule
  // C12). A chunk that is absent or shorter has none there.
  virtual Result<BlockCheck> Check(ChunkId id, uint32_t first_block, uint32_t count) = 0;
  // Puts blocks and version in place as they are on the source; clears suspicion of these blocks.
  // All or nothing for readers and for the next start.
  virtual Status InstallBlocks(const BlockInstall& install) = 0;

  // Creates the chunk `wanted` from the file of `source`, without copying it. The source must have
  // the wanted version and number of blocks. Idempotent, and durable after a Sync().
  // kNotSupported: nothing has changed, and the caller has to copy the blocks.
  virtual Status Link(ChunkId source, const ChunkInfo& /*wanted*/) {
    return Status::Error(ErrorCode::kNotSupported, "chunk {} cannot be linked", source);
  }

  // Chunks with suspect blocks in this group, after an unclean stop.
  virtual std::vector<ChunkId> Suspects(PgId group) = 0;
  // Accepts the suspect blocks of this chunk as they are now, counted: they matched nowhere. The
  // chunk's last request is forgotten, for it may be what they lack (rule C8).
  virtual Status Adopt(ChunkId id) = 0;

  // Syncs chunks that have not been written for timing::kSealIdle and marks them sealed (rule C5).
  // Returns how many. The journal is emptied, and what was set aside more than a day ago goes.
  // The sweep for files without a row goes on. Called from time to time by the owner.
  virtual Result<size_t> SealIdle() = 0;

  // Not synced: after a power cut it may be an older one.
  virtual Status StoreScrubMark(const ScrubMark& mark) = 0;
  virtual Result<ScrubMark> LoadScrubMark() = 0;  // a default one where none was stored

  virtual DivergedPieces& diverged() = 0;
  // A small file of the owner's, which is durable on return. It is empty if none was stored.
  virtual Status StorePools(std::string_view /*pools*/) { return OkStatus(); }
  virtual Result<std::string> LoadPools() { return std::string(); }

  virtual Result<DiskSpace> Space() = 0;
  virtual ChunkStoreCounters Counters() = 0;
  // Everything is on disk on return; no call is allowed afterwards.
  virtual Status Close() = 0;
};

}  // namespace cairn
