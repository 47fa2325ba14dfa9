#include "fuse_client/handle_table.h"

#include <gtest/gtest.h>

namespace cairn::fuse {
namespace {

TEST(HandleTableTest, AReleasedHandleIsFoundWhileACallKeepsIt) {
  HandleTable<int> table(1);
  const uint64_t handle = table.Add(std::make_shared<int>(7));
  std::shared_ptr<void> kept = table.Release(handle);
  EXPECT_EQ(*table.Find(handle), 7);
  EXPECT_TRUE(table.ListOpen().empty());
  kept.reset();
  EXPECT_EQ(table.Find(handle), nullptr);
}

TEST(HandleTableTest, NewHandlesDifferFromRestoredOnesAndFromThoseOfTheOtherTable) {
  HandleTable<int> odd(1);
  HandleTable<int> even(2);
  odd.Restore(41, std::make_shared<int>(7));
  even.Restore(42, std::make_shared<int>(8));
  EXPECT_EQ(odd.Add(std::make_shared<int>(9)), 43U);
  EXPECT_EQ(even.Add(std::make_shared<int>(9)), 44U);
}

}  // namespace
}  // namespace cairn::fuse
