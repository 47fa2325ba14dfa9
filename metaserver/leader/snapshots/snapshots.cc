#include "metaserver/leader/snapshots/snapshots.h"

#include <utility>

#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr Duration kLookWhetherServing = std::chrono::milliseconds(10);
constexpr Duration kLookAtRestore = std::chrono::seconds(1);

}  // namespace

Snapshots::Snapshots(ReplicatedState& state, const Clock& clock, Notices& notices,
                     LeaseTable& leases, Proposer& proposer, const ClusterSpace& space)
    : loop_(clock), parts_{state, clock, notices, leases, proposer, space, loop_} {
  // A restore brings rows, which views show a moment later.
  state.Subscribe([this](const ReplicatedState::AppliedCommand& applied) {
    if (!applied.command.has_restore() || applied.outcome.code() != 0) return;
    if (!parts_.state.Serves()) return;
    loop_.RunAfter(kLookAtRestore, [this, reign = ++reign_] {
      if (reign == reign_) Resume(reign, taker_.Recover());
    });
  });
}

void Snapshots::NoteLeadership(Term term) {
  const uint64_t reign = ++reign_;
  if (term == Term()) return;
  cold_files_.RecallWritersOfFrozenFiles();
  loop_.Post([this, reign, recover = taker_.Recover()] { Resume(reign, recover); });
}

// A new leader serves a moment after it was told, and runs no command until a restore is confirmed.
void Snapshots::Resume(uint64_t reign, TaskLoop::Task recover) {
  if (reign != reign_ || loop_.IsStopped()) return;
  const Result<v1::StateRecord> state = LoadState(*parts_.state.View());
  const bool is_restoring = !state || state->has_restore();
  if (is_restoring || !parts_.state.Serves()) {
    return loop_.RunAfter(is_restoring ? kLookAtRestore : kLookWhetherServing,
                          [this, reign, recover = std::move(recover)] { Resume(reign, recover); });
  }
  recover();
  schedules_.Load();
}

}  // namespace cairn
