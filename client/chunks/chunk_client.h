// Calls of the Chunk service. Each call finds the chunk's servers, presents the file's token and
// cuts, and retries until its deadline when the placement group or the file has changed.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "client/chunks/chunk_file.h"
#include "client/chunks/cluster_map.h"
#include "client/chunks/hedged_read.h"
#include "client/chunks/joined_read.h"
#include "client/chunks/kept_writes.h"
#include "client/chunks/read_balancer.h"
#include "client/chunks/send_scheduler.h"
#include "client/chunks/unsynced_chunks.h"
#include "client/local_read/local_reads.h"
#include "client/metadata/near_full.h"
#include "common/thread_pool.h"

namespace cairn::client {

// Returns one CRC32C for each block that `data` touches. `offset` is its place in the chunk.
std::vector<uint32_t> PieceCrcs(std::span<const std::byte> data, uint64_t offset);

// A change of one chunk. It carries `data`, or it fills whole blocks, or it copies whole blocks
// from `source`. Data and copies are at most kMaxTransferBytes long.
struct ChunkWrite {
  enum class Keep { kNo, kWrittenBytes, kMappedPages };

  uint64_t offset = 0;  // Offsets count from the start of the file.
  uint64_t length = 0;
  Payload data{};
  v1::WriteChunkRequest::Fill fill = v1::WriteChunkRequest::FILL_NONE;
  ChunkFilePtr source{};
  uint64_t source_offset = 0;
  // If the file was cut after this generation, the write fails with kStaleGeneration.
  std::optional<uint64_t> only_generation{};
  struct Durability {
    bool sync = false;  // The servers are asked to sync it before they reply.
    // They are asked to record its end and this time as the file's size and mtime (rule L5).
    std::optional<WallTime> append_time{};
  };
  Durability durability{};
  // A program was told that the bytes are written, so they are sent until their servers return.
  // The deadline then only limits other failures, and begins anew after each such try.
  // Mapped pages may also wait for space, because their program cannot be told of a full disk.
  Keep keep = Keep::kNo;
  // An earlier write of this generation has made the chunk, which the file may not know yet.
  std::optional<uint64_t> chunk_made_in{};
  bool is_shared = false;  // Other mounts write the file too, and may have made the chunk.
  bool is_urgent = true;   // A caller waits for it.

  static ChunkWrite Of(uint64_t offset, const Payload& data) { return {offset, data.size(), data}; }
};

struct WriteAck {
  uint64_t generation = 0;  // The file had this generation, and the group had this epoch.
  Epoch epoch{};
  WritePlace place{};
  uint32_t present_blocks = 0;  // The chunk held so many blocks afterwards.
  bool synced = false;          // The write is on disk on every active member.
  // Nothing was written: the file was cut, and the bytes now lie past its size (rule L5).
  bool needs_reservation = false;
  ChunkVersion version{};  // It dates `present_blocks`. A server of release 0.2 does not tell it.
  std::optional<WallTime> append_time{};  // Set if the servers have recorded the append.
};

struct SyncOutcome {
  Status status;
  UnsyncedChunks left;  // These are not on disk.
  // An error here means that all copies lost power, and acknowledged writes may be gone. It is
  // reported once: the chunks were then synced as they are, or are left without own writes.
  Status lost;
};

// One of many files that are synced together. `outcome.left` begins with the chunks to sync.
struct FileSync {
  ChunkFilePtr file;
  SyncOutcome outcome;
};

// Thread-safe. Callbacks run once, on any thread, and must not block.
class ChunkClient {
 public:
  using WriteDone = std::function<void(const Status&, const WriteAck&)>;
  using PrefetchDone = std::function<void(std::optional<UnverifiedBlocks>)>;

  ChunkClient(ChannelPool* channels, ClusterMapCache* map, MetadataClient* metadata,
              ThreadPool* pool, NearFull* near_full, LocalReads* local,
              std::optional<uint64_t> write_window_bytes);

  // Reads and verifies whole blocks of one chunk, at most kMaxTransferBytes. Unwritten blocks are
  // zeros. Returns kIoError if every copy is gone or damaged.
  Result<Payload> Read(ChunkFile& file, uint64_t offset, size_t length, bool must_exist,
                       Deadline deadline);
  // Tries such a read once, without waiting for the reply. Whoever comes to need the bytes awaits
  // the returned reads, which then ask another copy if they are late.
  std::vector<std::weak_ptr<HedgedRead>> Prefetch(ChunkFile& file, uint64_t offset, size_t length,
                                                  Deadline deadline, PrefetchDone done);
  // Returns whether reads of the chunk will probably come from its file on this host.
  bool ReadsLocally(const ChunkFile& file, uint32_t index) const;
  // Returns which blocks of the chunk hold bytes. Those behind the last entry do not.
  Result<std::vector<bool>> FetchPresent(ChunkFile& file, uint32_t index, bool with_zeros,
                                         Deadline deadline);
  // Sends the request to the chunk's primary, and fills in its address.
  Result<v1::MapChunkResponse> FetchMap(ChunkFile& file, uint32_t index,
                                        v1::MapChunkRequest& request, Deadline deadline);

  // Queues the write in the scheduler. Retries carry the same sequence number. A copy fails with
  // kNotSupported if the target's chunkserver cannot read the source.
  void Write(ChunkFilePtr file, ChunkWrite write, Deadline deadline, WriteDone done);
  // Brings the chunks to disk on every active member, with one request per primary. It gives up
  // when no further chunk got there for `timeout`, or at `limit`.
  SyncOutcome Sync(ChunkFile& file, UnsyncedChunks chunks, Duration timeout,
                   std::optional<Deadline> limit = std::nullopt);
  // Does the same for many files, which share their requests.
  void SyncFiles(std::vector<FileSync>& files, Deadline deadline);

  // Returns the window of the chunk's primary. It takes only leaf locks.
  WriteWindow WindowOf(const v1::Layout& layout, uint32_t index) const;
  // Returns the length for the next frame of a copy between servers.
  uint64_t CopyFrameBytes() const;
  // Drops the queued frames.
  void StopSending();
  // Returns how many bytes the mount should buffer at most. It takes only leaf locks.
  uint64_t DirtyLimit() const;
  // Returns whether a backlog of writes is draining to other hosts.
  bool IsLinkBusy() const {
    return !map_->IsSingleHost() && (scheduler_.IsDraining() || copy_scheduler_.IsDraining());
  }
  uint64_t write_retries() const { return write_retries_; }

  ReadBalancer& balancer() { return *balancer_; }
  SendScheduler& scheduler() { return scheduler_; }
  KeptWrites& kept() { return kept_; }
  // Returns whether writes are kept for the group of that chunk.
  bool IsAway(const ChunkFile& file, uint32_t index) const;

 private:
  class PendingWrite;
  struct Target {
    Route route;
    v1::ChunkAddress address;
    v1::Layout layout;  // Of the layer that the route leads to.
  };
  // A chunk with its token, but without a route.
  struct Access {
    v1::ChunkAddress address;
    v1::Layout layout;  // Of the top layer.
    std::shared_ptr<const FileTokens::Places> places;
  };
  struct SyncTarget {
    Target target;
    Epoch oldest;
  };
  struct PlannedRead {
    v1::ReadChunkRequest request;
    std::vector<Copy> copies;  // The best comes first.
  };
  struct FailedTry {
    Status status;
    BootTime began;
    BootTime failed;
  };

  // This is longer than a primary waits for its members, because its reply names the cause.
  static constexpr Duration kLongestSync = std::chrono::seconds(15);
  static constexpr Duration kLongestRefresh = std::chrono::seconds(2);

  Status RenewTokenOfRemovedPool(ChunkFile& file, uint32_t index, TokenUse use, Deadline deadline);
  Result<Access> GetAccess(ChunkFile& file, uint32_t index, TokenUse use, Deadline deadline);
  Result<Target> RouteTo(v1::ChunkAddress address, v1::Layout layout, Deadline deadline);
  // A write goes to the top layer. Anything else goes to the highest layer that may have the chunk.
  Result<Target> FindTarget(ChunkFile& file, uint32_t index, TokenUse use, Deadline deadline);
  struct SyncTimes {
    BootTime began;
    Deadline deadline;
  };
  // Returns the group that has taken the own writes, and all others that may have unsynced ones.
  Result<absl::InlinedVector<SyncTarget, 1>> FindSyncTargets(ChunkFile& file, uint32_t index,
                                                             WritePlace place, Epoch oldest,
                                                             SyncTimes times);
  // Returns one read, or one for each cell of a coded chunk.
  Result<absl::InlinedVector<PlannedRead, 1>> PlanReads(Target target, uint64_t offset,
                                                        size_t length, bool must_exist) const;
  Result<Payload> ReadCells(ChunkFile& file, std::span<PlannedRead> reads, Deadline deadline);
  std::shared_ptr<Channel> ChannelTo(const Route& route, Traffic traffic = Traffic::kSmall) const {
    return channels_->Get(route.address, route.server, traffic);
  }
  // Returns the copies that may answer, the best first.
  std::vector<Copy> RankCopies(const Route& route, const ReadRange& range) const;
  std::shared_ptr<HedgedRead> MakeRead(ChunkFile& file, const std::vector<Copy>& copies,
                                       v1::ReadChunkRequest request, Deadline deadline);
  // It blocks.
  Status RefetchFile(ChunkFile& file, Deadline deadline);
  // Fetches what the failure shows to be outdated: the map, the cuts or the tokens. It may block.
  // Returns false if a retry is useless, because the leader has not answered for cuts or tokens.
  bool PrepareRetry(ChunkFile& file, const FailedTry& failure, Deadline deadline);
  Result<Payload> ReadOnce(ChunkFile& file, uint64_t offset, size_t length, bool must_exist,
                           Deadline deadline);
  Status SyncOnce(ChunkFile& file, SyncOutcome& outcome, Deadline deadline);
  // Tries once, and sets the status of each file. Returns the files that failed.
  std::vector<FileSync*> SyncTogether(const std::vector<FileSync*>& files, Deadline deadline);

  ChannelPool* const channels_;
  ClusterMapCache* const map_;
  MetadataClient* const metadata_;
  ThreadPool* const pool_;
  NearFull* const near_full_;
  LocalReads* const local_;
  std::atomic<uint64_t> next_sequence_;
  std::atomic<uint64_t> write_retries_{0};
  KeptWrites kept_{pool_};
  // A read that has lost its race may be answered when this client is gone.
  static inline const SystemClock clock_{};
  const std::shared_ptr<ReadBalancer> balancer_ = std::make_shared<ReadBalancer>(clock_);
  SendScheduler scheduler_;
  // Copies between servers do not cross this host's link, so they have a rate of their own.
  SendScheduler copy_scheduler_{std::nullopt};
};

}  // namespace cairn::client
