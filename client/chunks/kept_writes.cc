#include "client/chunks/kept_writes.h"

#include <chrono>
#include <utility>

#include "common/logging.h"

namespace cairn::client {

namespace {

constexpr Duration kProbeInterval = std::chrono::milliseconds(500);
constexpr Duration kProbeMapTimeout = std::chrono::seconds(2);

}  // namespace

void KeptWrites::Begin(PgId group, const Status& cause) {
  absl::MutexLock lock(&mu_);
  if (groups_.empty())
    LOG_WARN("buffering writes until their chunkservers are available cause=\"{}\"", cause);
  ++groups_[group].kept;
  cause_ = cause;
  any_ = true;
}

void KeptWrites::End(PgId group, bool answered) {
  absl::MutexLock lock(&mu_);
  const auto found = groups_.find(group);
  if (found == groups_.end()) return;  // Clear() has run.
  if (answered && !found->second.parked.empty()) {
    pool_->Submit([writes = std::exchange(found->second.parked, {})] {
      for (const auto& write : writes) write->Resend();
    });
  }
  if (--found->second.kept == 0) groups_.erase(found);
  if (!groups_.empty()) return;
  LOG_INFO("writes are no longer waiting for chunkservers");
  cause_ = OkStatus();
  any_ = false;
}

void KeptWrites::Park(PgId group, std::shared_ptr<Write> write, const Status& cause) {
  absl::MutexLock lock(&mu_);
  const auto found = groups_.find(group);
  if (found == groups_.end()) return;  // Clear() has run.
  found->second.parked.push_back(std::move(write));
  cause_ = cause;
  ArmTimer();
}

void KeptWrites::Clear() {
  std::map<PgId, Group> dropped;
  absl::MutexLock lock(&mu_);
  dropped.swap(groups_);
}

bool KeptWrites::IsAway(PgId group) const {
  absl::MutexLock lock(&mu_);
  return groups_.contains(group);
}

Status KeptWrites::cause() const {
  absl::MutexLock lock(&mu_);
  return cause_;
}

void KeptWrites::ArmTimer() {
  if (!std::exchange(timer_armed_, true)) pool_->RunAfter(kProbeInterval, [this] { OnTimer(); });
}

// A probe that fails goes to the back, so that a write with a fault of its own holds up no other.
void KeptWrites::OnTimer() {
  Writes abandoned;
  Writes probes;
  {
    absl::MutexLock lock(&mu_);
    for (auto& [id, group] : groups_) {
      for (auto& write : std::exchange(group.parked, {})) {
        (write->IsAbandoned() ? abandoned : group.parked).push_back(std::move(write));
      }
      if (group.parked.empty()) continue;
      probes.push_back(std::move(group.parked.front()));
      group.parked.pop_front();
    }
  }
  for (const auto& write : abandoned) write->Cancel();
  const BootTime now = SystemClock().Now();
  const Deadline deadline = Deadline::After(kProbeMapTimeout);
  for (const auto& write : probes) write->Probe(now, deadline);
  absl::MutexLock lock(&mu_);
  timer_armed_ = false;
  if (!groups_.empty()) ArmTimer();
}

}  // namespace cairn::client
