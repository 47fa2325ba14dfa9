#include "client/write/range_lease.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

TEST(RangeLeaseTest, CoversOnlyBytesThatWereAllGranted) {
  RangeLease lease;
  lease.Add(1, 10, 20);
  lease.Add(2, 30, 40);
  EXPECT_TRUE(lease.Covers(10, 20));
  EXPECT_FALSE(lease.Covers(9, 20));
  EXPECT_FALSE(lease.Covers(10, 21));
  EXPECT_FALSE(lease.Covers(15, 35));
  lease.Add(3, 20, 30);
  lease.Add(4, 12, 14);
  EXPECT_TRUE(lease.Covers(10, 40));
  EXPECT_EQ(lease.ticket(), 4u);
  lease.Clear();
  EXPECT_FALSE(lease.Covers(10, 11));
}

}  // namespace
}  // namespace cairn::client
