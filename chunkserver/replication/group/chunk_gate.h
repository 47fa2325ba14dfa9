// Orders what happens to one chunk on this server. No thread ever blocks on it, except a worker
// that wants the chunk for itself (Hold).
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/group/pending_write.h"
#include "chunkserver/store/chunk_changes.h"
#include "chunkserver/store/chunk_store.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

// Finds a thread for work that may wait for the disk.
using TurnRunner = std::function<void(std::function<void()>)>;

// Thread-safe. Continuations run without a lock held, on the thread that made way for them.
class ChunkGate : public std::enable_shared_from_this<ChunkGate> {
 public:
  // `changes` hears of every write that is in flight, from before it is until it has ended.
  // Without a `runner`, a turn runs on the thread that orders it or makes way for it.
  explicit ChunkGate(ChunkChanges& changes = NoChunkChanges(), const TurnRunner* runner = nullptr)
      : changes_(changes), runner_(runner) {}

  // Runs `turn` when no other turn runs and nobody holds the chunk. Turns run in the order they
  // came.
  void Order(std::function<void()> turn);
  // Orders a turn that helps writes in flight to end. A hold waits for those writes, so this turn
  // goes ahead of it and of the other turns.
  void OrderResend(std::function<void()> turn);

  // Keeps new turns out and waits until no turn runs and no write is in flight. False: the deadline
  // passed, the chunk is not held. Turns that waited meanwhile run before the next one may hold.
  // Blocks: for worker threads, never from inside a turn.
  bool Hold(Deadline deadline);
  void Release();

  // From inside a turn: `write` is in flight from now on, behind those that already are.
  void AddWrite(PendingWritePtr write);
  // It is on all members, or nobody may wait for it here any more.
  void EndWrite(const PendingWrite& write, bool done);
  std::vector<PendingWritePtr> Writes() const;  // in flight, in order

  // Runs `next` once no write in flight touches `range`; with kDeadlineExceeded at the first
  // ExpireWaiters() after the deadline. True: it had to wait, so someone must call that.
  bool WhenClear(BlockRange range, Deadline deadline, std::function<void(Status)> next);
  bool IsClear(BlockRange range) const;
  void ExpireWaiters();

  // These recognise retries (rule C8). The gate remembers the last writes that were finished on all
  // members, for the sessions that have written last.
  PendingWritePtr FindWrite(const WriteKey& key) const;
  bool WasFinished(const WriteKey& key) const;
  void RememberFinished(const WriteKey& key);
  void ForgetFinished();

  // The chunk has changed by something other than an ordered write, so the store has to be asked
  // again. REQUIRES: a turn or a hold.
  void NoteChanged() {
    known_version.reset();
    asked_store = false;
  }
  // The same if the chunk is gone, or has become what another member has.
  void NoteReplaced() {
    NoteChanged();
    ForgetFinished();
  }

  // The version of the chunk here, kept from the last look; confined to turns and holders.
  std::optional<ChunkVersion> known_version;
  ChunkVersion newest_replicated;  // Unlike that, it stays when the chunk is removed.
  bool asked_store = false;        // The last request that the store knows is remembered here.
  Epoch kept_aside_in;             // A catch-up of this epoch has kept a copy; confined to holders.
  // The state of EqualCrcGuard.
  struct FetchCursor {
    Epoch epoch;
    ChunkInfo source;  // The primary's row.
    uint32_t next_block = 0;
  };
  std::unique_ptr<FetchCursor> fetch_cursor;  // Confined to holders.
  std::atomic<uint64_t> slow_fetch_epoch{0};
  std::atomic<bool> is_safe_from_old_primary{false};
  // So many blocks had data after the last write that this server ordered.
  std::atomic<uint32_t> present_blocks{0};
  // What the last trim that was carried out here knew of the file; confined to turns and holders.
  // The primary may have ordered writes before it that have not come yet.
  std::optional<FileState> trim;
  std::atomic<BootTime> trimmed_at{BootTime()};
  bool KnowsTrim(uint64_t generation) const {
    return trim.has_value() && trim->generation >= generation;
  }
  // Returns whether that trim came after this generation of the file.
  bool WasTrimmedSince(uint64_t generation) const { return KnowsTrim(generation + 1); }
  // The file's generation when it was removed as a whole; confined to turns and holders.
  std::optional<uint64_t> removed_generation;
  bool WasFileRemoved(uint64_t generation) const { return removed_generation >= generation; }
  // A caller that knows an earlier generation has missed a trim or a removal. Any thread may ask.
  std::atomic<uint64_t> least_generation{0};
  // Returns whether a removal or a trim that a caller in this generation has missed explains why
  // the chunk is absent.
  bool WasRemovedFor(uint64_t generation) const {
    return WasFileRemoved(generation) || WasTrimmedSince(generation);
  }

 private:
  struct Waiter {
    BlockRange range;
    Deadline deadline;
    std::function<void(Status)> next;
  };
  // Begins to run turns if any may run: the caller then calls RunTurns() without the lock.
  bool MayRun() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RunTurns();
  void RunSomeTurns();
  std::function<void()> NextTurn();  // empty: none may run
  void RememberFinishedLocked(const WriteKey& key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool Touched(BlockRange range) const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  ChunkChanges& changes_;
  const TurnRunner* const runner_;
  mutable absl::Mutex mu_;
  bool running_ ABSL_GUARDED_BY(mu_) = false;  // a turn
  bool held_ ABSL_GUARDED_BY(mu_) = false;
  bool wanted_ ABSL_GUARDED_BY(mu_) = false;  // someone waits to hold
  std::deque<std::function<void()>> turns_ ABSL_GUARDED_BY(mu_);
  std::deque<std::function<void()>> resends_ ABSL_GUARDED_BY(mu_);
  size_t overdue_ ABSL_GUARDED_BY(mu_) = 0;  // of turns_: run although someone wants to hold
  std::vector<PendingWritePtr> writes_ ABSL_GUARDED_BY(mu_);
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mu_);
  // By session, the last to write in front: no other mount's writes make a retry unknown.
  struct Finished {
    SessionId session;
    std::deque<uint64_t> sequences;
  };
  std::list<Finished> finished_ ABSL_GUARDED_BY(mu_);
};
using ChunkGatePtr = std::shared_ptr<ChunkGate>;

// The gates of all chunks in use. Idle ones beyond a limit are forgotten. Thread-safe.
class ChunkGates {
 public:
  // A gate stays for this long after a trim, because an older write may still be on its way. The
  // primary waits for those only for kHoldWait, and the trim is repeated if that was too short.
  static constexpr Duration kTrimMemory = std::chrono::seconds(30);

  explicit ChunkGates(ChunkChanges& changes = NoChunkChanges(), TurnRunner runner = nullptr)
      : changes_(changes), runner_(std::move(runner)) {}

  ChunkGatePtr Get(ChunkId id);

 private:
  static constexpr size_t kShards = 16;
  static constexpr size_t kIdlePerShard = 1024;
  class Shard {
   public:
    ChunkGatePtr Get(ChunkId id, ChunkChanges& changes, const TurnRunner* runner);

   private:
    absl::Mutex mu_;
    absl::flat_hash_map<ChunkId, ChunkGatePtr> gates_ ABSL_GUARDED_BY(mu_);
    size_t kept_ ABSL_GUARDED_BY(mu_) = 0;  // by the last sweep
  };
  ChunkChanges& changes_;
  const TurnRunner runner_;
  Shard shards_[kShards];
};

// Work under a gate is short, so a hold is given up after this long.
inline constexpr Duration kHoldWait = std::chrono::seconds(2);
// A comparison gives up sooner, because new writes wait behind it and it can be repeated.
inline constexpr Duration kCompareHoldWait = std::chrono::seconds(1);

// Holds a gate for a scope.
class HeldChunk {
 public:
  HeldChunk(ChunkGatePtr gate, Deadline deadline)
      : gate_(std::move(gate)), held_(gate_->Hold(deadline)) {}
  ~HeldChunk() {
    if (held_) gate_->Release();
  }
  HeldChunk(const HeldChunk&) = delete;
  HeldChunk& operator=(const HeldChunk&) = delete;
  bool ok() const { return held_; }
  ChunkGate& gate() const { return *gate_; }

 private:
  ChunkGatePtr gate_;
  const bool held_;
};

}  // namespace cairn
