#include "client/write/promotion.h"

#include <gtest/gtest.h>

#include "tests/client/write/writer_parts.h"

namespace cairn::client {
namespace {

class PromotionPlanTest : public WriterPartsTest {
 protected:
  Promotion Promote() {
    contents_.QueueBufferInline();
    contents_.set_inline_forbidden(true);
    return {contents_, commits_.Begin()};
  }
};

TEST_F(PromotionPlanTest, CommittedBytesAreWrittenInOneGenerationAndSynced) {
  contents_.Update(Inode(4, "abc"));
  Buffer(1);
  Promotion promotion = Promote();
  const ChunkWrite write = promotion.NextWrite().value_or(ChunkWrite());
  EXPECT_EQ(write.data.view(), "axc");
  EXPECT_TRUE(write.only_generation.has_value());
  promotion.OnStored({.present_blocks = 1});
  EXPECT_FALSE(promotion.NextWrite());
  EXPECT_TRUE(promotion.NeedsSync());
  EXPECT_EQ(promotion.CommitRequest().inline_version(), 4u);
  EXPECT_EQ(promotion.CommitRequest().present_size(), 1);
}

TEST_F(PromotionPlanTest, GapsBetweenUncommittedBytesAreNotWritten) {
  Buffer(0, "a");
  Buffer(9, "b");
  Promotion promotion = Promote();
  std::string written;
  while (const auto write = promotion.NextWrite()) written += write->data.view();
  EXPECT_EQ(written, "ba");
  EXPECT_FALSE(promotion.NeedsSync());
}

}  // namespace
}  // namespace cairn::client
