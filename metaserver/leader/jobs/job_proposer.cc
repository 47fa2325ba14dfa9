#include "metaserver/leader/jobs/job_proposer.h"

#include <sys/stat.h>

#include <set>
#include <string>

#include "common/printable.h"
#include "metaserver/machine/jobs/endangered_databases.h"
#include "metaserver/machine/jobs/restore_usage.h"
#include "metaserver/machine/jobs/tree_job_steps.h"
#include "metaserver/machine/rows/tree_job_rows.h"

namespace cairn {
namespace {

// A busy directory has new files at every look. The step itself fails if it matters.
constexpr size_t kMaxRecallsOfStep = 6;
// A mount closes its idle files at a recall, and reports that with its next batch.
constexpr Duration kClosePoll = std::chrono::milliseconds(100);
constexpr int kMaxClosePolls = 20;
// A mount that does not answer at all has lost its leases by then.
constexpr Duration kLongestRecallOfStep = std::chrono::seconds(45);
// The change that a later step waits for may itself wait for what the earlier steps hold.
constexpr Duration kLongestRecallUnderHold = std::chrono::seconds(5);
// Changes wait for an exchange in several steps at most so long, well below a mount's timeout.
constexpr Duration kLongestExchange = std::chrono::seconds(30);
// An open whose path was resolved before the exchange has arrived by then.
constexpr Duration kLateOpensArriveWithin = std::chrono::milliseconds(250);

// The limit for disks is one percent below the one at which the trash would purge these files.
Status CheckTrashCanKeep(const ClusterSpace& cluster, ReplicatedState& state) {
  if (state.IsNearReserve()) {
    return {ErrorCode::kNoSpace,
            "keeping the current files would exceed a quota, and the metaserver's disk is too full "
            "to keep them in the trash"};
  }
  ASSIGN_OR_RETURN(const ClusterSpace::Space space, cluster.CurrentSpace());
  if (!space.has_full_disk && space.available_bytes >= space.total_bytes / 50) return OkStatus();
  return {ErrorCode::kNoSpace,
          "keeping the current files would exceed a quota, and the disks are too full to keep them "
          "in the trash: free some space, or remove those files first"};
}

bool HasBegunExchange(const ReadView& view, uint64_t job) {
  return job != 0 && LoadTreeJob(view, job).value_or(v1::TreeJobRecord()).has_replacement();
}

}  // namespace

Result<TriedStep> TryTreeJobStep(v1::Command command, ReplicatedState& state) {
  const std::unique_ptr<ReadView> view = state.View();
  ASSIGN_OR_RETURN(MetadataTransaction txn, MetadataTransaction::Begin(*view));
  *command.mutable_time() = state.Now();
  ASSIGN_OR_RETURN(const v1::Outcome outcome, RunTreeJobCommand(command, txn));
  const auto discards = [&](const ReadView& rows) {
    const Result<v1::TreeJobRecord> job = LoadTreeJob(rows, outcome.tree_job());
    return job && job->replacement().must_discard();
  };
  const bool begins_discard = command.tree_job().is_in_place() && discards(txn) && !discards(*view);
  const auto job = LoadTreeJob(txn, outcome.tree_job()).value_or(v1::TreeJobRecord());
  return TriedStep{.changes = txn.TakeChangeSets(),
                   .begins_discard = begins_discard,
                   .replaces = job.has_replacement(),
                   .is_partial = !job.replacement().directories().empty()};
}

struct JobProposer::Attempt {
  v1::Command command;
  Proposer::Done done;
  uint64_t job = 0;
  InodeId directory;
  std::set<InodeId> recalled;
  std::shared_ptr<StepHold> hold;
  bool continues_hold = false;
  std::vector<InodeId> databases;  // As in endangered_databases.h.
  size_t recalls = 0;
  int close_polls = 0;
  bool replaces = false;  // These two are as in TriedStep.
  bool is_partial = false;

  void Abort(Status status) {
    hold.reset();
    done(Fail(std::move(status)));
  }
};

void JobProposer::Propose(v1::Command command, const v1::TreeJobOrder& order, Proposer::Done done) {
  const Term term = parts_.state.ServingTerm();
  if (term == Term()) return done(Fail(NotLeaderError()));
  auto inodes = FindEndangeredDatabases(*parts_.state.View(), command.tree_job());
  if (!inodes) return done(Fail(inodes.error()));
  const auto attempt = std::make_shared<Attempt>();
  attempt->databases = *std::move(inodes);
  attempt->command = std::move(command);
  attempt->command.set_only_in_term(term.value);
  attempt->done = std::move(done);
  attempt->job = attempt->command.tree_job().id();
  attempt->directory = InodeId(order.directory());
  BeginRecalls(attempt);
}

void JobProposer::BeginRecalls(const AttemptPtr& attempt) {
  const Term term(attempt->command.only_in_term());
  attempt->hold = TakeHold(attempt->job);
  attempt->continues_hold = attempt->hold != nullptr && attempt->hold->term() == term;
  if (!attempt->continues_hold) {
    attempt->hold = std::make_shared<StepHold>(parts_.sessions, term, parts_.clock.Now());
  }
  for (const InodeId file : attempt->databases) attempt->hold->DeferOpens(file);
  attempt->recalled.clear();
  attempt->recalls = 0;
  std::vector<InodeId> inodes = attempt->databases;
  // Until it is recalled, queued changes of the directory could make the trial run fail.
  inodes.push_back(attempt->directory);
  Recall(attempt, std::move(inodes));
}

void JobProposer::Recall(const AttemptPtr& attempt, std::vector<InodeId> inodes) {
  attempt->recalled.insert(inodes.begin(), inodes.end());
  attempt->hold->ClaimNew(inodes);
  ++attempt->recalls;
  const Duration limit = attempt->continues_hold ? kLongestRecallUnderHold : kLongestRecallOfStep;
  const auto go = [this, attempt](LeaseTable::Change change) {
    attempt->hold->Add(std::move(change));
    TryAgain(attempt);
  };
  LimitRecall(attempt, limit, parts_.leases.BeginCancellableRemoval(std::move(inodes), go));
}

// A mount keeps its lease while it cannot store its writes, and the wait blocks the directory.
void JobProposer::LimitRecall(const std::weak_ptr<Attempt>& waiting, Duration limit,
                              const std::function<bool()>& cancel) {
  parts_.loop.RunAfter(limit, [this, waiting, limit, cancel] {
    const AttemptPtr attempt = waiting.lock();
    if (attempt == nullptr || parts_.loop.IsStopped()) return;
    if (!attempt->continues_hold && parts_.leases.AwaitsBacklog()) {
      return LimitRecall(waiting, limit, cancel);
    }
    if (!cancel()) return;
    if (attempt->continues_hold) return attempt->Abort({ErrorCode::kBusy, "the target is in use"});
    attempt->Abort({ErrorCode::kTextBusy,
                    "a mount cannot flush its writes to the target, because disks are full or "
                    "servers are down: see 'cairn health', or use --to PATH"});
  });
}

Status JobProposer::CheckAreClosed(const std::vector<InodeId>& databases) const {
  RETURN_IF_ERROR(CheckNoPostgresRuns(*parts_.state.View(), databases));
  for (const InodeId file : databases) {
    if (parts_.leases.PresumedHolders(file).empty() &&
        !parts_.sessions.OthersMayHold(SessionId(), file))
      continue;
    ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(*parts_.state.View(), file));
    if (record.attributes().links() == 0) {
      return {ErrorCode::kTextBusy,
              "a removed database of this path is open, and its program would corrupt the restored "
              "one: stop it first ('lsof +L1' on each host shows it), or use --to PATH"};
    }
    return Status::Error(
        ErrorCode::kTextBusy,
        "the database {} is open, and its program would mix old and restored files: "
        "stop its program first, or use --to PATH",
        Printable(record.name()));
  }
  return OkStatus();
}

void JobProposer::TryAgain(const AttemptPtr& attempt) {
  Status status = CheckAreClosed(attempt->databases);
  if (!status.ok() && ++attempt->close_polls < kMaxClosePolls) {
    // A connection changes files before it closes, and a mount reports no close while it opens.
    attempt->hold.reset();
    return parts_.loop.RunAfter(kClosePoll, [this, attempt] { BeginRecalls(attempt); });
  }
  // An exchange that has begun is tried again, because a failure would leave it half done.
  if (!status.ok() && HasBegunExchange(*parts_.state.View(), attempt->job))
    return attempt->Abort({ErrorCode::kBusy, std::string(status.message())});
  const Result<TriedStep> tried = TryTreeJobStep(attempt->command, parts_.state);
  if (!tried) status = tried.error();
  if (const auto& step = attempt->command.tree_job();
      status.code() == ErrorCode::kBusy && step.is_in_place()) {
    for (const QuotaId quota : FindQuotasOfRestore(*parts_.state.View(), step))
      parts_.proposer.quotas().Recall(quota);
  }
  if (status.ok() && tried->begins_discard) status = CheckTrashCanKeep(parts_.space, parts_.state);
  if (!status.ok()) return attempt->Abort(std::move(status));
  attempt->replaces = tried->replaces;
  attempt->is_partial = tried->is_partial;
  std::set<InodeId> known = attempt->recalled;
  std::vector<InodeId> missing;
  std::set<InodeId> unlinked;
  for (const ChangeSet& changes : tried->changes) {
    for (const auto& [inode, before, after] : changes.inodes) {
      if (known.insert(inode).second && before) missing.push_back(inode);
      if (before && S_ISREG(before->mode) && (!after || after->links == 0)) unlinked.insert(inode);
    }
  }
  if (!missing.empty() && attempt->recalls < kMaxRecallsOfStep) {
    return Recall(attempt, std::move(missing));
  }
  Commit(attempt, {unlinked.begin(), unlinked.end()});
}

// Nobody new opens a file from the look at its holders until its name is gone (rule C11).
void JobProposer::Commit(const AttemptPtr& attempt, const std::vector<InodeId>& unlinked) {
  v1::Command& command = attempt->command;
  for (const InodeId inode : attempt->recalled) command.add_recalled(inode.value);
  std::vector<InodeId> open;
  for (const InodeId file : unlinked) {
    const bool is_presumed = !parts_.leases.PresumedHolders(file).empty();
    if (parts_.sessions.BeginRemoval(file).empty() && !is_presumed) {
      command.mutable_tree_job()->add_unopened(file.value);
    } else {
      open.push_back(file);
    }
  }
  auto finish = [this, unlinked, open, attempt](const Result<v1::Outcome>& outcome) {
    for (const InodeId file : open) parts_.orphans.ReleaseStrangers(file);
    for (const InodeId file : unlinked) parts_.sessions.EndRemoval(file);
    if (outcome && attempt->replaces) PassOnHold(*attempt);
    attempt->hold.reset();
    attempt->done(outcome);
  };
  parts_.proposer.Propose(std::move(command), std::move(finish), attempt->hold);
}

std::shared_ptr<StepHold> JobProposer::TakeHold(uint64_t job) {
  absl::MutexLock lock(&mu_);
  auto entry = holds_.extract(job);
  return entry.empty() ? nullptr : std::move(entry.mapped());
}

void JobProposer::PassOnHold(Attempt& attempt) {
  const std::shared_ptr<StepHold> hold = attempt.hold;
  hold->NoteReplaced();
  const Duration left = hold->began() + kLongestExchange - parts_.clock.Now();
  if (!attempt.is_partial || left <= Duration::zero()) {
    if (hold->has_replaced_databases()) parts_.loop.RunAfter(kLateOpensArriveWithin, [hold] {});
    return;
  }
  {
    absl::MutexLock lock(&mu_);
    holds_[attempt.job] = hold;
  }
  parts_.loop.RunAfter(left, [this, job = attempt.job] { TakeHold(job); });
}

}  // namespace cairn
