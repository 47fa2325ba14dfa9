#include "common/units.h"

#include <algorithm>
#include <ctime>
#include <optional>

#include "absl/strings/ascii.h"
#include "common/printable.h"

namespace cairn {
namespace {

using WideCount = __uint128_t;
constexpr std::string_view kUnitSpaces = " \t\n\v\f\r";
constexpr std::string_view kUnitDigits = "0123456789";
constexpr std::string_view kDurationExamples = "90s, 15min, 2w";

auto InvalidQuantity(std::string_view kind, std::string_view text, std::string_view examples) {
  return Fail(ErrorCode::kInvalidArgument, "invalid {} '{}' (examples: {})", kind,
              Printable(text, 60), examples);
}

// Removes and returns the longest prefix that consists of these characters.
std::string_view TakeAnyOf(std::string_view& text, std::string_view characters) {
  const std::string_view taken = text.substr(0, text.find_first_not_of(characters));
  text.remove_prefix(taken.size());
  return taken;
}

std::string_view WithoutOuterSpaces(std::string_view text) {
  TakeAnyOf(text, kUnitSpaces);
  return text.substr(0, text.find_last_not_of(kUnitSpaces) + 1);
}

// Both numbers fit 64 bits, so a product with a unit cannot overflow.
struct DecimalNumber {
  WideCount digits = 0;
  WideCount divisor = 1;
  bool has_point = false;
};

std::optional<DecimalNumber> TakeDecimal(std::string_view& text) {
  const std::string_view taken = TakeAnyOf(text, ".0123456789");
  if (taken.empty() || taken == "." || std::ranges::count(taken, '.') > 1) return std::nullopt;
  DecimalNumber number;
  for (const char digit : taken) {
    if (digit == '.') {
      number.has_point = true;
      continue;
    }
    number.digits = number.digits * 10 + static_cast<unsigned>(digit - '0');
    if (number.has_point) number.divisor *= 10;
    if (std::max(number.digits, number.divisor) > UINT64_MAX) return std::nullopt;
  }
  return number;
}

// Returns the value of a lowercase unit or of an exponent such as "e12", or 0 if it is neither.
uint64_t SuffixFactor(std::string_view suffix, bool of_bytes) {
  if (suffix.empty() || (of_bytes && suffix == "b")) return 1;
  std::string_view rest = suffix.substr(1);
  uint64_t base = of_bytes && rest != "b" ? 1024 : 1000;
  size_t power = std::string_view("kmgtpe").find(suffix.front());
  if (power == std::string_view::npos) return 0;
  if (rest.empty() || (of_bytes && (rest == "b" || rest == "i" || rest == "ib"))) {
    ++power;
  } else {
    if (rest.starts_with('+')) rest.remove_prefix(1);
    const std::optional<DecimalNumber> exponent = TakeDecimal(rest);
    if (suffix.front() != 'e' || !rest.empty()) return 0;
    if (!exponent || exponent->has_point || exponent->digits > 18) return 0;
    base = 10;
    power = static_cast<size_t>(exponent->digits);
  }
  uint64_t factor = 1;
  for (; power > 0; --power) factor *= base;
  return factor;
}

std::optional<uint64_t> ReadScaledNumber(std::string_view text, bool of_bytes) {
  TakeAnyOf(text, kUnitSpaces);
  const std::optional<DecimalNumber> number = TakeDecimal(text);
  const uint64_t factor =
      SuffixFactor(absl::AsciiStrToLower(std::string(WithoutOuterSpaces(text))), of_bytes);
  // "10.000" is ten thousand in some countries.
  if (!number || factor == 0 || (number->has_point && factor == 1)) return std::nullopt;
  const WideCount value = number->digits * factor / number->divisor;
  if (value > INT64_MAX) return std::nullopt;
  return static_cast<uint64_t>(value);
}

// Returns the milliseconds of "1d 12h". Each unit must be smaller than the previous one.
std::optional<WideCount> SumDurationTerms(std::string_view text) {
  WideCount total = 0;
  uint64_t previous = UINT64_MAX;
  do {
    const std::optional<DecimalNumber> number = TakeDecimal(text);
    TakeAnyOf(text, kUnitSpaces);
    const std::string_view word = TakeAnyOf(text, "abcdefghijklmnopqrstuvwxyz");
    TakeAnyOf(text, kUnitSpaces);
    const TimeUnit* unit = FindTimeUnit(word);
    if (!number || (unit == nullptr && word != "ms")) return std::nullopt;
    // The "m" in "1y6m" is probably meant as months.
    if (word == "m" && previous == kCalendarYearSeconds * 1000) return std::nullopt;
    const uint64_t factor = unit == nullptr ? 1 : unit->seconds * 1000;
    if (factor >= previous || number->digits * factor % number->divisor != 0) return std::nullopt;
    total += number->digits * factor / number->divisor;
    previous = factor;
  } while (!text.empty());
  return total;
}

// Matches ":00" to ":59".
bool IsClockField(std::string_view text) {
  return text.size() == 3 && text >= ":00" && text <= ":59" && text[2] >= '0' && text[2] <= '9';
}

std::optional<WideCount> ReadDurationMs(std::string_view text, BareNumber bare) {
  text = WithoutOuterSpaces(text);
  if (const TimeUnit* unit = FindTimeUnit(text); unit != nullptr && text != unit->symbol) {
    return WideCount{unit->seconds} * 1000;
  }
  std::string_view rest = text;
  const std::string_view first = TakeAnyOf(rest, kUnitDigits);
  if (rest.empty() && bare == BareNumber::kSeconds)
    return SumDurationTerms(fmt::format("{}s", first));
  if (IsClockField(rest.substr(0, 3)) && IsClockField(rest.substr(3))) {
    return SumDurationTerms(fmt::format("{}h{}m{}s", first, rest.substr(1, 2), rest.substr(4)));
  }
  return SumDurationTerms(text);
}

bool MatchesTimeFormat(std::string_view text, const std::string& format, std::tm& parts) {
  const std::string terminated(text);
  return ::strptime(terminated.c_str(), format.c_str(), &parts) == terminated.c_str() + text.size();
}

std::optional<std::time_t> ReadCalendarTime(std::string_view text, std::time_t now) {
  std::tm midnight{};
  ::localtime_r(&now, &midnight);
  midnight.tm_hour = midnight.tm_min = midnight.tm_sec = 0;
  midnight.tm_isdst = -1;
  for (const std::string day : {"%Y-%m-%d", "%Y-%m-%dT", "today", "yesterday", ""}) {
    for (const std::string time : {" %H:%M:%S", " %H:%M", "", " %H:%M:%S %z", " %H:%M %z"}) {
      std::tm parts = midnight;
      if (text.empty() || !MatchesTimeFormat(text, day + time, parts)) continue;
      if (time.ends_with('z')) {
        if (!day.starts_with('%')) return std::nullopt;
        const std::time_t offset = parts.tm_gmtoff;
        return ::timegm(&parts) - offset;
      }
      std::tm today = parts;
      if (day == "yesterday" || (day.empty() && std::mktime(&today) > now)) --parts.tm_mday;
      return std::mktime(&parts);
    }
  }
  return std::nullopt;
}

}  // namespace

Result<uint64_t> ParseSize(std::string_view text) {
  if (const auto bytes = ReadScaledNumber(text, /*of_bytes=*/true)) return *bytes;
  return InvalidQuantity("size", text, "512K, 50MiB, 1.5TB");
}

Result<uint64_t> ParseItemCount(std::string_view text) {
  if (const auto count = ReadScaledNumber(text, /*of_bytes=*/false)) return *count;
  return InvalidQuantity("number", text, "50000, 50k, 1.5M");
}

const TimeUnit* FindTimeUnit(std::string_view word) {
  word = WithoutOuterSpaces(word);
  const std::string_view singular = word.substr(0, word.size() - (word.ends_with('s') ? 1 : 0));
  for (const TimeUnit& unit : kTimeUnits) {
    if (word == unit.symbol || singular == unit.noun || singular == unit.alias) return &unit;
  }
  return nullptr;
}

Result<std::chrono::seconds> ParseDuration(std::string_view text, BareNumber bare) {
  const std::optional<WideCount> ms = ReadDurationMs(text, bare);
  if (!ms || *ms / 1000 > INT64_MAX) return InvalidQuantity("duration", text, kDurationExamples);
  if (*ms % 1000 != 0) return InvalidQuantity("duration", text, "1s, 90s; whole seconds only");
  return std::chrono::seconds(static_cast<int64_t>(*ms / 1000));
}

Result<std::chrono::milliseconds> ParseMilliseconds(std::string_view text, BareNumber bare) {
  constexpr uint64_t kLongestMs = kCalendarYearSeconds * 200 * 1000;
  const std::optional<WideCount> ms = ReadDurationMs(text, bare);
  if (!ms || *ms > kLongestMs) return InvalidQuantity("duration", text, kDurationExamples);
  return std::chrono::milliseconds(static_cast<int64_t>(*ms));
}

std::string FormatBytes(uint64_t bytes) {
  constexpr const char* kUnits[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  if (bytes < 1024) return fmt::format("{} B", bytes);
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  while (value >= 1024 && unit + 1 < std::size(kUnits)) {
    value /= 1024;
    ++unit;
  }
  return fmt::format("{:.1f} {}", value, kUnits[unit]);
}

std::string DurationInWords(uint64_t seconds) {
  std::string text;
  for (const TimeUnit& unit : kTimeUnits) {
    const uint64_t count = seconds / unit.seconds;
    if (count == 0 || unit.seconds > kCalendarDaySeconds) continue;
    text += fmt::format(" {} {}{}", count, unit.noun, count == 1 ? "" : "s");
    seconds %= unit.seconds;
  }
  return text.empty() ? "0 seconds" : text.substr(1);
}

Result<uint64_t> ParsePointInTime(std::string_view text, uint64_t now_ms) {
  std::string_view rest = WithoutOuterSpaces(text);
  if (rest == "now") return now_ms;
  if (const auto time = ReadCalendarTime(rest, static_cast<std::time_t>(now_ms / 1000))) {
    return static_cast<uint64_t>(std::max<std::time_t>(*time, 0)) * 1000;
  }
  if (rest.ends_with(" ago")) rest.remove_suffix(4);
  if (const std::optional<WideCount> ago = SumDurationTerms(rest)) {
    return now_ms - static_cast<uint64_t>(std::min<WideCount>(now_ms, *ago));
  }
  return InvalidQuantity("time", text, "2h, 23:00, yesterday, 2026-12-30T23:00:00Z");
}

Result<uint32_t> ParseTimeOfDay(std::string_view text) {
  std::tm parts{};
  if (MatchesTimeFormat(text, "%H:%M", parts) || MatchesTimeFormat(text, "%H:%M:00", parts)) {
    return static_cast<uint32_t>((parts.tm_hour * 60 + parts.tm_min) * 60);
  }
  return InvalidQuantity("time of day", text, "02:00, 23:30");
}

}  // namespace cairn
