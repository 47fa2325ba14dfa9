// Writes chunks and remembers every state that each was in, so that whatever a damaged store shows
// can be found in the past, or be known for wrong.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "tests/crash/damage_machine.h"

namespace cairn::crash {

// Confined to one thread.
class DamageWorkload {
 public:
  static constexpr uint32_t kChunks = 8;
  // Only Write and Sync touch these two, so that a case knows whether they are sealed.
  static constexpr uint32_t kColdChunk = 0;
  static constexpr uint32_t kHotChunk = 1;

  // For each chunk the number of one of its states.
  using Moment = std::vector<size_t>;
  // One chunk as a store shows it.
  struct Sight {
    size_t state = 0;
    bool has_damaged_block = false;
    bool has_synced_suspect = false;  // A block is suspect that no unsynced write has touched.
  };

  DamageWorkload(DamageMachine& machine, uint64_t seed) : machine_(machine), random_(seed) {}

  static ChunkId IdOf(uint32_t chunk) { return {InodeId(50 + chunk), 0}; }

  // These return the store's errors.
  Status Write(uint32_t chunk);
  Status Sync(uint32_t chunk);
  Status SyncAll();
  Status SetOneAside();
  // Random writes, syncs and removals.
  Status Work(int steps);

  Moment Now() const;
  const Moment& synced() const { return synced_; }
  const Moment& synced_before_last_sync() const { return synced_before_; }

  // Reads every block. kInternal: the store shows what the chunk never was. Other errors are the
  // store's.
  Result<Sight> Look(uint32_t chunk);

 private:
  static constexpr uint32_t kBlocks = 8;
  struct State {
    uint64_t version = 0;  // 0: the chunk is absent
    std::map<uint32_t, std::shared_ptr<const std::string>> blocks;
  };

  Status LookAtBlock(uint32_t chunk, uint32_t block, bool is_suspect, Sight& sight);
  bool ChangedSinceSync(uint32_t chunk, uint32_t block) const;

  DamageMachine& machine_;
  std::mt19937_64 random_;
  uint64_t last_version_ = 0;
  std::vector<std::vector<State>> states_{kChunks, std::vector<State>(1)};
  Moment synced_ = Moment(kChunks, 0);
  Moment synced_before_ = synced_;
};

}  // namespace cairn::crash
