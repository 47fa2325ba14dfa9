#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <cstdlib>

namespace cairn {

// Returns CAIRN_SEED, or 1 without it, and prints it.
inline uint32_t TestSeed() {
  const char* given = std::getenv("CAIRN_SEED");
  const auto seed = static_cast<uint32_t>(given != nullptr ? std::strtoul(given, nullptr, 10) : 1);
  fmt::print("CAIRN_SEED={}\n", seed);
  return seed;
}

}  // namespace cairn
