// Gives back the room of layers, and the rows of removed snapshots (rules S6 and S7). It runs on
// the leader, goes round the marked layers, and takes the step that PlanLayerStep names for each.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "metaserver/leader/reclaim/freeze_queue.h"
#include "metaserver/leader/reclaim/layer_folder.h"
#include "metaserver/leader/reclaim/removal_round.h"
#include "metaserver/leader/sessions/eras.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Each era costs every writer a new token, so the collector begins at most one within this time.
inline constexpr Duration kCollectorEraPause = std::chrono::seconds(2);

// Carries out the moves that the collector finds (../moves/layer_mover.h).
class MoveTaker {
 public:
  virtual ~MoveTaker() = default;
  // Returns how many further moves may begin now.
  virtual size_t CountFreePlaces() = 0;
  // Returns whether writers are waiting for moves to free space.
  virtual bool IsLoading() = 0;
  // The layer's next step is END_MOVE. The collector repeats this.
  virtual void Add(InodeId layer) = 0;
  // The steps of moves share fewer eras than the collector would begin.
  virtual void WantEra(uint64_t era) = 0;
};

// Everything must outlive the collector.
struct LayerCollectorParts {
  // Recalls the files without ending a session, and proposes. It does not block, and `done` runs
  // once, on any thread.
  using RecallAndPropose = std::function<void(std::vector<InodeId> files, v1::Command command,
                                              std::function<void(const Status&)> done)>;
  ReplicatedState& state;
  RemovalParts disks;
  Eras& eras;
  MergeCall fold;
  RecallAndPropose recall_and_propose;
  TaskScheduler& tasks;
  MoveTaker* moves = nullptr;  // Without one, nothing moves.
};

// Thread-safe, except RunOnce().
class LayerCollector {
 public:
  explicit LayerCollector(LayerCollectorParts parts);

  // Runs one round. Returns when to run again, or nullopt if no layer is
  // marked and no snapshot is being removed.
  Result<std::optional<Duration>> RunOnce();
  LayerFolder& folder() { return folder_; }

 private:
  class UserRowCheck;
  struct Round;
  // How far the removal or the trim of a layer has come.
  struct Progress {
    uint64_t version = 0;  // A trim holds for this one. A removal holds for ever, and has 0.
    uint64_t next_chunk = 0;
    bool is_trimmed = false;
    bool has_skipped_parts = false;  // The removal has to be repeated.
  };
  // A FREEZE that is under way.
  struct Freeze {
    std::vector<FreezeQueue::Candidate> chosen;
    std::atomic<bool> has_ended = false;
    std::atomic<bool> has_succeeded = false;
  };

  Status WakeIfNeeded();
  Status CollectSnapshots(const std::vector<v1::SnapshotRow>& removed, Round& round);
  Status VisitMarkedLayers(Round& round);
  Status Visit(InodeId layer, Round& round);
  Status ConsiderFreeze(InodeId layer, InodeId file, Round& round);
  void ConsiderFold(const LayerPlan& plan, Round& round);
  void ConsiderMove(const LayerPlan& plan, Round& round);
  void ConsiderRelease(LayerPlan plan, Round& round);
  void AddRemoval(const LayerPlan& plan, uint64_t first, Round& round);
  Status RemoveChunks(Round& round);
  Status ProposeSteps(Round& round);
  Status AdvanceEra(Round& round);
  bool BeginFreeze(Round& round);
  void PutOff(InodeId layer, Duration time, const Status& why);

  const LayerCollectorParts parts_;
  LayerFolder folder_;
  FreezeQueue freezes_;
  std::shared_ptr<Freeze> freeze_;
  bool has_freeze_failed_ = false;
  InodeId next_layer_;                   // The next round begins at this mark.
  std::map<InodeId, BootTime> put_off_;  // These layers are passed over until then.
  std::map<InodeId, Progress> progress_;
  // The readers of each removed snapshot have no token of this era.
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> eras_of_removals_;
  BootTime next_era_at_;
  uint64_t prompted_era_ = 0;
  std::atomic<bool> is_idle_ = false;
  ScheduledTask& task_;
};

}  // namespace cairn
