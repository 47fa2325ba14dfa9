// Runs one case of the damage matrix: work, the damage, a start, and a look at every block.
#pragma once

#include <string_view>

#include "common/status.h"
#include "tests/crash/damage_case.h"

namespace cairn::crash {

// The gravest thing that happened, in rising order.
enum class DamageOutcome {
  kUnharmed,       // All that was promised is served.
  kDamagedBlocks,  // Some blocks give kCorruption.
  kSuspectBlocks,  // Synced blocks give kCorruption, and could be adopted (a known gap).
  kEarlierState,   // Chunks have earlier versions with the bytes of those, in a blind spot.
  kReported,       // `damaged` was called, and the store opened with a prefix.
  kDiskFailed,
  kRefused,  // The store does not open.
};
std::string_view NameOf(DamageOutcome outcome);

// An error is a broken promise.
Result<DamageOutcome> RunDamageCase(const DamageCase& damage);

}  // namespace cairn::crash
