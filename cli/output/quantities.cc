#include "cli/output/quantities.h"

#include <fmt/format.h>

#include <ctime>

namespace cairn {

std::string LocalTime(int64_t seconds) {
  const std::time_t time = seconds;
  std::tm parts{};
  ::localtime_r(&time, &parts);
  char text[32];
  const size_t size = std::strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &parts);
  return std::string(text, size);
}

std::string TimeLeft(uint64_t seconds) {
  const auto about = [seconds](uint64_t unit, const char* name) {
    return fmt::format("about {} {}", (seconds + unit - 1) / unit, name);
  };
  if (seconds == 0) return "time left unknown";
  if (seconds <= 90) return about(1, "s");
  if (seconds <= 90 * 60) return about(60, "min");
  if (seconds <= 48 * 3600) return about(3600, "h");
  return about(86400, "d");
}

}  // namespace cairn
