// The cases of the damage matrix: one kind of file, one kind of harm, one moment.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/common/file_damage.h"

namespace cairn::crash {

enum class DamagedFile {
  kSealedChunk,
  kUnsealedChunk,  // A clean stop seals it.
  kLog,
  kTable,
  kManifest,
  kCurrent,
  kSyncedMark,
  kAside,
  kWholeIndex,
  kWholeStore,
};

enum class Harm { kContents, kOlderVersion, kIoError };

enum class DamageMoment {
  kWhileRunning,  // The store works on, is stopped cleanly and starts again.
  kAfterCleanStop,
  kAfterKill,
  kAfterPowerCut,
  kAfterIdlePowerCut,  // Nothing was written for some seconds before it.
};

struct DamageCase {
  uint64_t seed = 1;  // of the work
  bool fault_records = true;
  DamagedFile file = DamagedFile::kLog;
  Harm harm = Harm::kContents;
  FileDamage contents = FileDamage::kMissing;  // for Harm::kContents
  DamageMoment moment = DamageMoment::kAfterCleanStop;
};

// The whole matrix for one seed.
std::vector<DamageCase> DamageCasesOf(uint64_t seed);
std::string_view NameOf(DamagedFile file);
std::string Describe(const DamageCase& damage);

// What a store by itself may be unable to notice.
enum class BlindSpot {
  kNone,
  kLastSync,     // It may lose what only its last sync has promised.
  kLastSeconds,  // It may lose what was written after its synced mark last reached the disk.
  kAnyTime,      // It may go back to any earlier state.
};
BlindSpot BlindSpotOf(const DamageCase& damage);

}  // namespace cairn::crash
