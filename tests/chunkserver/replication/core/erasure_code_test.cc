#include "chunkserver/replication/core/erasure_code.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <bit>

#include "common/crc32c.h"
#include "common/hash.h"

namespace cairn {
namespace {

using CodedParts = std::vector<std::vector<std::byte>>;

// Computes the parts whose bits are set in `lost` from the others.
void ComputeLost(CodeGeometry geometry, uint32_t lost, CodedParts& parts) {
  std::vector<ErasureCode::Source> sources;
  std::vector<ErasureCode::Target> targets;
  for (uint32_t part = 0; part < geometry.parts(); ++part) {
    if ((lost >> part & 1) == 0) {
      sources.push_back({part, parts[part]});
    } else {
      std::ranges::fill(parts[part], std::byte{0});
      targets.push_back({part, parts[part]});
    }
  }
  ErasureCode(geometry).Compute(sources, targets);
}

CodedParts EncodePattern(CodeGeometry geometry, size_t size_bytes) {
  CodedParts parts(geometry.parts(), std::vector<std::byte>(size_bytes));
  for (uint32_t part = 0; part < geometry.data_parts; ++part) {
    for (size_t i = 0; i < size_bytes; ++i) {
      parts[part][i] = static_cast<std::byte>(MixBits((part * size_bytes) + i));
    }
  }
  ComputeLost(geometry, UINT32_MAX << geometry.data_parts, parts);
  return parts;
}

// The figures come from a separate implementation of the format, and must never change.
TEST(ErasureCodeTest, RuleE5TheParityOfFourPlusTwoIsFixed) {
  const CodedParts parts = EncodePattern({4, 2}, kBlockSize);
  const auto head = [&](uint32_t part) {
    std::vector<int> bytes;
    for (const std::byte byte : std::span(parts[part]).first(6))
      bytes.push_back(std::to_integer<int>(byte));
    return bytes;
  };
  EXPECT_THAT(head(4), testing::ElementsAre(157, 253, 107, 204, 80, 53));
  EXPECT_THAT(head(5), testing::ElementsAre(238, 73, 76, 143, 113, 53));
  EXPECT_EQ(Crc32c(parts[4]), 0x62f95a09u);
  EXPECT_EQ(Crc32c(parts[5]), 0x1b2c84ecu);
}

TEST(ErasureCodeTest, AnyPartsUpToTheNumberOfParityPartsMayBeLost) {
  for (const CodeGeometry code :
       {CodeGeometry{2, 1}, {2, 4}, {3, 2}, {4, 2}, {6, 2}, {8, 3}, {12, 4}}) {
    const CodedParts whole = EncodePattern(code, 100);
    for (uint32_t lost = 0; lost < 1U << code.parts(); ++lost) {
      if (static_cast<uint32_t>(std::popcount(lost)) != code.parity_parts) continue;
      CodedParts parts = whole;
      ComputeLost(code, lost, parts);
      ASSERT_TRUE(parts == whole) << code.data_parts << "+" << code.parity_parts << ": " << lost;
    }
  }
}

}  // namespace
}  // namespace cairn
