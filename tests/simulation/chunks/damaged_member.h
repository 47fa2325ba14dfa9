// Plays the damage case of a run on one member, and is the operator who replaces a disk that fails
// because of it. No server is told of the damage.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/chunks/chunk_damage.h"
#include "tests/simulation/chunks/chunk_rules.h"

namespace cairn::simulation::chunks {

// Confined to the run. REQUIRES: the plan has a damage case.
class DamagedMember {
 public:
  DamagedMember(ChunkWorld& world, FileTruth& truth, MapKeeper& keeper,
                ChunkRules::Machines& machines, ChunkRules& rules, ChunkDamage& damage);

  // At some time before the end of the plan, images of all disks are taken.
  void Start();
  // Every group has three sound, active copies, so that the damage is the only fault.
  bool IsClusterSound() const;
  // The damage comes within the next seconds. REQUIRES: IsClusterSound().
  void Strike();
  // False if the run had nothing that the case could damage.
  bool has_struck() const { return has_struck_; }
  // Every block of every member matches its CRC.
  bool AreAllBlocksGood() const;

 private:
  struct Image {
    DiskImage disk;
    std::map<ChunkId, ChunkVersion> versions;
  };

  void TakeImages();
  void ChooseVictim();
  bool ImageHasDiscardedWrite() const;
  std::optional<ChunkBlocks> ChooseChunk();
  void Stop();
  void DamageWhenStopped();
  void Damage();
  void DamageFile();
  void StartSoon(ChunkMachine& machine);
  void CutAllPower();
  void ReplaceIfFailed();

  ChunkWorld& world_;
  FileTruth& truth_;
  MapKeeper& keeper_;
  ChunkRules::Machines& machines_;
  ChunkRules& rules_;
  ChunkDamage& damage_;
  const DamageCase case_;
  Random random_;
  std::map<std::string, Image> images_;  // by disk
  ChunkMachine* victim_ = nullptr;
  const Image* image_ = nullptr;  // of the victim's disk
  std::optional<ChunkBlocks> chunk_;
  bool has_struck_ = false;
};

}  // namespace cairn::simulation::chunks
