// Shows whether two stored chunks have the same blocks. Equal CRCs do not (rule C15). It is
// Poly1305 under a key that the bytes do not depend on, which is far cheaper than SHA-256.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/status.h"

namespace cairn {

inline constexpr size_t kDigestKeyBytes = 32;

// Thread-compatible.
class ChunkDigest {
 public:
  explicit ChunkDigest(std::string_view key);

  // Takes present blocks, in ascending order.
  void Add(uint32_t first_block, std::span<const std::byte> bytes);
  // kInternal: the key has the wrong size, or OpenSSL has failed.
  Result<std::string> Finish();

 private:
  std::unique_ptr<EVP_MAC_CTX, void (*)(EVP_MAC_CTX*)> context_;
  bool is_sound_ = false;
};

}  // namespace cairn
