#include "metaserver/session_ticker.h"

#include "common/logging.h"

namespace cairn {

namespace {
// A newborn cluster has no key until the next tick, and nobody can write before.
constexpr Duration kTick = std::chrono::milliseconds(100);
constexpr Duration kFollowerTick = std::chrono::milliseconds(400);  // Only a leader has work.
constexpr int kTicksPerLook = 10;  // at sessions
}  // namespace

void SessionTicker::Tick() {
  tokens_.RotateIfDue();
  service_.TendLeases(service_.AwaitsFences() ? passed_fences_() : 0);
  if (const Status status = locks_.RunOnce(); !status.ok()) {
    LOG_WARN("locks of dead mounts are not passed on error={}", status);
  }
  if (++ticks_ % kTicksPerLook == 0) service_.ExpireSilentSessions();
}

void SessionTicker::Start(ReplicatedState& state) {
  thread_.Start("session-ticker", kTick, [this, &state] {
    thread_.SetPeriod(state.IsBorn() && !state.Serves() ? kFollowerTick : kTick);
    Tick();
  });
}

void SessionTicker::Stop() {
  thread_.Stop();
}

}  // namespace cairn
