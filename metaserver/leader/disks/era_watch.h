// Follows the eras on the leader, prompts the disks that are late, and tells those who wait.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/periodic_thread.h"
#include "metaserver/leader/disks/era_tally.h"
#include "metaserver/leader/sessions/eras.h"
#include "metaserver/runtime/admission.h"

namespace cairn {

// Its thread sleeps while all eras are passed and synced. Thread-safe, except Tick().
class EraWatch final : public Eras {
 public:
  // Asks the disk for a heartbeat. It may wait for a connection until the deadline.
  using Prompt = std::function<void(const v1::ServerRecord& disk, Deadline deadline)>;

  EraWatch(ReplicatedState& state, MapCache& maps, const ServerRegistry& registry,
           AdmissionCache& admission, Prompt prompt)
      : state_(state),
        maps_(maps),
        registry_(registry),
        admission_(admission),
        prompt_(std::move(prompt)) {}
  ~EraWatch() override { Stop(); }

  void Start();
  // Those who wait, or come to wait later, get kNotLeader.
  void Stop();
  // The era or the leadership may have changed.
  void NoteChange() { thread_.Wake(); }
  // Takes what a welcome heartbeat says, and adds to its answer for which era the disk is to flush.
  void Hear(const v1::HeartbeatRequest& request, v1::HeartbeatResponse& response);
  // One look. The thread runs it, or a test instead of the thread.
  void Tick();

  uint64_t Reached(Stage stage) override;
  void Await(Stage stage, uint64_t era, Deadline deadline,
             std::function<void(const Status&)> done) override;
  SyncCheck MakeSyncCheck(uint64_t era, uint64_t map_version) override;
  bool LostPowerSince(uint64_t map_version) override;

 private:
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
  absl::Mutex mu_;  // It is acquired before the registry's.
  EraTally tally_ ABSL_GUARDED_BY(mu_);
  EraProgress progress_ ABSL_GUARDED_BY(mu_);
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mu_);
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  // These three are confined to the thread. The pairs are an era, and one to flush for.
  std::pair<uint64_t, uint64_t> news_;
  std::pair<uint64_t, uint64_t> prompted_news_;
  Deadline prompt_again_ = Deadline::After(Duration::zero());
  PeriodicThread thread_;
};

}  // namespace cairn
