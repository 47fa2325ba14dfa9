// The routes are tested on real clusters, in tests/cluster/monitoring/monitoring_test.py.
#include "metaserver/api/dashboard/dashboard.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(DashboardOriginTest, AWildcardMeansTheNameThatTheClusterUses) {
  EXPECT_EQ(DashboardOrigin("[::]:7402", "Node1"), "http://node1:7402");
  EXPECT_EQ(DashboardOrigin("0.0.0.0:80", "192.0.2.1"), "http://192.0.2.1");
  EXPECT_EQ(DashboardOrigin("192.0.2.7:7402", "node1"), "http://192.0.2.7:7402");
}

TEST(DashboardOriginTest, LoopbackCountsOnlyInAClusterOnLoopback) {
  EXPECT_EQ(DashboardOrigin("127.0.0.1:7402", "127.0.0.1"), "http://127.0.0.1:7402");
  EXPECT_EQ(DashboardOrigin("127.0.0.1:7402", "node1"), std::nullopt);
}

TEST(DashboardOriginTest, NothingThatCouldChangeAPolicyIsAnOrigin) {
  EXPECT_EQ(DashboardOrigin("", "node1"), std::nullopt);
  EXPECT_EQ(DashboardOrigin("[::]:7402", "x; script-src *"), std::nullopt);
}

}  // namespace
}  // namespace cairn
