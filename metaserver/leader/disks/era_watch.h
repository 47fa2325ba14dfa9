// Follows the eras on the leader, prompts the disks that are late, and tells those who wait.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/disks/era_tally.h"
#include "metaserver/leader/sessions/eras.h"
#include "metaserver/runtime/admission.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Its task sleeps while all eras are passed and synced. Thread-safe, except Tick().
class EraWatch final : public Eras {
 public:
  // Asks the disk for a heartbeat. It may wait for a connection until the deadline.
  using Prompt = std::function<void(const v1::ServerRecord& disk, Deadline deadline)>;

  EraWatch(ReplicatedState& state, MapCache& maps, const ServerRegistry& registry,
           AdmissionCache& admission, Prompt prompt, TaskScheduler& tasks);

  // The era may have changed.
  void NoteChange() { task_.Wake(); }
  // Takes what a welcome heartbeat says, and adds to its answer for which era the disk is to flush.
  void Hear(const v1::HeartbeatRequest& request, v1::HeartbeatResponse& response);
  // Returns the time until the next call.
  Duration Tick();

  uint64_t Reached(Stage stage) override;
  void Await(Stage stage, uint64_t era, Deadline deadline,
             std::function<void(const Status&)> done) override;
  SyncCheck MakeSyncCheck(uint64_t era, uint64_t map_version) override;
  bool LostPowerSince(uint64_t map_version) override;

 private:
  // Current and later waiters get kNotLeader.
  void Stop();

  struct Waiter {
    Stage stage;
    uint64_t era;
    Deadline deadline;
    std::function<void(const Status&)> done;
  };

  // Returns whether an era is yet to pass or to be synced.
  Result<bool> Advance();
  // Returns whether anybody goes on waiting. All are told `failure`, unless it is ok.
  bool TellWaiters(const Status& failure);
  void PromptLate();

  ReplicatedState& state_;
  MapCache& maps_;
  const ServerRegistry& registry_;
  AdmissionCache& admission_;
  const Prompt prompt_;
  const Clock& clock_;
  absl::Mutex mu_;  // It is acquired before the registry's.
  EraTally tally_ ABSL_GUARDED_BY(mu_);
  EraProgress progress_ ABSL_GUARDED_BY(mu_);
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mu_);
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  // These three are confined to the task. The pairs are an era, and one to flush for.
  std::pair<uint64_t, uint64_t> news_;
  std::pair<uint64_t, uint64_t> prompted_news_;
  BootTime prompt_again_;
  ScheduledTask& task_;
};

}  // namespace cairn
