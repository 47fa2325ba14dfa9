#include "metaserver/leader/trash/trash_shares.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

class TrashSharesTest : public ::testing::Test {
 protected:
  // Each file frees 10 bytes.
  TrashSharesTest() {
    shares_.Set({{{1, ShareOf({10})}, {2, ShareOf({20, 21, 22})}}, ShareOf({30, 31}), expiry_});
  }

  static TrashShare ShareOf(const std::vector<uint64_t>& ids) {
    TrashShare share{10 * ids.size(), {}};
    for (const uint64_t id : ids) {
      share.oldest.emplace_back(TrashVictim{10, {}}).entries.emplace_back().set_id(id);
    }
    return share;
  }

  std::vector<uint64_t> Take(uint64_t bytes, uint64_t urgent_bytes = 0, BootTime now = {}) {
    v1::TrashCommand::Purge purge;
    shares_.Take(bytes, urgent_bytes, now, purge);
    std::vector<uint64_t> ids;
    for (const auto& victim : purge.victims()) ids.push_back(victim.id());
    return ids;
  }

  const BootTime expiry_{std::chrono::seconds(1)};
  TrashShares shares_;
};

TEST_F(TrashSharesTest, TheLargestShareLosesItsOldestFilesAndNoMoreThanNeeded) {
  EXPECT_THAT(Take(11), ::testing::ElementsAre(20, 21));
}

TEST_F(TrashSharesTest, WhatARestoreHasReplacedGoesLastAndOnlyForWrites) {
  EXPECT_THAT(Take(1000), ::testing::UnorderedElementsAre(10, 20, 21, 22));
  EXPECT_THAT(Take(1000, /*urgent_bytes=*/5), ::testing::ElementsAre(30));
}

TEST_F(TrashSharesTest, AFullClassTakesOnlyTheFilesThatLieOnIt) {
  TrashShare share = ShareOf({1, 2, 3});
  share.oldest[0].disk_class = "hdd";
  share.oldest[2].disk_class = "ssd";
  shares_.Set({{{1, share}}, {}, expiry_});
  for (const auto& [holds_other_pools, id] : {std::pair(false, 3u), std::pair(true, 2u)}) {
    const ClassShortage shortage{"ssd", 1000, 1000, holds_other_pools};
    EXPECT_FALSE(shares_.IsExhaustedFor(shortage));
    v1::TrashCommand::Purge purge;
    shares_.Take(shortage, {}, purge);
    ASSERT_EQ(purge.victims_size(), 1);
    EXPECT_EQ(purge.victims(0).id(), id);
    EXPECT_TRUE(shares_.IsExhaustedFor(shortage));
  }
}

TEST_F(TrashSharesTest, AnOutdatedTallyChoosesNothing) {
  EXPECT_THAT(Take(1000, 1000, expiry_), ::testing::IsEmpty());
}

}  // namespace

}  // namespace cairn
