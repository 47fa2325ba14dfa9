#include "metaserver/placement/layout_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "namespace/pools.h"
#include "tests/metaserver/placement/mixed_world.h"

namespace cairn {
namespace {

class LayoutChecksTest : public ::testing::Test {
 protected:
  v1::Pool Wanted(uint32_t copies, const std::string& disk_class) {
    v1::Pool pool = world_.pool(1);
    pool.set_copies(copies);
    SetClassOf(pool, disk_class);
    return pool;
  }
  Status Change(uint32_t copies, const std::string& disk_class, bool less_safe = false) {
    return CheckPoolChange(world_.Shape(), world_.policy_, Wanted(copies, disk_class), less_safe);
  }

  MixedWorld world_{3};
};

TEST_F(LayoutChecksTest, AClassNeedsADiskForEachCopy) {
  EXPECT_THAT(Change(3, "ssd"), IsOk());
  EXPECT_THAT(Change(4, ""), IsOk());
  EXPECT_THAT(Change(4, "ssd", true).message(), ::testing::HasSubstr("4 ssd disks, and 3 are"));
  world_.server(1).draining = true;
  EXPECT_THAT(CheckClassOfLayout(world_.Shape(), Wanted(3, "ssd"), true),
              StatusIs(ErrorCode::kInvalidArgument));
}

TEST_F(LayoutChecksTest, FewerCopiesOrHostsNeedConsent) {
  EXPECT_THAT(Change(2, "").message(),
              ::testing::HasSubstr("loss of 1 disk instead of 2, and of 1 host instead of 2"));
  EXPECT_THAT(Change(2, "", /*less_safe=*/true), IsOk());
  world_.server(1).disk_class = "hdd";
  world_.server(4).disk_class = "ssd";
  EXPECT_THAT(Change(3, "ssd").message(), ::testing::HasSubstr("loss of 1 host instead of 2"));
  EXPECT_THAT(CheckClassOfLayout(world_.Shape(), Wanted(3, "ssd"), false),
              StatusIs(ErrorCode::kNotEmpty));
}

TEST_F(LayoutChecksTest, TheDataMustFitBelowThePlacementLimit) {
  const uint64_t bytes = world_.Progress(1).bytes();
  world_.SetRoom(1, bytes * 105 / 100);
  EXPECT_THAT(Change(3, "ssd"), StatusIs(ErrorCode::kNoSpace));
  world_.SetRoom(1, bytes * 115 / 100);
  EXPECT_THAT(Change(3, "ssd"), IsOk());
  for (uint32_t disk = 1; disk <= 6; ++disk) world_.SetRoom(disk, bytes * 70 / 100);
  EXPECT_THAT(Change(4, ""), StatusIs(ErrorCode::kNoSpace));
  world_.sizes().erase(PgId(1));
  EXPECT_THAT(Change(4, ""), StatusIs(ErrorCode::kBusy));
}

TEST_F(LayoutChecksTest, AMoveThatIsUnderWayHasReservedItsSpace) {
  world_.AddPool(2, 3);
  world_.Fill(2, MixedWorld::kGroupBytes);
  world_.SetRoom(1, world_.Progress(1).bytes() * 2);
  EXPECT_THAT(Change(3, "ssd"), IsOk());
  world_.pool(2).set_disk_class("ssd");
  EXPECT_THAT(Change(3, "ssd"), StatusIs(ErrorCode::kNoSpace));
}

TEST_F(LayoutChecksTest, APoolThatNeedsADiskKeepsItsClass) {
  EXPECT_THAT(CheckDiskClassChange(world_.Shape(), ServerId(1), "hdd", false), IsOk());
  world_.pool(1).set_disk_class("ssd");
  EXPECT_THAT(CheckDiskClassChange(world_.Shape(), ServerId(1), "hdd", false),
              StatusIs(ErrorCode::kNotEmpty));
  EXPECT_THAT(CheckDiskClassChange(world_.Shape(), ServerId(1), "hdd", true), IsOk());
  EXPECT_THAT(CheckDiskClassChange(world_.Shape(), ServerId(2), "ssd", false), IsOk());
}

}  // namespace
}  // namespace cairn
