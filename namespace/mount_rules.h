// A mount with a delegation answers changes that the leader must then accept, so it has to know
// every rule by which the leader could refuse one. A session states how many of them its mount
// knows, and gets no delegation under a later one (decision 0044).
#pragma once

#include <cstdint>

namespace cairn {

// Releases 0.1 and 0.2 state nothing.
inline constexpr uint32_t kBasicRules = 0;
// The mount queues changes only for the callers that its session speaks for.
inline constexpr uint32_t kConfinementRules = 1;
// The mount spends an allowance before it accepts what counts for a quota.
inline constexpr uint32_t kQuotaRules = 2;

inline constexpr uint32_t kKnownRules = kQuotaRules;

// A crashed mount lists at most so many in CloseSessionRequest.intact_files, and in lost_files.
inline constexpr uint32_t kMaxCrashFiles = 16384;
// A renewal lists at most so many in RenewSessionRequest.writable_files.
inline constexpr uint32_t kMaxWritableFiles = 256;

}  // namespace cairn
