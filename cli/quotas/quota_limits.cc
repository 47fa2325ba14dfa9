#include "cli/quotas/quota_limits.h"

#include <optional>
#include <string>

#include "absl/numeric/int128.h"
#include "absl/strings/ascii.h"
#include "common/ids.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr std::string_view kUnitLetters = "kmgtpe";
constexpr uint64_t kLargestLimit = uint64_t{1} << 62;
constexpr size_t kMostLimitDigits = 19;

// Returns what one of the unit is, or 0 if there is no such unit.
uint64_t FactorOf(std::string_view unit, bool of_bytes) {
  if (unit.empty() || (of_bytes && unit == "b")) return 1;
  const size_t power = kUnitLetters.find(unit.front());
  const std::string_view rest = unit.substr(1);
  const bool is_known = rest.empty() || (of_bytes && (rest == "b" || rest == "ib" || rest == "i"));
  if (power == std::string_view::npos || !is_known) return 0;
  const uint64_t base = of_bytes && rest != "b" ? 1024 : 1000;
  uint64_t factor = base;
  for (size_t i = 0; i < power; ++i) factor *= base;
  return factor;
}

std::optional<absl::uint128> ReadAmount(std::string_view text, bool of_bytes) {
  absl::uint128 number = 0;
  uint64_t divisor = 1;
  size_t digits = 0;
  bool is_fraction = false;
  for (; !text.empty(); text.remove_prefix(1)) {
    if (text.front() == '.' && !is_fraction) {
      is_fraction = true;
      continue;
    }
    if (!absl::ascii_isdigit(static_cast<unsigned char>(text.front()))) break;
    if (++digits > kMostLimitDigits) return std::nullopt;
    number = number * 10 + static_cast<uint64_t>(text.front() - '0');
    if (is_fraction) divisor *= 10;
  }
  const absl::string_view unit = absl::StripAsciiWhitespace({text.data(), text.size()});
  const uint64_t factor = FactorOf({unit.data(), unit.size()}, of_bytes);
  // "10.000" is ten thousand in some countries.
  if (digits == 0 || factor == 0 || (is_fraction && factor == 1)) return std::nullopt;
  return number * factor / divisor;
}

Result<uint64_t> ParseLimit(std::string_view given, bool of_bytes) {
  const std::string text =
      absl::AsciiStrToLower(absl::StripAsciiWhitespace({given.data(), given.size()}));
  if (text == "none") return 0;
  const std::optional<absl::uint128> amount = ReadAmount(text, of_bytes);
  const char* examples = of_bytes ? "10G, 10 GiB, 1.5TB or none" : "50000, 50k, 1.5M or none";
  const auto refuse = [&](std::string_view why) {
    return Fail(ErrorCode::kInvalidArgument, "'{}' is {}: write {}", Printable(given, 100), why,
                examples);
  };
  if (!amount) return refuse(of_bytes ? "no size" : "no number of inodes");
  if (*amount > kLargestLimit) return refuse("too large");
  if (*amount == 0) return refuse("no limit that could be met");
  if (of_bytes && *amount < kBlockSize) return refuse("less than one block of 4 KiB");
  return static_cast<uint64_t>(*amount);
}

}  // namespace

Result<uint64_t> ParseByteLimit(std::string_view text) {
  return ParseLimit(text, /*of_bytes=*/true);
}

Result<uint64_t> ParseInodeLimit(std::string_view text) {
  return ParseLimit(text, /*of_bytes=*/false);
}

}  // namespace cairn
