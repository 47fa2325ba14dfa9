#include "client/write/inode_tracker.h"

#include <gtest/gtest.h>

#include "tests/client/write/writer_parts.h"

namespace cairn::client {
namespace {

class InodeTrackerTest : public WriterPartsTest {
 protected:
  using Origin = InodeTracker::Origin;
  InodeTracker inode_{contents_};
};

TEST_F(InodeTrackerTest, OnlyTheNextVersionCountsAsAnOwnChange) {
  const InodeTracker::Changes own = inode_.Apply(Inode(2, "a"), Origin::kOwnChange);
  EXPECT_TRUE(own.applied);
  EXPECT_FALSE(own.invalidates_cache || own.foreign_resize || own.foreign_write);
  const InodeTracker::Changes mixed = inode_.Apply(Inode(4, "ab"), Origin::kOwnChange);
  EXPECT_TRUE(mixed.invalidates_cache && mixed.foreign_resize && mixed.foreign_write);
}

TEST_F(InodeTrackerTest, AnOlderReplyInvalidatesTheCacheOnlyIfItGrantsALease) {
  inode_.Apply(Inode(5), Origin::kUnknown);
  EXPECT_FALSE(inode_.Apply(Inode(4), Origin::kUnknown).invalidates_cache);
  EXPECT_TRUE(inode_.Apply(Inode(4), Origin::kLease).invalidates_cache);
  EXPECT_EQ(inode_.ContentsVersion(), 5u);
}

TEST_F(InodeTrackerTest, NewerAttributesWithoutContentsMarkTheContentsAsOutdated) {
  v1::Attributes listed = Inode(2).attributes();
  EXPECT_FALSE(inode_.Reconcile(listed));
  EXPECT_EQ(inode_.ContentsVersion(), 0u);
  inode_.Apply(Inode(3), Origin::kUnknown);
  EXPECT_EQ(inode_.ContentsVersion(), 3u);
  EXPECT_TRUE(inode_.Reconcile(listed));
  EXPECT_EQ(listed.version(), 3u);
}

}  // namespace
}  // namespace cairn::client
