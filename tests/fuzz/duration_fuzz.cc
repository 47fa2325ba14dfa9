// Durations, as users write them.
#include "common/units.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(duration, std::string_view bytes) {
  const auto time = ParseDuration(bytes, BareNumber::kSeconds);
  const auto precise = ParseMilliseconds(bytes, BareNumber::kSeconds);
  if (!time) return;
  CAIRN_CHECK(!precise || *precise == *time);
  CAIRN_CHECK(ParseDuration(DurationInWords(static_cast<uint64_t>(time->count()))) == *time);
}

}  // namespace cairn
