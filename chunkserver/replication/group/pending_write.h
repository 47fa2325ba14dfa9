// A write that has a version and is not yet known to be on every member that must have it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/chunk.pb.h"
#include "chunkserver/replication/core/block_range.h"
#include "chunkserver/replication/core/write_progress.h"
#include "chunkserver/replication/group/backfill_handle.h"
#include "chunkserver/store/chunk_store.h"
#include "common/ids.h"
#include "rpc/dispatcher.h"

namespace cairn {

using WriteCall = Call<v1::WriteChunkRequest, v1::WriteChunkResponse>;

// Tells a request from all others, so that its retries are known (rule C8).
struct WriteKey {
  SessionId session;
  uint64_t sequence = 0;
  friend bool operator==(const WriteKey&, const WriteKey&) = default;
};

// What is fixed once a write is ordered.
struct OrderedWrite {
  ChunkId id;
  ChunkVersion version;
  BlockRange range;
  WriteKey key;
  v1::WriteChunkRequest request;
  Payload data;
  v1::ReplicateRequest::Sync sync = v1::ReplicateRequest::SYNC_NONE;
  bool is_bulk = false;  // It takes the connections for bulk data, and a chain if there is one.
};

// A member that gets a write, and the backfill that counts the first send to it, if any.
struct WriteTarget {
  ServerId server;
  std::optional<BackfillHandle> counted_by;
};

// Thread-safe. Its lock is a leaf.
class PendingWrite {
 public:
  explicit PendingWrite(OrderedWrite ordered, const std::vector<WriteTarget>& targets = {});

  const OrderedWrite& ordered() const { return ordered_; }

  // Lets a client's call or its retry wait for the answer. A complete write still takes calls,
  // because its gate remembers it only a moment later (rule C8). Returns false if it has failed.
  bool AddCall(const WriteCall& call);

  // These are the methods of WriteProgress. After Finish() there is no resend and no verdict.
  std::vector<ServerId> Targets() const;
  std::vector<ServerId> FailedTargets() const;
  bool HasFailedAt(ServerId server) const;
  bool IsUnconfirmedAt(ServerId server) const;
  int AttemptsAt(ServerId server) const;
  void NoteRelayed(ServerId server);
  bool IsRelayedTo(ServerId server) const;
  void NoteConfirmed(ServerId server, bool synced);
  int NoteFailed(ServerId server);  // Returns AttemptsAt(server).
  bool BeginResend(ServerId server);
  std::vector<ServerId> RequireTrim(uint64_t generation, ServerId source);
  bool IsTrimSufficient(uint64_t generation) const;
  std::optional<WriteProgress::Verdict> Judge(const std::vector<ServerId>& required);

  // The primary's own disk has refused the write, and no member was sent it. Nobody is answered.
  void Withdraw();
  // Returns true for the first caller, which then calls Acknowledge() if the write is complete, and
  // else Reject().
  bool Finish(bool is_complete);
  bool finished() const;
  void Reject(const Status& status);
  // If the write asks for a sync, the calls are answered only after NoteSyncedHere() too.
  void Acknowledge(v1::WriteChunkResponse answer, bool synced_elsewhere);
  void NoteSyncedHere(bool ok);

 private:
  enum class Outcome { kOpen, kComplete, kAbandoned };

  void AnswerIfDue() ABSL_LOCKS_EXCLUDED(mu_);

  const OrderedWrite ordered_;
  const BootTime began_ = SystemClock().Now();  // Only for a hint to the mount.
  mutable absl::Mutex mu_;
  WriteProgress progress_ ABSL_GUARDED_BY(mu_);
  std::map<ServerId, BackfillHandle> counted_ ABSL_GUARDED_BY(mu_);
  std::vector<WriteCall> calls_ ABSL_GUARDED_BY(mu_);
  Outcome outcome_ ABSL_GUARDED_BY(mu_) = Outcome::kOpen;
  bool syncing_here_ ABSL_GUARDED_BY(mu_);
  bool synced_here_ ABSL_GUARDED_BY(mu_) = false;
  bool synced_elsewhere_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<v1::WriteChunkResponse> answer_ ABSL_GUARDED_BY(mu_);
};
using PendingWritePtr = std::shared_ptr<PendingWrite>;

}  // namespace cairn
