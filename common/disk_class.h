// The kinds of storage that a pool can be restricted to (decision 0070).
#pragma once

#include <string>
#include <string_view>

#include "common/printable.h"
#include "common/status.h"

namespace cairn {

inline constexpr std::string_view kSsdClass = "ssd";
inline constexpr std::string_view kHddClass = "hdd";

constexpr bool IsDiskClass(std::string_view name) {
  return name == kSsdClass || name == kHddClass;
}

// A pool without a class uses all disks.
constexpr bool ClassAdmits(std::string_view of_pool, std::string_view of_disk) {
  return of_pool.empty() || of_pool == of_disk;
}

inline Status CheckDiskClass(const std::string& name) {
  constexpr size_t kMaxShownBytes = 40;
  if (IsDiskClass(name)) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "invalid disk class '{}': use ssd or hdd",
                       Printable(name, kMaxShownBytes));
}

inline Status CheckPoolClass(const std::string& name) {
  return name.empty() ? OkStatus() : CheckDiskClass(name);
}

}  // namespace cairn
