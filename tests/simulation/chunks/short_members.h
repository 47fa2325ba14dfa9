// Plays the shortage of a run on one member or on all. It closes a store that has ended and opens
// it again, as chunkserver/disk_keeper.cc does, and gives no command.
#pragma once

#include "tests/common/shortage_episode.h"
#include "tests/simulation/chunks/chunk_rules.h"

namespace cairn::simulation::chunks {

// Three servers, and no fault but `chosen` and one restart before it.
ChunkPlan PlanShortage(const shortage::Case& chosen);

// Confined to the run. REQUIRES: the plan has a shortage.
class ShortMembers {
 public:
  ShortMembers(ChunkWorld& world, FileTruth& truth, MapKeeper& keeper,
               ChunkRules::Machines& machines, ChunkRules& rules);

  // From now on it is a violation if the cluster is not healthy 30 s after the shortage or later.
  void Start();
  shortage::Episode& episode() { return episode_; }
  // The shortage is over, and the cluster has been healthy and written to for some seconds.
  bool HasRecovered() const;
  // Nothing is started any more.
  shortage::Outcome End();

 private:
  bool IsHealthy() const;
  void Look();
  void Close(ChunkMachine& machine);
  void OpenAfter(ChunkMachine& machine, Time rest);

  ChunkWorld& world_;
  FileTruth& truth_;
  MapKeeper& keeper_;
  ChunkRules::Machines& machines_;
  ChunkRules& rules_;
  shortage::Episode episode_;
  Random random_;
  Time troubled_at_{};  // the last time that it was unhealthy or short
  uint64_t writes_when_troubled_ = 0;
  bool has_ended_ = false;
};

}  // namespace cairn::simulation::chunks
