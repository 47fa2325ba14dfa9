// Sizes, as users write them.
#include "common/units.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(size, std::string_view bytes) {
  const Result<uint64_t> size = ParseSize(bytes);
  if (const Result<uint64_t> count = ParseItemCount(bytes); count && size)
    CAIRN_CHECK(*count <= *size);
  if (size) CAIRN_CHECK(ParseSize(std::to_string(*size)) == *size);
}

}  // namespace cairn
