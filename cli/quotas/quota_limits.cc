#include "cli/quotas/quota_limits.h"

#include <string>

#include "absl/strings/ascii.h"
#include "common/ids.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr uint64_t kLargestLimit = uint64_t{1} << 62;

Result<uint64_t> ParseLimit(std::string_view given, bool of_bytes) {
  const std::string text =
      absl::AsciiStrToLower(absl::StripAsciiWhitespace({given.data(), given.size()}));
  if (text == "none") return 0;
  const Result<uint64_t> amount = of_bytes ? ParseSize(text) : ParseItemCount(text);
  const char* examples = of_bytes ? "10G, 10 GiB, 1.5TB or none" : "50000, 50k, 1.5M or none";
  const auto refuse = [&](std::string_view why) {
    return Fail(ErrorCode::kInvalidArgument, "invalid limit '{}': {} (examples: {})",
                Printable(given, 100), why, examples);
  };
  if (!amount) {
    return Fail(ErrorCode::kInvalidArgument, "invalid {} '{}' (examples: {})",
                of_bytes ? "size" : "number of inodes", Printable(given, 100), examples);
  }
  if (*amount > kLargestLimit) return refuse("too large");
  if (*amount == 0) return refuse("must be greater than zero");
  if (of_bytes && *amount < kBlockSize) return refuse("less than one block of 4 KiB");
  return *amount;
}

}  // namespace

Result<uint64_t> ParseByteLimit(std::string_view text) {
  return ParseLimit(text, /*of_bytes=*/true);
}

Result<uint64_t> ParseInodeLimit(std::string_view text) {
  return ParseLimit(text, /*of_bytes=*/false);
}

}  // namespace cairn
