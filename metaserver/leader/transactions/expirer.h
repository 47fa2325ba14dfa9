// Runs the timers that are due, as transactions of the leader (rules T4 and F2).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/transactions/transactor.h"

namespace cairn {

// A thaw waits so much longer than the notice, for the drift of clocks and for late replies.
inline constexpr Duration kThawMargin = std::chrono::seconds(5);

// Thread-safe, but only one thread at a time calls RunOnce().
class Expirer {
 public:
  // `wake` is to have RunOnce() called within a time, and `failed` gets each error. Neither may
  // block.
  Expirer(ReplicatedState& state, Transactor& transactor, const Clock& clock,
          std::function<void(Duration)> wake, std::function<void(const Status&)> failed)
      : state_(state),
        transactor_(transactor),
        clock_(clock),
        wake_(std::move(wake)),
        failed_(std::move(failed)) {}

  // Call it when views show the timer.
  void NoteTimer(const TimerChange& timer);
  // Begins what is due, and returns the time until it is to be called again.
  Duration RunOnce();
  // Number of overdue timers that the last run saw.
  size_t due_timers() const { return due_timers_; }

 private:
  static constexpr uint64_t kNoTimer = UINT64_MAX;
  using DueTimes = std::array<uint64_t, v1::TimerKind_ARRAYSIZE>;
  // The timers of one kind in one directory run in one transaction at a time.
  using Lane = std::pair<v1::TimerKind, InodeId>;
  using Batches = std::map<Lane, v1::TransactCommand>;

  void FollowTime(Term term, uint64_t now_ms);
  // These two return the time until they have more to do.
  Duration CollectDue(const ReadView& view, v1::TimerKind kind, uint64_t now_ms, Batches& batches);
  Duration CollectThaws(const ReadView& view, Batches& batches);
  // Leaves the timer for later if its lane is busy, or its batch is full.
  void Add(const Lane& lane, std::string_view timer_key, Batches& batches);
  void Begin(const Lane& lane, v1::TransactCommand batch);

  ReplicatedState& state_;
  Transactor& transactor_;
  const Clock& clock_;
  const std::function<void(Duration)> wake_;
  const std::function<void(const Status&)> failed_;

  // These are confined to RunOnce().
  Term term_;
  size_t due_timers_ = 0;
  // No timer of a kind is due earlier. A scan begins there, behind the tombstones of earlier ones.
  DueTimes earliest_{};
  std::optional<BootTime> last_watch_;  // It is unset while no timer could be renewed.
  Duration clock_offset_{};
  BootTime grace_ends_;
  uint64_t grace_began_ms_ = 0;            // The grace is for the timers that were set before.
  std::map<std::string, BootTime> thaws_;  // This leader has known them since then.

  absl::Mutex mu_;
  std::vector<TimerChange> noted_ ABSL_GUARDED_BY(mu_);       // It has the earliest of each kind.
  std::optional<BootTime> first_noted_ ABSL_GUARDED_BY(mu_);  // It is of those that are renewable.
  // A lane is busy while its batch is under way, and until this time after one has failed.
  std::map<Lane, std::optional<BootTime>> busy_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
