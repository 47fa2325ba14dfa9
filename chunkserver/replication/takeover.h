// What has to happen before a primary serves its group in a new epoch: nothing older is under way,
// its copies are equal, and the epoch is recorded as activated.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "chunkserver/replication/block_repair.h"
#include "chunkserver/replication/chunk_collector.h"
#include "chunkserver/replication/member_comparer.h"
#include "chunkserver/replication/member_probes.h"
#include "chunkserver/replication/replica_context.h"

namespace cairn {

// Thread-safe. Blocks: for worker threads.
class Takeover {
 public:
  Takeover(ReplicaContext& context, BlockRepair& repair, MemberProbes& probes)
      : context_(context), repair_(repair), probes_(probes) {}

  // The steps follow in their order. Each is repeated after a failure, while this server is the
  // primary.

  // Collects what the witnesses have and heals what an unclean stop left in doubt here. Then makes
  // every active member equal this one, so that no acknowledged read can be undone by the next
  // change of primary (rules C6, C8).
  Status Equalize(const Standing& standing);
  // Has a witness catch up before the activation, which would otherwise make this disk the group's
  // only source (rule C3). Returns true if one has, which begins a new epoch.
  using CatchUp = absl::FunctionRef<Status(ServerId, Deadline)>;
  Result<bool> CatchUpPartner(const Group& group, CatchUp catch_up);
  // Rules C1 and C3: leaving members serve no older epoch, and the epoch counts from now on.
  Status Activate(const GroupPtr& group);

  // Replaces or adopts the group's suspect blocks. Some stay if no other member answers.
  Status Heal(const Group& group);

  // Returns whether this process has served the group without any witness and without hearing
  // `member`, until CaughtUp(). That member's copies may hold writes that this disk has lost.
  bool ServedWithout(PgId group, ServerId member);
  void CaughtUp(PgId group, ServerId member);

 private:
  // The members that take part in one attempt.
  struct Members {
    std::list<MemberComparer> active;
    std::list<MemberComparer> returning;  // They were active in the last activated epoch.
    std::vector<Witness> witnesses;       // of both kinds
    bool patient = false;                 // as in ChunkCollector
  };

  struct Partners {
    std::multimap<uint64_t, ServerId> by_lacking_bytes;
    BootTime chosen;
  };

  bool WasRestarted(const Group& group) const;
  // Adds the returning members that answer. kUnavailable: the group has to wait for another one.
  Status HearReturning(const GroupPtr& group, Members& members);
  // Returns `silence` as long as the group waits for a silent member.
  Status AwaitWitnesses(const Group& group, bool has_witness, const Status& silence);
  // Of the chunks whose last writes may not be everywhere; then whether that was enough.
  Result<bool> EqualizeScope(const Group& group, Members& members, ChunkCollector& collector,
                             MemberComparer::Scope scope);
  Status Collect(const Group& group, Members& members, ChunkCollector& collector,
                 MemberComparer::Scope scope);
  Status ChoosePartners(const Group& group, const Members& members);
  std::optional<Partners> PartnersOf(const Group& group);
  Duration SpendOnPartners(Duration spent);  // Returns the time that is left for them.
  // Since the first attempt in this epoch.
  Duration TimeWaited(const Group& group);
  // Passes the status on. A member that heartbeats but does not do what a takeover asks would keep
  // the group without a primary for ever: it is reported.
  Status Judged(const Group& group, const MemberComparer& comparer, Status status);

  ReplicaContext& context_;
  BlockRepair& repair_;
  MemberProbes& probes_;
  SystemClock clock_;
  absl::Mutex mu_;
  absl::flat_hash_map<PgId, std::pair<Epoch, BootTime>> waiting_since_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<PgId, Partners> partners_ ABSL_GUARDED_BY(mu_);
  Duration spent_on_partners_ ABSL_GUARDED_BY(mu_){};
  std::set<std::pair<PgId, ServerId>> unheard_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
