#include "metaserver/leader/expiry/session_ticker.h"

#include <algorithm>
#include <utility>

namespace cairn {

namespace {
constexpr Duration kTick = std::chrono::milliseconds(100);
// A mount's Listen call waits for a second, so one tick of this length answers it.
constexpr Duration kIdleTick = std::chrono::seconds(1) + kTick;
constexpr Duration kLookAtSessionsEvery = std::chrono::seconds(1);
}  // namespace

SessionTicker::SessionTicker(Parts parts, TaskScheduler& tasks)
    : parts_(std::move(parts)),
      clock_(tasks.clock()),
      task_(tasks.Add("session-ticker",
                      {.scope = TaskScope::kAlways, .retry = kTick, .after_batch = kTick},
                      [this] { return Tick(); })) {
  parts_.notices->OnDue([&task = task_](Duration delay) { task.RunWithin(delay + kTick); });
}

Result<Duration> SessionTicker::Tick() {
  SessionKeeper& keeper = *parts_.keeper;
  parts_.tokens->RotateIfDue();
  keeper.TendLeases(keeper.AwaitsFences() ? parts_.passed_fences() : 0);
  const Status released = parts_.locks->RunOnce();
  if (clock_.Now() >= next_session_look_) {
    next_session_look_ = clock_.Now() + kLookAtSessionsEvery;
    // No mount can renew its session while the metadata is outdated. That lasts so long that the
    // session table takes it for a pause, after which every session gets a full life.
    if (parts_.guard->CheckCurrent().ok()) keeper.ExpireSilentSessions();
  }
  RETURN_IF_ERROR(released);
  return Pause();
}

Duration SessionTicker::Pause() const {
  const bool waiting =
      parts_.leases->IsWaiting() || parts_.locks->IsWaiting() || parts_.keeper->AwaitsFences();
  return waiting ? kTick : std::max(kTick, parts_.notices->TimeUntilDue(kIdleTick));
}

}  // namespace cairn
