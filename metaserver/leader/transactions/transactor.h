// Takes transactions through the leader. It tries one on a view to learn what it touches, recalls
// that from every mount, the caller's own too, and proposes it (rule T1).
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/proposals/orphan_release.h"
#include "metaserver/machine/transactions/transaction_run.h"

namespace cairn {

// Thread-safe. No call waits: each continues in `done`.
class Transactor {
 public:
  struct Parts {
    ReplicatedState& state;
    SessionTable& sessions;
    LeaseTable& leases;
    Proposer& proposer;
    OrphanRelease& orphans;
  };
  using Done = std::function<void(const Result<v1::TransactResponse>&)>;

  explicit Transactor(const Parts& parts) : parts_(parts) {}

  // One that is no longer wanted when its turn comes is not proposed. One that only reads takes no
  // entry of the log. REQUIRES: the request is checked and authorized.
  void Run(v1::TransactCommand transact, std::function<bool()> is_wanted, Done done);

 private:
  struct Pending {
    v1::Command command;
    Term term;  // Recalls and holders count only in this one.
    std::function<bool()> is_wanted;
    Done done;
    int tries = 0;
    std::set<InodeId> settled{};  // A read has waited for the changes that mounts had of these.
  };
  using PendingPtr = std::shared_ptr<Pending>;

  Result<v1::Outcome> Try(Pending& pending, Footprint& footprint) const;
  void Read(const PendingPtr& pending);
  // Returns the victim in whose line it stands or is first, or 0.
  InodeId Prepare(const PendingPtr& pending);
  void Propose(const PendingPtr& pending, const Footprint& footprint, LeaseTable::Change change);

  // Transactions that replace one file take turns, because all but one would have to begin anew.
  // This returns the victim that another has, and behind which this one waits, or 0.
  InodeId TakeTurn(const PendingPtr& pending, const std::set<InodeId>& victims);
  void EndTurn(const std::set<InodeId>& victims);

  const Parts parts_;
  absl::Mutex mu_;
  absl::flat_hash_map<InodeId, std::deque<PendingPtr>> lines_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
