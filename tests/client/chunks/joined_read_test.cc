#include "client/chunks/joined_read.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::client {
namespace {

class JoinedReadTest : public ::testing::Test {
 protected:
  void Add(size_t piece, std::string_view bytes) {
    read_.Add(piece, UnverifiedBlocks{Payload::CopyOf(bytes), {static_cast<uint32_t>(piece)}});
  }

  std::vector<std::optional<UnverifiedBlocks>> answers_;
  JoinedRead read_{3, [this](auto blocks) { answers_.push_back(std::move(blocks)); }};
};

TEST_F(JoinedReadTest, JoinsThePiecesInTheirOwnOrder) {
  Add(2, "f");
  Add(0, "abc");
  EXPECT_TRUE(answers_.empty());
  Add(1, "de");
  ASSERT_EQ(answers_.size(), 1u);
  const UnverifiedBlocks all = answers_[0].value_or(UnverifiedBlocks());
  EXPECT_EQ(all.bytes.view(), "abcdef");
  EXPECT_THAT(all.crcs, ::testing::ElementsAre(0, 1, 2));
}

TEST_F(JoinedReadTest, TheFirstFailureIsTheOnlyAnswer) {
  read_.Add(1, std::nullopt);
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_FALSE(answers_[0].has_value());
  Add(0, "a");
  read_.Add(2, std::nullopt);
  EXPECT_EQ(answers_.size(), 1u);
}

}  // namespace
}  // namespace cairn::client
