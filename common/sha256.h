// SHA-256, for deciding whether data is equal. A CRC only detects accidental damage (rule C15).
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace cairn {

// Returns the 32 bytes of the hash.
std::string Sha256(std::span<const std::byte> data);
inline std::string Sha256(std::string_view data) {
  return Sha256(std::as_bytes(std::span(data)));
}

}  // namespace cairn
