// Runs transactions for the programs on this mount, under the mount's session.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/transaction.pb.h"
#include "client/file_system.h"
#include "client/metadata/session.h"
#include "common/thread_pool.h"
#include "rpc/record_store.h"

namespace cairn::client {

// Thread-safe. Its arguments must outlive it, and the pool must stop first.
class Transactions {
 public:
  // EndOwner() waits while this returns true for the owner's last job, whose descriptor was closed
  // `waited` ago.
  using HoldsJob = std::function<bool(InodeId job, Duration waited)>;

  Transactions(LeaderChannel& leader, Session& session, ThreadPool& pool, Duration timeout,
               HoldsJob holds_job)
      : leader_(leader),
        session_(session),
        pool_(pool),
        timeout_(timeout),
        holds_job_(std::move(holds_job)) {}

  // Takes a serialized request, and returns the response. `admit` may refuse a change, and is asked
  // under each session that it goes to. After any error but kOutcomeUnknown nothing has changed
  // (rule T3).
  Result<std::string> Run(const Identity& who, const TransactionOrigin& origin,
                          std::string_view bytes, const std::function<Status()>& admit);
  // Ends the owner's locks in the background.
  void EndOwner(uint64_t owner);

  // Returns kBusy while locks are being ended.
  Status Save(v1::SavedLocks& saved);
  void Restore(const v1::SavedLocks& saved);
  // REQUIRES: this precedes all other calls (decision 0073).
  void RecordIn(RecordStore* records) { records_ = records; }

 private:
  struct Holdings {
    SessionId session;
    InodeId last_job;
    Duration waited{};
    bool is_unsure = false;  // A request that takes a lock may still be on its way.
  };

  Result<RawReply> Change(v1::TransactRequest& request, const std::function<Status()>& admit,
                          Deadline deadline);
  void NoteHoldings(const v1::TransactRequest& request, bool is_unsure);
  void NoteTakenJob(const v1::TransactRequest& request, const std::string& reply);
  static v1::SavedLocks::TransactionOwner Describe(uint64_t owner, const Holdings& holdings);
  void Record(uint64_t owner, const Holdings* holdings);  // Null erases the record.
  void EndLocksAfter(Duration delay, uint64_t owner, const Holdings& holdings);
  void EndLocks(uint64_t owner, Holdings holdings);

  LeaderChannel& leader_;
  Session& session_;
  ThreadPool& pool_;
  const Duration timeout_;
  const HoldsJob holds_job_;
  RecordStore* records_ = nullptr;
  std::atomic<int> ending_{0};
  absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, Holdings> owners_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
