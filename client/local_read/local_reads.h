// Reads chunks directly from the files of the chunkservers on this host. This is only a shortcut:
// every unusual case falls back to frames (ordinary read requests), which handle waiting, repair,
// truncation and errors. See docs/formats/local_reads.md.
#pragma once

#include <atomic>
#include <list>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/local_read/local_grant.h"
#include "client/route.h"

namespace cairn::client {

// Thread-safe.
class LocalReads {
 public:
  static constexpr size_t kMaxGrants = 256;  // Each grant holds a descriptor.
  // The first read of a chunk requests a grant only if it is at least this long.
  static constexpr uint32_t kMinFirstReadBytes = 64u << 10;
  // The delay before a grant is requested again after a refusal or a damaged block.
  static constexpr Duration kAskAgain = std::chrono::milliseconds(500);
  static constexpr Duration kLookEvery = std::chrono::seconds(2);
  // A chunk that was used within this time is not evicted. This avoids thrashing when random reads
  // cover more chunks than there can be grants.
  static constexpr Duration kKept = std::chrono::seconds(1);
  static constexpr Duration kConnectAgain = std::chrono::seconds(3);
  // At this interval one read uses frames despite its grant, because a server that sees no clients
  // copies to other servers at full speed (chunkserver/replication/disk/copy_throttle.h).
  static constexpr Duration kShowEvery = std::chrono::milliseconds(500);

  LocalReads(bool enabled, const Clock& clock, size_t max_grants = kMaxGrants);

  // Reads whole blocks inside the chunk. Returns nullopt if the caller must use frames.
  std::optional<Payload> Read(const Route& route, const v1::ChunkAddress& chunk, uint32_t offset,
                              uint32_t length);
  // Returns whether a local read of the chunk would probably succeed. If so, the kernel does the
  // read-ahead.
  bool WillRead(const Route& route, ChunkId id);
  // Drops stale grants and closed connections, because a removed file takes disk space as long as
  // it is open. The owner must call this every kLookEvery.
  void DropStale();
  // Drops the grants and connections of a session that has ended.
  void EndSession(SessionId session);

  struct Counters {
    uint64_t reads = 0;    // Local reads that succeeded.
    uint64_t asked = 0;    // Requests for grants.
    uint64_t damaged = 0;  // Reads that found a bad block in an unchanged chunk.
  };
  Counters counters() const { return {reads_.load(), grant_requests_.load(), damaged_.load()}; }

 private:
  struct ChunkEntry {
    LocalGrantPtr grant;
    // The chunk's change count as last seen after a grant was dropped or refused. No grant is
    // requested while the count grows from one read to the next.
    std::optional<uint64_t> seen_change;
    BootTime retry_after;
    BootTime used;
    std::list<ChunkId>::iterator by_use;
  };
  struct Server {
    std::string socket;
    LocalConnectionPtr connection;
    BootTime connect_after;
    BootTime next_frame_read;
  };

  // Holds a grant to read with, or a connection to request one on. If both are null, the read uses
  // frames.
  struct Plan {
    LocalGrantPtr grant;
    LocalConnectionPtr connection;
  };
  Plan PlanRead(const Route& route, const v1::ChunkAddress& chunk, uint32_t length);
  bool CanEvict() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Finds or adds the chunk's entry and marks it as used. Returns null if there is no room to add
  // it.
  ChunkEntry* Use(ChunkId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool ClaimFrameRead(ServerId server) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  LocalConnectionPtr ConnectionTo(const Route& route) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool ShouldRequestGrant(ChunkEntry& entry, bool is_new, uint32_t length,
                          const LocalConnection& connection, ChunkId id)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  LocalGrantPtr FetchGrant(const Route& route, const LocalConnectionPtr& connection,
                           const v1::ChunkAddress& chunk);
  std::optional<Payload> ReadWith(const Route& route, const LocalGrantPtr& grant, ChunkId id,
                                  uint32_t offset, uint32_t length);
  void RecordRefusal(const LocalConnection& connection, ChunkId id);
  void ForgetConnection(const Route& route, const LocalConnection& connection);
  void CloseConnection(Server& server) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Clear() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const bool enabled_;
  const Clock& clock_;
  const size_t max_grants_;
  std::atomic<uint64_t> reads_{0};
  std::atomic<uint64_t> grant_requests_{0};
  std::atomic<uint64_t> damaged_{0};
  mutable absl::Mutex mu_;  // This is a leaf lock. It is never held during a read or a request.
  SessionId session_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<ChunkId, ChunkEntry> chunks_ ABSL_GUARDED_BY(mu_);
  std::list<ChunkId> by_use_ ABSL_GUARDED_BY(mu_);  // The most recently used chunk is first.
  absl::flat_hash_map<ServerId, Server> servers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
