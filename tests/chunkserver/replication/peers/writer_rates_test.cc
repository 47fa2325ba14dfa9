#include "chunkserver/replication/peers/writer_rates.h"

#include <gtest/gtest.h>

#include <array>

namespace cairn {
namespace {

void NoteMountRate(WriterRates& rates, uint64_t session, uint32_t rate_kib, BootTime now = {}) {
  v1::WriteChunkRequest write;
  write.mutable_chunk()->set_session(session);
  write.set_mount_rate_kib(rate_kib);
  rates.NoteWrite(write, now);
}

TEST(WriterRatesTest, TheMeanCountsEachCompetingMountOnceUntilItStops) {
  WriterRates rates;
  NoteMountRate(rates, 1, 900);
  NoteMountRate(rates, 1, 220);
  NoteMountRate(rates, 2, 0);
  EXPECT_EQ(rates.MeanWith({}), 0U);
  NoteMountRate(rates, 3, 180);
  EXPECT_EQ(rates.MeanWith({}), 200U);
  NoteMountRate(rates, 1, 220, {2 * WriterRates::kLifetime});
  EXPECT_EQ(rates.MeanWith({}), 0U);
}

TEST(WriterRatesTest, ManyFastMountsDoNotHideASlowOneUnlessItIsAnOutlier) {
  WriterRates rates;
  for (uint64_t session = 1; session < 10; ++session) NoteMountRate(rates, session, 1600);
  NoteMountRate(rates, 10, 400);
  EXPECT_EQ(rates.MeanWith({}), 490U);
  NoteMountRate(rates, 10, 40);
  EXPECT_EQ(rates.MeanWith({}), 1600U);
}

TEST(WriterRatesTest, APrimaryReportsTheCompetitionAtItsReplicas) {
  WriterRates replica;
  NoteMountRate(replica, 1, 220);
  NoteMountRate(replica, 2, 180);
  WriterRates primary;
  NoteMountRate(primary, 1, 220);
  primary.NotePeer(ServerId(2), replica.OwnLoad());
  EXPECT_EQ(primary.MeanWith(std::array{ServerId(2), ServerId(3)}), 200U);
  EXPECT_EQ(primary.MeanWith(std::array{ServerId(3)}), 0U);
}

}  // namespace
}  // namespace cairn
