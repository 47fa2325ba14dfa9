// One case of the damage matrix: what goes wrong on the disk of one member of three, and when.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulation/random.h"

namespace cairn::simulation::chunks {

enum class DamageKind : uint8_t {
  kOlderIndex,      // The index is an earlier prefix of itself, and the data files stay.
  kOlderDisk,       // Index and data files are an earlier image.
  kOlderFullDisk,   // The same, and for a while the disk has no room for what it lacks.
  kFirstBitFlips,   // The kinds from here on damage the data file of one chunk.
  kMiddleBitFlips,  // The bits are in the first, a middle and the last block that is present.
  kLastBitFlips,
  kZeros,
  kCutShort,
  kMissing,
  kOlderFile,
  kReadError,
};

enum class DamageMoment : uint8_t {
  kRunning,  // The other members serve. An index or an image needs a restart of this one.
  kCleanStop,
  kKill,  // All processes end, and their page caches stay.
  kPowerCut,
};

struct DamageCase {
  DamageKind kind = DamageKind::kOlderIndex;
  bool sealed = false;  // the chunk whose file is damaged
  int member = 0;       // 0 has the lowest id, and is the source after a power cut
  DamageMoment moment = DamageMoment::kRunning;
  bool power_cut_again = false;  // while the group recovers

  // The disk shows other valid blocks than its index describes. Only a changed CRC reveals that.
  bool needs_new_crcs() const {
    return kind == DamageKind::kOlderIndex ||
           (kind >= DamageKind::kZeros && kind <= DamageKind::kOlderFile);
  }
  bool is_of_one_file() const { return kind >= DamageKind::kFirstBitFlips; }
};

std::vector<DamageCase> AllDamageCases();
DamageCase DrawDamageCase(Random& random);
std::string ToString(const DamageCase& damage);

}  // namespace cairn::simulation::chunks
