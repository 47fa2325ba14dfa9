#include "metaserver/leader/reclaim/removal_meter.h"

#include <future>

#include "tests/metaserver/leader/reclaim/layer_fixture.h"

namespace cairn {
namespace {

class RemovalMeterTest : public LayerFixture {
 protected:
  Result<v1::RemoveSnapshotResponse> Measure(uint64_t era, const std::string& cursor = "") {
    DiskRemovalMeter meter(state_, *maps_, Folds());
    std::promise<Result<v1::RemoveSnapshotResponse>> page;
    meter.Measure(MakeSnapshot(era), cursor, [&](const auto& result) { page.set_value(result); });
    Result<v1::RemoveSnapshotResponse> result = page.get_future().get();
    meter.Stop();
    return result;
  }
  uint64_t FreedBlocks(uint64_t era) { return Measure(era).value().freed_bytes() / kBlockSize; }
};

TEST_F(RemovalMeterTest, ALayerCountsWhollyIfItGoesAndWithItsHiddenBlocksIfItIsFolded) {
  MakeLayer(100, 2);
  SaveFile(100, 100, 1, 1);
  EXPECT_EQ(FreedBlocks(1), 20U);
  MakeFile(100, 2, 100, 101);
  EXPECT_EQ(FreedBlocks(1), 6U);
  MakeFile(200, 2, 100);
  EXPECT_EQ(FreedBlocks(1), 0U);
  EXPECT_EQ(Measure(1)->freed_files(), 1U);
}

TEST_F(RemovalMeterTest, WhatAnOlderSnapshotHoldsStaysAndWhatClonesShareCountsOnce) {
  MakeLayer(100, 1);
  MakeLayer(101, 1, 100);
  SaveFile(100, 100, 1, 2);
  SaveFile(200, 101, 1, 2);
  EXPECT_EQ(FreedBlocks(2), 20U);
  MakeSnapshot(1);
  EXPECT_EQ(FreedBlocks(2), 0U);
  EXPECT_EQ(Measure(2)->freed_files(), 0U);
}

TEST_F(RemovalMeterTest, PagesAddUpAndAStrangeCursorIsRefused) {
  for (const uint64_t id : {100U, 101U}) {
    MakeLayer(id, 4000);
    SaveFile(id, id, 1, 1);
  }
  const v1::RemoveSnapshotResponse first = Measure(1).value();
  const v1::RemoveSnapshotResponse second = Measure(1, first.cursor()).value();
  EXPECT_EQ(first.freed_bytes() + second.freed_bytes(), uint64_t{80'000} * kBlockSize);
  EXPECT_EQ(second.cursor(), "");
  EXPECT_EQ(Measure(1, "x").error().code(), ErrorCode::kInvalidArgument);
}

}  // namespace
}  // namespace cairn
