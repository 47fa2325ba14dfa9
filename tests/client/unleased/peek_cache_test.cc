#include "client/unleased/peek_cache.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

PeekedPtr PeekedInodeOf(uint64_t id) {
  auto inode = std::make_shared<PeekedInode>();
  inode->entry.mutable_attributes()->set_inode(id);
  return inode;
}

TEST(PeekCacheTest, WhatIsUsedStaysAndTheRestMakesRoom) {
  PeekCache cache(100'000);
  cache.Put(PeekedInodeOf(1));
  cache.PutName(InodeId(1), "used", {InodeId(2), Stamp()});
  cache.PutName(InodeId(1), "unused", {InodeId(), Stamp()});
  for (uint64_t id = 2; id < 10'000; ++id) {
    cache.Put(PeekedInodeOf(id));
    ASSERT_NE(cache.Find(InodeId(1)), nullptr);
    ASSERT_TRUE(cache.FindName(InodeId(1), "used").has_value());
  }
  EXPECT_FALSE(cache.FindName(InodeId(1), "unused").has_value());
  int kept = 0;
  for (uint64_t id = 2; id < 10'000; ++id) kept += cache.Erase(InodeId(id)) ? 1 : 0;
  EXPECT_GT(kept, 40);
  EXPECT_LT(kept, 120);
}

TEST(PeekCacheTest, AStampWithAPromiseLastsAsLongAsThat) {
  Stamp stamp;
  stamp.until = SystemClock().Now() + std::chrono::hours(1);
  EXPECT_TRUE(stamp.IsValid());
  stamp.promise = std::make_shared<Promise>();
  EXPECT_FALSE(stamp.IsValid());
  stamp.promise->until = stamp.until;
  EXPECT_TRUE(stamp.IsValid());
}

}  // namespace
}  // namespace cairn::client
