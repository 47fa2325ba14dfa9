#include "chunkserver/replication/core/chunk_digest.h"

#include <openssl/evp.h>

#include <array>

#include "common/ids.h"

namespace cairn {
namespace {

constexpr size_t kPolyBlockBytes = 16;

EVP_MAC_CTX* NewPolyContext() {
  static EVP_MAC* const algorithm = EVP_MAC_fetch(nullptr, "POLY1305", nullptr);
  return algorithm == nullptr ? nullptr : EVP_MAC_CTX_new(algorithm);
}

}  // namespace

ChunkDigest::ChunkDigest(std::string_view key) : context_(NewPolyContext(), EVP_MAC_CTX_free) {
  is_sound_ = context_ != nullptr && key.size() == kDigestKeyBytes &&
              EVP_MAC_init(context_.get(), reinterpret_cast<const unsigned char*>(key.data()),
                           key.size(), nullptr) == 1;
}

void ChunkDigest::Add(uint32_t first_block, std::span<const std::byte> bytes) {
  for (uint32_t block = first_block; is_sound_ && !bytes.empty(); ++block) {
    std::array<unsigned char, kPolyBlockBytes> number{};
    for (size_t i = 0; i < sizeof(block); ++i)
      number[i] = static_cast<unsigned char>(block >> 8 * i);
    is_sound_ = EVP_MAC_update(context_.get(), number.data(), number.size()) == 1 &&
                EVP_MAC_update(context_.get(), reinterpret_cast<const unsigned char*>(bytes.data()),
                               kBlockSize) == 1;
    bytes = bytes.subspan(kBlockSize);
  }
}

Result<std::string> ChunkDigest::Finish() {
  std::array<unsigned char, kPolyBlockBytes> digest{};
  size_t length = 0;
  if (!is_sound_ || EVP_MAC_final(context_.get(), digest.data(), &length, digest.size()) != 1) {
    return Fail(ErrorCode::kInternal, "cannot compute the digest of a chunk");
  }
  return std::string(digest.begin(), digest.end());
}

}  // namespace cairn
