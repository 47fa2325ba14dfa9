// Purges the trash on the leader: what is due, and what has to give way (rule S8).
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/leader/trash/capacity_peak.h"
#include "metaserver/leader/trash/purge_threshold.h"
#include "metaserver/leader/trash/space_forecast.h"
#include "metaserver/leader/trash/trash_shares.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

struct SpaceShortage {
  uint64_t excess_bytes = 0;     // The disks together have to free this much.
  uint64_t urgent_bytes = 0;     // The part of that without which writes fail.
  bool is_low = false;           // There is an excess, or there may soon be one.
  uint64_t transient_bytes = 0;  // Writes need these too, but the disks free them by themselves.
  // These three count all copies. The capacity is 0 if it is unknown.
  double capacity_bytes = 0;
  double free_bytes = 0;
  double least_free_bytes = 0;  // With less, mounts would soon stop buffering writes.
  bool is_degraded = false;     // Copies are missing, or a disk is being drained.
  // The full disks of these classes do not count above.
  std::vector<ClassShortage> classes{};

  bool has_full_disk() const {
    return urgent_bytes > 0 ||
           std::ranges::any_of(classes, [](const auto& each) { return each.urgent_bytes > 0; });
  }
};

// Thread-safe, and must outlive the proposals of its state.
class TrashPurger {
 public:
  struct Parts {
    ReplicatedState& state;
    const Clock& clock;
    std::function<SpaceShortage()> shortage;
    std::function<DiskSpace()> metadata_room;  // It is as DiskReserve::Writable() tells it.
    SpaceForecast::Publish tell_room;
    // Without these, and before cluster version 4, files go in the order of their expiry.
    TrashShares* shares = nullptr;
    std::function<void()> recount = nullptr;  // Asks for new shares, and does not block.
  };

  TrashPurger(Parts parts, TaskScheduler& tasks);

  // Every metaserver calls it each second, so that a new leader knows at once of the room to come.
  void Tick();
  // Returns why the trash cannot keep files for their retention time, or nothing.
  std::string FindTrouble();

 private:
  // A transient shortage that does not end in time becomes an urgent one.
  SpaceShortage MeasureShortage(const v1::TrashBooks& trash);
  void ApplyThreshold(const v1::TrashBooks& trash, SpaceShortage& shortage)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool CanFreeChunks(const v1::TrashBooks& trash, const SpaceShortage& shortage) const;
  // Returns nothing if there is nothing to do.
  std::optional<v1::TrashCommand::Purge> Plan(const v1::TrashBooks& trash,
                                              const SpaceShortage& shortage);
  void PlanForDisks(const SpaceShortage& shortage, v1::TrashCommand::Purge& purge)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void PlanForClasses(const SpaceShortage& shortage, v1::TrashCommand::Purge& purge)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void PlanForMetadata(const v1::TrashBooks& trash, v1::TrashCommand::Purge& purge)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RecordLivePeak(const v1::TrashBooks& trash, v1::TrashCommand::Purge& purge)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Proposes one purge after another, until the order is carried out.
  void Propose(v1::TrashCommand::Purge purge);

  const Parts parts_;
  SpaceForecast forecast_;
  std::atomic<bool> is_purging_{false};
  std::atomic<bool> is_fair_{false};  // The shares choose the files.
  absl::Mutex mu_;
  CapacityPeak capacity_peak_ ABSL_GUARDED_BY(mu_);
  PurgeThreshold threshold_ ABSL_GUARDED_BY(mu_);
  std::optional<BootTime> transient_since_ ABSL_GUARDED_BY(mu_);
  std::optional<BootTime> last_early_purge_ ABSL_GUARDED_BY(mu_);
  bool was_short_ ABSL_GUARDED_BY(mu_) = false;
  bool was_class_short_ ABSL_GUARDED_BY(mu_) = false;
  std::optional<BootTime> metadata_short_since_ ABSL_GUARDED_BY(mu_);
  uint64_t entries_before_shortage_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<BootTime> last_metadata_purge_ ABSL_GUARDED_BY(mu_);
  BootTime next_for_metadata_ ABSL_GUARDED_BY(mu_){};
  BootTime next_event_ ABSL_GUARDED_BY(mu_){};
  Status purge_error_ ABSL_GUARDED_BY(mu_);  // Not yet reported to the scheduler.
  ScheduledTask& task_;
};

}  // namespace cairn
