// Knows how old this metaserver's state may be, so that it can answer reads without leading. It
// compares no clocks: it asks the leader how far that is, and notes when it has asked (rule F3).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Returns the index that views show, if this metaserver surely leads.
Result<uint64_t> ConfirmOwnIndex(ReplicatedState& state);

// Thread-safe.
class Freshness {
 public:
  using Done = std::function<void(const Result<uint64_t>&)>;
  // It tells the index that the leader's views show, once and within a second.
  using LeaderQuery = std::function<void(const Done&)>;

  Freshness(ReplicatedState& state, const Clock& clock) : state_(state), clock_(clock) {}

  // A follower needs this. Set it before the first call.
  void SetLeaderQuery(LeaderQuery query) { ask_leader_ = std::move(query); }

  // Views that are taken after this call have all that was committed before the returned time. It
  // is unset if no leader has been heard. The call does not wait.
  std::optional<BootTime> ConfirmedAt();
  // A view with this index has nothing that was committed after the returned time (rule F4).
  BootTime QuietSince(uint64_t index);
  // Call it every second, so that both are known when the leader has gone.
  void Tick();

 private:
  struct LeadersWord {
    BootTime asked;
    uint64_t index = 0;
  };

  std::optional<BootTime> Refresh(Duration pause);

  ReplicatedState& state_;
  const Clock& clock_;
  LeaderQuery ask_leader_;

  absl::Mutex mu_;
  std::optional<BootTime> confirmed_ ABSL_GUARDED_BY(mu_);
  std::deque<LeadersWord> ahead_ ABSL_GUARDED_BY(mu_);  // This state has yet to reach these.
  bool is_asking_ ABSL_GUARDED_BY(mu_) = false;
  BootTime asked_ ABSL_GUARDED_BY(mu_);
  BootTime used_ ABSL_GUARDED_BY(mu_);
  uint64_t newest_index_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime newest_seen_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
