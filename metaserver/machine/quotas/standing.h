// How one quota stands in a view: its limits, its use, and what sessions hold of it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/records.pb.h"
#include "common/status.h"
#include "namespace/quota_id.h"
#include "namespace/rows/read_view.h"

namespace cairn {

inline constexpr uint64_t kNoLimit = UINT64_MAX;
inline constexpr uint64_t kMaxQuotas = 100'000;

struct Standing {
  // Returns what the use may reach now. It is kNoLimit if that part has no limit.
  uint64_t Limit(RoomPart part, const v1::Time& now) const;
  // Returns nullopt unless that part is above its soft limit, and 0 once the grace has passed.
  std::optional<uint64_t> GraceLeftMs(RoomPart part, const v1::Time& now) const;
  // Returns kQuotaExceeded if `more` does not fit beside the use, and kBusy if it fits only without
  // the allowances.
  Status CheckRoom(RoomPart part, uint64_t more, const v1::Time& now) const;
  // Begins or ends the graces as the use says. Returns whether that has changed the record.
  bool UpdateGraces(const v1::Time& now);

  QuotaId id;
  v1::QuotaRecord record;
  Room used;
  Room held;
  uint64_t sessions = 0;      // So many hold something.
  bool is_inherited = false;  // The limits in `record` come from the default quota.
};

// Falls back to the default quota (decision 0063). Returns nullopt if no quota applies.
Result<std::optional<Standing>> LoadStanding(const ReadView& view, QuotaId quota);
// Completes the standing of a record that the caller has.
Result<Standing> StandingOf(const ReadView& view, QuotaId quota, v1::QuotaRecord record);

// Returns the lowest ids from `first` on, including the owners of files that inherit a default.
Result<std::vector<QuotaId>> ListQuotaIds(const ReadView& view, QuotaId first = {},
                                          size_t limit = SIZE_MAX);

struct QuotaAbove {
  QuotaId quota;
  uint32_t levels_up = 0;
};
// Returns the quotas on a directory and above it, the nearest first. One that is gone has none.
Result<std::vector<QuotaAbove>> FindQuotasAbove(const ReadView& view, InodeId directory);
// Returns the inode itself if it is a directory, and otherwise the one in which it counts.
InodeId PlaceOf(const v1::InodeRecord& inode);

// Returns "directory 12", "user 1000" or "group 100".
std::string QuotaName(QuotaId quota);

}  // namespace cairn
