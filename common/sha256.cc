#include "common/sha256.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>

#include "common/status.h"

namespace cairn {

std::string Sha256(std::span<const std::byte> data) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  CAIRN_CHECK(EVP_Digest(data.data(), data.size(), hash.data(), nullptr, EVP_sha256(), nullptr) ==
              1);
  return {hash.begin(), hash.end()};
}

}  // namespace cairn
