// Makes data whose CRC32C does not depend on its contents (rule C15).
#pragma once

#include <cstring>
#include <span>
#include <string>

#include "common/crc32c.h"
#include "common/ids.h"

namespace cairn {

enum class CrcPattern : uint8_t {
  kOrdinary,
  kSelfChecksummed,  // The data ends with its own CRC32C, as ext4's metadata does.
  kCrcOfZeros,
};

// Replaces the last four bytes. Data that consists of such parts has a constant CRC too.
inline void ApplyCrcPattern(CrcPattern pattern, std::span<std::byte> bytes) {
  if (pattern == CrcPattern::kOrdinary) return;
  const auto body = bytes.first(bytes.size() - sizeof(uint32_t));
  const uint32_t crc = pattern == CrcPattern::kCrcOfZeros
                           ? ~Crc32c(body.data(), body.size(), UINT32_MAX)
                           : Crc32c(body);
  std::memcpy(bytes.last(sizeof crc).data(), &crc, sizeof crc);
}

inline std::string EqualCrcBlock(char letter, CrcPattern pattern = CrcPattern::kSelfChecksummed) {
  std::string block(kBlockSize, letter);
  ApplyCrcPattern(pattern, std::as_writable_bytes(std::span(block)));
  return block;
}

}  // namespace cairn
