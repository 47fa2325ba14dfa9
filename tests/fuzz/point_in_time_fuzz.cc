// Points in time, as users write them.
#include "common/units.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(point_in_time, std::string_view bytes) {
  constexpr uint64_t kNowMs = 1'800'000'000'000;
  const Result<uint64_t> time = ParsePointInTime(bytes, kNowMs);
  if (const Result<uint32_t> of_day = ParseTimeOfDay(bytes)) {
    CAIRN_CHECK(*of_day < kCalendarDaySeconds && time && *time <= kNowMs);
  }
  // Only a time with a date or a clock time can be in the future.
  if (time && *time > kNowMs) CAIRN_CHECK(bytes.find_first_of("-:") != std::string_view::npos);
}

}  // namespace cairn
