// Takes snapshots of the files of a run, removes them, and folds their layers, in the order of
// metaserver/machine/layers/layer_steps.h. Meanwhile it reads the snapshots, also with tokens that
// are too old, and repeats writes and folds of eras that have passed.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/chunks/chunk_damage.h"
#include "tests/simulation/chunks/file_truth.h"
#include "tests/simulation/chunks/map_keeper.h"

namespace cairn::simulation::chunks {

// Confined to the run.
class LayerKeeper {
 public:
  LayerKeeper(ChunkWorld& world, Wires& wires, FileTruth& truth, MapKeeper& keeper,
              const ChunkDamage& damage);
  void Start();
  // It begins nothing new, and leaves a fold where it is.
  void Finish() { finishing_ = true; }
  bool done() const { return fibers_ == 0; }
  // For the end: reads all that the snapshots hold.
  void ReadEverything();

  uint64_t snapshots() const { return snapshots_.size(); }
  uint64_t folds() const { return folds_; }

 private:
  struct Snapshot {
    InodeId inode;
    uint64_t generation = 0;
    std::set<uint32_t> runs;
    FileTruth::Sectors sectors;  // as they were when it was taken
    std::map<std::pair<ChunkId, uint32_t>, uint64_t> seen;
    std::string token;  // It keeps the last one when it is removed.
  };

  void StartFiber(std::function<void()> work);
  void Collect();
  // These return false if the run is ending, or if they have given up.
  bool Await(const std::function<bool()>& condition, Time longest = kNever);
  bool PassEra();
  bool Freeze(SimulatedFile& file, bool keeps_paused);
  void TakeSnapshot(SimulatedFile& file);
  // Folds the layer above `depth` into that one, or only trims the highest.
  bool Fold(SimulatedFile& file, size_t depth);
  bool RemoveLayer(const SimulatedLayer& layer);
  void Thaw(SimulatedFile& file);

  void Probe();
  void ReadSnapshot(size_t number, uint32_t index, uint32_t block, uint32_t blocks);
  void CheckSectors(Snapshot& snapshot, ChunkId id, uint32_t offset, std::string_view bytes);
  void WriteWithOldToken(v1::WriteChunkRequest request);

  v1::ChunkAddress AddressOf(const SimulatedLayer& layer, uint32_t index) const;
  // Sets the epoch, and calls the primary or any member.
  Result<RawReply> Ask(v1::Method method, const google::protobuf::MessageLite& request,
                       v1::ChunkAddress& chunk, bool any_member = false, Payload payload = {});

  ChunkWorld& world_;
  Wires& wires_;
  FileTruth& truth_;
  MapKeeper& keeper_;
  const ChunkDamage& damage_;
  Random random_;
  Domain domain_;
  PortPtr port_;
  std::vector<std::unique_ptr<Snapshot>> snapshots_;  // Their numbers begin with 1.
  std::optional<v1::WriteChunkRequest> old_write_;    // Its era has passed.
  std::optional<v1::FoldChunksRequest> old_fold_;
  uint64_t folds_ = 0;
  int fibers_ = 0;
  bool finishing_ = false;
};

}  // namespace cairn::simulation::chunks
