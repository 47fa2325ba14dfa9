// Makes files and layers due when they have been idle, or when space is short, and begins the eras
// that all moves share (decision 0071). It runs on the leader.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "metaserver/leader/moves/layer_mover.h"
#include "metaserver/leader/moves/load_limit.h"
#include "metaserver/machine/layers/move_wishes.h"

namespace cairn {

// Each era costs every writer a new token, and every disk a flush.
inline constexpr Duration kMoveEraPause = std::chrono::seconds(10);
inline constexpr Duration kUrgentMoveEraPause = std::chrono::seconds(2);

// Its arguments must outlive it. Thread-compatible.
class MoveStarter {
 public:
  MoveStarter(MoveParts parts, LayerCollectorParts::RecallAndPropose recall_and_propose,
              LayerMover& mover, LoadLimit& load_limit);

  Status Tick();

 private:
  struct Round;
  struct Freeze {
    std::vector<FreezeQueue::Candidate> chosen;
    std::atomic<bool> has_ended = false;
    std::atomic<bool> has_succeeded = false;
  };
  struct PoolFill {
    double space_bytes = 0;  // For file data.
    double share = 0;
  };

  void TakeOutcomes(BootTime now);
  Status WatchSpace(Round& round);
  static PoolFill MeasureFill(const ClusterShape& disks, const v1::Pool& pool);
  Status VisitTimers(Round& round);
  Status VisitFile(const MoveTimer& timer, Round& round);
  Status VisitLayer(const MoveTimer& timer, Round& round);
  void BeginFreeze(std::vector<FreezeQueue::Candidate> due, const Round& round);
  Status AdvanceEra(Round& round);

  const MoveParts parts_;
  const LayerCollectorParts::RecallAndPropose recall_and_propose_;
  LayerMover& mover_;
  LoadLimit& load_limit_;
  FreezeQueue freezes_;
  std::vector<std::shared_ptr<Freeze>> under_way_;
  bool has_freeze_failed_ = false;
  std::map<PoolId, BootTime> write_pools_;  // When a timer has last named each.
  std::string next_timer_;                  // The next visit begins at this key.
  BootTime last_era_;
  BootTime loads_until_;
};

}  // namespace cairn
