// The schedule of snapshots as people write and read it. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cairn/v1/snapshot_records.pb.h"
#include "common/status.h"

namespace cairn {

// "24h,7d,4w" keeps the newest snapshot of each of the last 24 hours, 7 days and 4 weeks. The units
// are s, m, h, d, w, mo and y, or words. It sets only `keep`. kInvalidArgument shows an example.
Result<v1::SnapshotSchedule> ParseRetention(std::string_view text);
std::string RetentionText(const v1::SnapshotSchedule& schedule);

// "15m", "2w" or "daily", in seconds. It is never 0.
Result<uint64_t> ParseSnapshotInterval(std::string_view text);
std::string SnapshotIntervalText(uint64_t seconds);

// "02:00".
std::string TimeOfDayText(uint32_t seconds);

// Returns two lines that spell the rule out.
std::string ScheduleInWords(const v1::SnapshotSchedule& schedule);
// Returns whether it has minutes where they make no sense.
bool MayMeanMonths(const v1::SnapshotSchedule& schedule);
bool KeepsAtLeast(const v1::SnapshotSchedule& schedule, const v1::SnapshotSchedule& other);

}  // namespace cairn
