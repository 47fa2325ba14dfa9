#include "metaserver/leader/transactions/coordination.h"

#include <utility>

namespace cairn {
namespace {

// Timers follow the wall clock, which may jump. A pause of this length would wake its thread every
// second (common/wait_limit.cc), so the shared tick counts it.
constexpr uint64_t kSecondsPerClockCheck = 10;

}  // namespace

Coordination::Coordination(const Transactor::Parts& parts, TaskScheduler& tasks)
    : state_(parts.state),
      transactor_(parts),
      expirer_(
          parts.state, transactor_, parts.sessions.clock(),
          [this](Duration delay) { expiry_task_.RunWithin(delay); },
          [this](const Status& error) { expiry_task_.NoteError(error); }),
      waiters_(parts.state, parts.sessions.clock(),
               [this](Duration delay) { waiters_task_.RunWithin(delay); }),
      freshness_(parts.state, parts.sessions.clock()),
      expiry_task_(tasks.Add("expiry", {}, [this] { return RunTimers(); })),
      waiters_task_(
          tasks.Add("queue-waiters", {TaskScope::kAlways}, [this] { return waiters_.RunOnce(); })) {
  tasks.EverySecond("freshness", TaskScope::kAlways, [this] {
    freshness_.Tick();
    return OkStatus();
  });
  tasks.EverySecond("expiry-clock", TaskScope::kLeader, [this, ticks = uint64_t{0}]() mutable {
    if (++ticks % kSecondsPerClockCheck == 0) expiry_task_.Wake();
    return OkStatus();
  });
  tasks.OnBatchApplied([this] { NoteApplied(); });
  tasks.OnStop([this] {
    freeze_check_.Stop();
    waiters_.Stop();
  });
  state_.Subscribe([this](const ReplicatedState::AppliedCommand& applied) { Follow(applied); });
}

Duration Coordination::RunTimers() {
  const Duration pause = expirer_.RunOnce();
  expiry_task_.SetBacklog(expirer_.due_timers());
  return pause;
}

// A new leader finds the timers in the rows, and has no waiters yet.
void Coordination::Follow(const ReplicatedState::AppliedCommand& applied) {
  for (const ChangeSet& changes : applied.changes) {
    if ((changes.timers.empty() && changes.filled_queues.empty()) || !state_.Serves()) continue;
    timers_.insert(timers_.end(), changes.timers.begin(), changes.timers.end());
    filled_queues_.insert(filled_queues_.end(), changes.filled_queues.begin(),
                          changes.filled_queues.end());
  }
}

void Coordination::NoteApplied() {
  for (const TimerChange& timer : std::exchange(timers_, {})) expirer_.NoteTimer(timer);
  for (const InodeId queue : std::exchange(filled_queues_, {})) waiters_.Wake(queue, 1);
}

}  // namespace cairn
