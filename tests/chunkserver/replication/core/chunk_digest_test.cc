#include "chunkserver/replication/core/chunk_digest.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/common/equal_crcs.h"
#include "tests/common/require.h"

namespace cairn {
namespace {

std::string DigestOfRuns(const std::map<uint32_t, std::string>& runs, char key = 'k') {
  ChunkDigest digest(std::string(kDigestKeyBytes, key));
  for (const auto& [first, bytes] : runs) digest.Add(first, std::as_bytes(std::span(bytes)));
  return ValueOf(digest.Finish());
}

TEST(ChunkDigestTest, DependsOnTheBytesTheirPlacesAndTheKeyButNotOnTheRuns) {
  const std::string a = EqualCrcBlock('a');
  const std::string b = EqualCrcBlock('b');
  const std::string digest = DigestOfRuns({{3, a + b}});
  EXPECT_EQ(DigestOfRuns({{3, a}, {4, b}}), digest);
  EXPECT_NE(DigestOfRuns({{3, b + a}}), digest);
  EXPECT_NE(DigestOfRuns({{3, a}, {260, b}}), digest);
  EXPECT_NE(DigestOfRuns({{3, a + b}}, 'l'), digest);
  EXPECT_NE(DigestOfRuns({{0, std::string(kBlockSize, '\0')}}), DigestOfRuns({}));
}

TEST(ChunkDigestTest, RefusesAKeyOfAnotherSize) {
  EXPECT_EQ(ErrorOf(ChunkDigest("short").Finish()).code(), ErrorCode::kInternal);
}

}  // namespace
}  // namespace cairn
