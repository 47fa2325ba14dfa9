#include "metaserver/jobs/job_proposer.h"

#include <sys/stat.h>

#include <set>

#include "metaserver/jobs/tree_job_steps.h"

namespace cairn {
namespace {

// A busy directory has new files at every look. The step itself fails if it matters.
constexpr size_t kMaxRecallsOfStep = 6;

}  // namespace

Result<std::vector<ChangeSet>> TryTreeJobStep(v1::Command command, ReplicatedState& state) {
  const std::unique_ptr<ReadView> view = state.View();
  ASSIGN_OR_RETURN(MetadataTransaction txn, MetadataTransaction::Begin(*view));
  *command.mutable_time() = state.Now();
  RETURN_IF_ERROR(RunTreeJobCommand(command, txn));
  return txn.TakeChangeSets();
}

struct JobProposer::Attempt {
  v1::Command command;
  Proposer::Done done;
  std::set<InodeId> recalled;
  std::vector<LeaseTable::Change> changes;
};

void JobProposer::Propose(v1::Command command, const v1::TreeJobOrder& order, Proposer::Done done) {
  const Term term = parts_.state.ServingTerm();
  if (term == Term()) return done(Fail(ErrorCode::kNotLeader, "not leading"));
  const auto attempt = std::make_shared<Attempt>();
  attempt->command = std::move(command);
  attempt->command.set_only_in_term(term.value);
  attempt->done = std::move(done);
  // Until then, queued changes of the directory could make the trial run fail.
  Recall(attempt, {InodeId(order.directory())});
}

void JobProposer::Recall(const AttemptPtr& attempt, std::vector<InodeId> inodes) {
  attempt->recalled.insert(inodes.begin(), inodes.end());
  parts_.leases.BeginRemoval(SessionId(), std::move(inodes),
                             [this, attempt](LeaseTable::Change change) {
                               attempt->changes.push_back(std::move(change));
                               TryAgain(attempt);
                             });
}

void JobProposer::TryAgain(const AttemptPtr& attempt) {
  const Result<std::vector<ChangeSet>> tried = TryTreeJobStep(attempt->command, parts_.state);
  if (!tried) {
    attempt->changes.clear();
    return attempt->done(Fail(tried.error()));
  }
  std::set<InodeId> known = attempt->recalled;
  std::vector<InodeId> missing;
  std::set<InodeId> unlinked;
  for (const ChangeSet& changes : *tried) {
    for (const auto& [inode, before, after] : changes.inodes) {
      if (known.insert(inode).second && before) missing.push_back(inode);
      if (before && S_ISREG(before->mode) && (!after || after->links == 0)) unlinked.insert(inode);
    }
  }
  if (!missing.empty() && attempt->changes.size() < kMaxRecallsOfStep) {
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
  auto finish = [this, unlinked, open,
                 done = std::move(attempt->done)](const Result<v1::Outcome>& outcome) {
    for (const InodeId file : open) parts_.orphans.ReleaseStrangers(file);
    for (const InodeId file : unlinked) parts_.sessions.EndRemoval(file);
    done(outcome);
  };
  parts_.proposer.Propose(
      std::move(command), std::move(finish),
      std::make_shared<std::vector<LeaseTable::Change>>(std::move(attempt->changes)));
}

}  // namespace cairn
