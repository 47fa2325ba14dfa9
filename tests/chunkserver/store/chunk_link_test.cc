#include <filesystem>

#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

class ChunkLinkTest : public StoreTest {
 protected:
  static constexpr ChunkId kUpper{InodeId(2002), 0};

  ChunkLinkTest() { EXPECT_TRUE(Fill(kBlockSize, kBlockSize, 'u', kUpper).ok()); }

  Status Link(uint64_t later_versions = 0) {
    ChunkInfo wanted = store_->Info(kUpper).value().value_or(ChunkInfo());
    wanted.id = kChunk;
    wanted.version.counter += later_versions;
    return store_->Link(kUpper, wanted);
  }
  std::string SecondBlock(ChunkId id) { return ReadText(kBlockSize, kBlockSize, id); }
  bool ShareAFile() { return std::filesystem::equivalent(PathOf(kUpper), PathOf(kChunk)); }

  const std::string upper_block_ = std::string(kBlockSize, 'u');
};

TEST_F(ChunkLinkTest, CopiesNothingCanBeRepeatedAndOutlivesItsSource) {
  ASSERT_TRUE(Link().ok());
  ASSERT_TRUE(Link().ok());
  EXPECT_TRUE(ShareAFile());
  ASSERT_TRUE(store_->Drop(kUpper).ok());
  KillAndOpen();
  EXPECT_EQ(SecondBlock(kChunk), upper_block_);
}

TEST_F(ChunkLinkTest, RefusesAnotherVersionAndAnExistingTarget) {
  EXPECT_EQ(Link(/*later_versions=*/1).code(), ErrorCode::kNotSupported);
  ASSERT_TRUE(Fill(0, kBlockSize, 'l').ok());
  EXPECT_EQ(Link().code(), ErrorCode::kNotSupported);
  EXPECT_FALSE(ShareAFile());
}

TEST_F(ChunkLinkTest, AChangeOfTheSourceAfterARestartLeavesTheTargetAlone) {
  ASSERT_TRUE(Link().ok());
  CloseAndOpen();
  ASSERT_TRUE(Fill(kBlockSize, 10, 'x', kUpper).ok());
  EXPECT_EQ(SecondBlock(kChunk), upper_block_);
  EXPECT_EQ(SecondBlock(kUpper), std::string(10, 'x') + upper_block_.substr(10));
}

TEST_F(ChunkLinkTest, AKillAtAnyStepOfALinkAndAWriteLeavesTheSourceAlone) {
  const auto change = [this] { (void)(Link().ok() && Fill(kBlockSize, kBlockSize, 'x').ok()); };
  int step = 1;
  for (; KillAtStep(step, change); ++step) {
    ASSERT_TRUE(store_->Drop(kChunk).ok());
    ASSERT_TRUE(Fill(kBlockSize, kBlockSize, 'y').ok());  // It may find a link without rows.
    ASSERT_EQ(SecondBlock(kUpper), upper_block_) << step;
    ASSERT_TRUE(store_->Drop(kChunk).ok());
  }
  EXPECT_GT(step, 10);
  EXPECT_EQ(SecondBlock(kUpper), upper_block_);
  EXPECT_EQ(SecondBlock(kChunk), std::string(kBlockSize, 'x'));
}

}  // namespace

}  // namespace cairn
