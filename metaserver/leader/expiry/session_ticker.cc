#include "metaserver/leader/expiry/session_ticker.h"

#include <algorithm>
#include <utility>

#include "common/logging.h"

namespace cairn {

namespace {
constexpr Duration kTick = std::chrono::milliseconds(100);
// A mount's Listen call waits for a second, so one tick of this length answers it.
constexpr Duration kIdleTick = std::chrono::seconds(1) + kTick;
constexpr Duration kLookAtSessionsEvery = std::chrono::seconds(1);
}  // namespace

SessionTicker::SessionTicker(Parts parts) : parts_(std::move(parts)) {
  parts_.notices->OnDue([this](Duration delay) { thread_.TickWithin(delay + kTick); });
}

SessionTicker::~SessionTicker() {
  Stop();
  parts_.notices->OnDue([](Duration) {});
}

void SessionTicker::Tick() {
  SessionKeeper& keeper = *parts_.keeper;
  parts_.tokens->RotateIfDue();
  keeper.TendLeases(keeper.AwaitsFences() ? parts_.passed_fences() : 0);
  if (const Status status = parts_.locks->RunOnce(); !status.ok()) {
    LOG_WARN("cannot release the locks of expired sessions error={}", status);
  }
  if (!next_session_look_.Passed()) return;
  next_session_look_ = Deadline::After(kLookAtSessionsEvery);
  // No mount can renew its session while the metadata is outdated. That lasts so long that the
  // session table takes it for a pause, after which every session gets a full life.
  if (parts_.guard->CheckCurrent().ok()) keeper.ExpireSilentSessions();
}

Duration SessionTicker::Pause() const {
  const bool waiting =
      parts_.leases->IsWaiting() || parts_.locks->IsWaiting() || parts_.keeper->AwaitsFences();
  return waiting ? kTick : std::max(kTick, parts_.notices->TimeUntilDue(kIdleTick));
}

void SessionTicker::NoteChange() {
  thread_.TickWithin(kTick);
}

void SessionTicker::Start() {
  thread_.Start("session-ticker", kTick, [this] {
    Tick();
    thread_.SetPeriod(Pause());
  });
}

void SessionTicker::Stop() {
  thread_.Stop();
}

}  // namespace cairn
