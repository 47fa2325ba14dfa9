#include "metaserver/leader/transactions/coordination.h"

#include <algorithm>
#include <utility>

namespace cairn {
namespace {

// A new leader serves a moment after it was told.
constexpr Duration kTimeToServe = std::chrono::milliseconds(100);
// A follower looks this often whether it has missed that.
constexpr Duration kLongestTimerRest = std::chrono::seconds(10);

}  // namespace

Coordination::Coordination(const Transactor::Parts& parts)
    : state_(parts.state),
      transactor_(parts),
      expirer_(parts.state, transactor_, parts.sessions.clock(),
               [this](Duration delay) { thread_.TickWithin(delay); }),
      waiters_(parts.state, parts.sessions.clock(),
               [this](Duration delay) { thread_.TickWithin(delay); }),
      freshness_(parts.state, parts.sessions.clock()) {
  state_.Subscribe([this](const ReplicatedState::AppliedCommand& applied) { Follow(applied); });
}

void Coordination::Start() {
  thread_.Start("coordination", kTimeToServe,
                [this] { thread_.SetPeriod(std::min(RunOnce(), kLongestTimerRest)); });
}

void Coordination::Stop() {
  thread_.Stop();
  freeze_check_.Stop();
  waiters_.Stop();
}

Duration Coordination::RunOnce() {
  const Duration until_timer = expirer_.RunOnce();
  return std::min(until_timer, waiters_.RunOnce());
}

// A new leader finds the timers in the rows, and has no waiters yet.
void Coordination::Follow(const ReplicatedState::AppliedCommand& applied) {
  if (applied.command.has_restore()) is_restoring_ = true;
  for (const ChangeSet& changes : applied.changes) {
    if ((changes.timers.empty() && changes.filled_queues.empty()) || !state_.Serves()) continue;
    timers_.insert(timers_.end(), changes.timers.begin(), changes.timers.end());
    filled_queues_.insert(filled_queues_.end(), changes.filled_queues.begin(),
                          changes.filled_queues.end());
  }
}

void Coordination::NoteApplied() {
  if (std::exchange(is_restoring_, false)) expirer_.NoteRestore();
  for (const TimerChange& timer : std::exchange(timers_, {})) expirer_.NoteTimer(timer);
  for (const InodeId queue : std::exchange(filled_queues_, {})) waiters_.Wake(queue, 1);
}

void Coordination::NoteLeadership() {
  thread_.TickWithin(kTimeToServe);
}

}  // namespace cairn
