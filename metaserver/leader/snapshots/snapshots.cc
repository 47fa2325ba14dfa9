#include "metaserver/leader/snapshots/snapshots.h"

#include <utility>

#include "namespace/rows/rows.h"

namespace cairn {

Snapshots::Snapshots(ReplicatedState& state, TaskScheduler& tasks, Notices& notices,
                     LeaseTable& leases, Proposer& proposer, const ClusterSpace& space)
    : loop_(tasks, "snapshots"),
      parts_{state, tasks.clock(), notices, leases, proposer, space, loop_} {
  state.Subscribe([this](const ReplicatedState::AppliedCommand& applied) {
    if (applied.command.has_restore() && applied.outcome.code() == 0) is_restored_ = true;
  });
  tasks.OnLeadership([this](Term term) { NoteLeadership(term); });
  tasks.OnStop([this] { NoteLeadership(Term()); });
  tasks.Add("snapshot-resume", {}, [this] {
    loop_.Post([this] { Resume(); });
    return kUntilWoken;
  });
}

void Snapshots::NoteLeadership(Term term) {
  is_restored_ = false;
  if (term != Term()) cold_files_.RecallWritersOfFrozenFiles();
  loop_.Post([this, term, recover = term == Term() ? nullptr : taker_.Recover()] {
    term_ = term;
    recover_ = recover;
  });
}

void Snapshots::Resume() {
  if (!recover_ || !parts_.CheckLeadsIn(term_).ok()) return;
  if (is_restored_) recover_ = taker_.Recover();
  std::exchange(recover_, nullptr)();
  schedules_.Load();
}

}  // namespace cairn
