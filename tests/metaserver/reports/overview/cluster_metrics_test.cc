#include "metaserver/reports/overview/cluster_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(ClusterMetricsTest, OnlyASlowDiskHasARatio) {
  v1::Overview overview;
  overview.set_led(true);
  v1::ChunkserverStatus& disk = *overview.mutable_status()->add_chunkservers();
  disk.set_server(5);
  disk.set_host("node5");
  disk.set_up(true);
  const auto scraped = [&] {
    Scrape scrape;
    AddMetaserverMetrics(overview, scrape);
    return scrape.Text();
  };
  EXPECT_THAT(scraped(), ::testing::Not(::testing::HasSubstr("cairn_disk_slow_ratio")));
  disk.mutable_slow()->set_measure(v1::SPEED_LINK);
  disk.mutable_slow()->set_own(10);
  disk.mutable_slow()->set_peers(80);
  EXPECT_THAT(
      scraped(),
      ::testing::HasSubstr(R"(cairn_disk_slow_ratio{disk="5",host="node5",measure="link"} 0.125)"));
}

}  // namespace
}  // namespace cairn
