#include "client/chunks/file_tokens.h"

#include <fcntl.h>
#include <gtest/gtest.h>

#include "rpc/chunk_token.h"

namespace cairn::client {
namespace {

v1::Caller User(uint32_t uid) {
  v1::Caller caller;
  caller.set_uid(uid);
  return caller;
}

TEST(FileTokens, ASecondOpenWithAnotherRightKeepsTheFirstOne) {
  FileTokens tokens;
  tokens.Learn("r", O_RDONLY, User(1));
  EXPECT_EQ(tokens.For(TokenUse::kRead), "r");
  EXPECT_TRUE(tokens.For(TokenUse::kWrite).empty());
  tokens.Learn("w", O_WRONLY | O_APPEND, User(2));
  EXPECT_EQ(tokens.For(TokenUse::kRead), "r");
  EXPECT_EQ(tokens.For(TokenUse::kWrite), "w");
  const auto rights = tokens.BeginRenewal(BootTime{}, Deadline::After(Duration::zero()));
  ASSERT_TRUE(rights.has_value());
  EXPECT_EQ(rights->read.opener.uid(), 1u);
  EXPECT_EQ(rights->write.opener.uid(), 2u);
}

TEST(FileTokens, OneForBothReplacesBoth) {
  FileTokens tokens;
  tokens.Learn("r", O_RDONLY, User(1));
  tokens.Learn("rw", O_RDWR, User(2));
  EXPECT_EQ(tokens.For(TokenUse::kRead), "rw");
  EXPECT_EQ(tokens.For(TokenUse::kWrite), "rw");
}

TEST(FileTokens, ASyncGoesByWhicheverThereIs) {
  FileTokens tokens;
  EXPECT_TRUE(tokens.For(TokenUse::kSync).empty());
  tokens.Learn("r", O_RDONLY, User(1));
  EXPECT_EQ(tokens.For(TokenUse::kSync), "r");
  tokens.Learn("w", O_WRONLY, User(1));
  EXPECT_EQ(tokens.For(TokenUse::kSync), "w");
}

std::string TokenOfEra(uint64_t era, uint64_t generation, bool has_base) {
  v1::TokenClaims claims;
  claims.set_era(era);
  claims.set_generation(generation);
  if (has_base) claims.add_bases()->set_id(7);
  return SealToken(claims, std::string(kTokenKeyBytes, 'k'));
}

TEST(FileTokens, RuleS3AReadWaitsForATokenThatHasTheLayerOfTheLastWrite) {
  FileTokens tokens;
  const std::string first = TokenOfEra(0, 1, /*has_base=*/false);
  tokens.Learn(first, O_RDWR, User(1));
  tokens.LearnAfterChange(TokenOfEra(0, 2, /*has_base=*/false));
  EXPECT_FALSE(tokens.IsReadOutdated());
  EXPECT_TRUE(tokens.MayReadLocally(2));
  tokens.LearnAfterChange(TokenOfEra(1, 3, /*has_base=*/true));
  EXPECT_TRUE(tokens.IsReadOutdated());
  EXPECT_FALSE(tokens.MayReadLocally(2));
  const std::string renewed = TokenOfEra(2, 3, /*has_base=*/true);
  tokens.Replace(TokenUse::kRead, first, renewed);
  EXPECT_FALSE(tokens.IsReadOutdated());
  EXPECT_FALSE(tokens.MayReadLocally(3));
  EXPECT_EQ(tokens.For(TokenUse::kSync), renewed);
}

}  // namespace
}  // namespace cairn::client
