#include "metaserver/leader/disks/stamp_check.h"

#include <gtest/gtest.h>

// disk_guard_test.cc drives JudgeJoin through whole stories.
namespace cairn {
namespace {

v1::DiskStamp StampOf(uint64_t number, uint64_t token, uint64_t offer = 0) {
  v1::DiskStamp stamp;
  stamp.set_number(number);
  stamp.set_token(token);
  stamp.set_offer(offer);
  return stamp;
}

TEST(CompareStamps, TheTokenOrTheOfferMustBeInTheRow) {
  EXPECT_EQ(CompareStamps(StampOf(0, 0, 7), StampOf(0, 0)), StampOrder::kSame);
  EXPECT_EQ(CompareStamps(StampOf(4, 7, 8), StampOf(4, 7)), StampOrder::kSame);
  EXPECT_EQ(CompareStamps(StampOf(4, 7, 8), StampOf(5, 8)), StampOrder::kSame);
}

TEST(CompareStamps, OtherwiseOnlyAHigherNumberAccusesTheRow) {
  EXPECT_EQ(CompareStamps(StampOf(0, 0), StampOf(1, 7)), StampOrder::kOlder);
  EXPECT_EQ(CompareStamps(StampOf(4, 7, 9), StampOf(5, 8)), StampOrder::kOlder);
  EXPECT_EQ(CompareStamps(StampOf(5, 7), StampOf(5, 8)), StampOrder::kOlder);
  EXPECT_EQ(CompareStamps(StampOf(6, 7), StampOf(5, 8)), StampOrder::kNewer);
  EXPECT_EQ(CompareStamps(StampOf(1, 7), StampOf(0, 0)), StampOrder::kNewer);
}

}  // namespace
}  // namespace cairn
