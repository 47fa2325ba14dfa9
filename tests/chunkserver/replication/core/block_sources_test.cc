#include "chunkserver/replication/core/block_sources.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"
#include "tests/common/equal_crcs.h"

namespace cairn::rows {
namespace {

bool MendsDamage(const std::string& letters, ServerId server, const ChunkBlocks& theirs) {
  return MayReplaceDamaged(Row(1, letters), Blocks("a", 5, 2), 0, {server, Listed(theirs)});
}

bool HealsSuspect(const std::string& letters, const ChunkBlocks& theirs) {
  return MayReplaceSuspect(Row(1, letters), Blocks("a", 5, 2), 0, {kSecond, Listed(theirs)});
}

TEST(BlockSourcesTest, RuleC15TheSameCrcSufficesOnlyIfNoWriteWasMissed) {
  EXPECT_FALSE(MendsDamage("as", kSecond, Blocks("a", 1, 1)));
  EXPECT_FALSE(HealsSuspect("as", Blocks("a", 1, 1)));
  ChunkBlocks old = Blocks("a", 5, 2);
  EXPECT_TRUE(MendsDamage("as", kSecond, old));
  EXPECT_TRUE(HealsSuspect("as", old));
  old.suspect[0] = true;
  EXPECT_FALSE(MendsDamage("as", kSecond, old));
  EXPECT_FALSE(HealsSuspect("as", old));
  EXPECT_FALSE(MendsDamage("aa", kSecond, Blocks("", 5, 2)));
}

TEST(BlockSourcesTest, RuleC12OtherBytesMendDamageOnlyFromThePrimaryOrTheSameVersion) {
  EXPECT_TRUE(MendsDamage("saa", kSecond, Blocks("b", 6, 2)));
  EXPECT_FALSE(MendsDamage("saa", kThird, Blocks("b", 6, 2)));
  EXPECT_TRUE(MendsDamage("saa", kThird, Blocks("b", 5, 2)));
  EXPECT_FALSE(MendsDamage("saa", kThird, Blocks("b", 5, 1)));
  EXPECT_FALSE(MendsDamage("sas", kThird, Blocks("b", 5, 2)));
}

TEST(BlockSourcesTest, OtherBytesHealASuspectBlockOnlyFromAnActiveMemberThatIsNotBehind) {
  EXPECT_TRUE(HealsSuspect("aa", Blocks("b", 6, 2)));
  EXPECT_FALSE(HealsSuspect("as", Blocks("b", 6, 2)));
  EXPECT_FALSE(HealsSuspect("aa", Blocks("b", 4, 2)));
  EXPECT_FALSE(HealsSuspect("aa", Blocks("b", 6, 1)));
}

TEST(BlockSourcesTest, RuleC15AnOlderCopyIsComparedWithTheDamagedBytes) {
  const auto compare = [](const std::string& candidate, const std::string& remains) {
    return CompareWithRemains(std::as_bytes(std::span(candidate)),
                              std::as_bytes(std::span(remains)));
  };
  const std::string plain(kBlockSize, 'a');
  const std::string wiped(kBlockSize, '\0');
  const std::string flipped = EqualCrcBlock('a').replace(100, 1, "b");
  EXPECT_EQ(compare(EqualCrcBlock('a'), flipped), Resemblance::kSame);
  EXPECT_EQ(compare(plain, wiped), Resemblance::kUnknown);
  EXPECT_EQ(compare(plain, flipped), Resemblance::kSuspicious);
  EXPECT_EQ(compare(EqualCrcBlock('a'), wiped), Resemblance::kSuspicious);
  EXPECT_EQ(compare(wiped, EqualCrcBlock('a', CrcPattern::kCrcOfZeros)), Resemblance::kSuspicious);
  std::string one_sector = std::string(wiped).replace(0, 512, 512, 'a');
  ApplyCrcPattern(CrcPattern::kCrcOfZeros,
                  std::as_writable_bytes(std::span(one_sector)).first(512));
  EXPECT_EQ(compare(wiped, one_sector), Resemblance::kSuspicious);
  for (const std::string& good : {plain, wiped, EqualCrcBlock('a')}) {
    std::string remains = good;
    for (size_t at = 100; at < kBlockSize; at += 500) remains[at] = '!';
    EXPECT_EQ(compare(good, remains), Resemblance::kUnknown);
    EXPECT_EQ(compare(good, std::string(good).replace(512, 512, 512, '!')), Resemblance::kUnknown);
  }
}

}  // namespace
}  // namespace cairn::rows
