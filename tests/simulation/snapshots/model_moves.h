// What operators and the leader's timers do to move the files of a world between pools.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "metaserver/machine/layers/move_wishes.h"
#include "tests/simulation/snapshots/world.h"

namespace cairn::testing {

class ModelMoves {
 public:
  explicit ModelMoves(SnapshotWorld& world) : world_(world) {}

  // Does one random thing. `file` is the root if there is no file.
  void Operate(InodeId directory, InodeId file);
  void SetAnyLayout(InodeId directory);
  void FireAnyTimer(bool recalls);

  void SetLayout(InodeId directory, v1::SetLayoutCommand set);
  // Gives the file, and each of its layers, the place that the directory prescribes.
  void ApplyLayout(InodeId directory, InodeId file);
  ErrorCode PlaceFile(InodeId file, const v1::FilePlacement& placement);
  ErrorCode PlaceLayer(InodeId layer, const v1::PoolPlace& place);
  ErrorCode MergeLayers(InodeId highest, InodeId lowest, const v1::PoolPlace& place);
  ErrorCode Fire(v1::LayerCommand::Kind kind, const MoveTimer& timer, bool recalls);
  // Fires timers and reclaims until neither is left.
  void Settle();

  std::vector<MoveTimer> ListTimers() const;
  // Returns the frozen layers of a file. The highest comes first.
  std::vector<InodeId> ListLayers(InodeId file) const;
  v1::FilePlacement PlacementOf(InodeId directory) const;
  bool IsShared(InodeId file) const;
  bool LiesInDestination(InodeId file) const;
  std::string Describe(InodeId file) const;

 private:
  ErrorCode Run(const v1::LayerCommand::Step& step, bool recalls = false);
  v1::Pool LoadPool(uint32_t id) const;
  uint32_t AnyPool();
  void PlaceAnyLayer();
  void MergeAnyLayers(InodeId file);
  void EndAnyGeneration();

  SnapshotWorld& world_;
};

}  // namespace cairn::testing
