#include "metaserver/leader/expiry/lock_release.h"

#include <vector>

#include "common/logging.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {


Status LockRelease::RunOnce() {
  awaits_fence_ = false;
  if (under_way_ > 0 || !state_.Serves()) return OkStatus();
  const std::unique_ptr<ReadView> view = state_.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  if (state.next_fence() <= settled_) return OkStatus();
  const uint64_t passed = passed_fences_();
  std::vector<v1::Fence> fences;
  const auto visit = [&](std::string_view, const v1::Fence& fence) {
    awaits_fence_ = fence.sequence() > passed;
    if (awaits_fence_) return false;
    fences.push_back(fence);
    return true;
  };
  RETURN_IF_ERROR(
      ScanRows<v1::Fence>(*view, schema::kFencePrefix, schema::FenceKey(settled_ + 1), visit));
  bool all_settled = true;
  for (const v1::Fence& fence : fences) {
    ASSIGN_OR_RETURN(const bool holds,
                     HasRows(*view, schema::LockOwnerPrefix(SessionId(fence.session()))));
    if (holds) Release(SessionId(fence.session()));
    all_settled = all_settled && !holds;
    if (all_settled) settled_ = fence.sequence();
  }
  return OkStatus();
}

void LockRelease::Release(SessionId session) {
  v1::Command command;
  command.mutable_break_lock()->set_session(session.value);
  ++under_way_;
  state_.Propose(std::move(command), [this, session](const Result<v1::Outcome>& outcome) {
    --under_way_;
    if (const Status status = StatusOfOutcome(outcome); !status.ok()) {
      return LOG_WARN("cannot release locks, retrying session={} error={}", session, status);
    }
    LOG_INFO("locks released session={} locks={}", session, outcome->broken_locks());
    tell_(*outcome);
  });
}

}  // namespace cairn
