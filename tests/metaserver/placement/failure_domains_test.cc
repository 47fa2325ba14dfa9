#include "metaserver/placement/failure_domains.h"

#include <gtest/gtest.h>

#include <deque>

namespace cairn {
namespace {

class FailureDomainsTest : public ::testing::Test {
 protected:
  // Each list has the room of the disks of one host.
  FailureDomains Hosts(const std::vector<std::vector<double>>& hosts) {
    std::vector<DiskRoom> rooms;
    for (size_t host = 0; host < hosts.size(); ++host) {
      for (const double room : hosts[host]) {
        PlacementTarget& disk = disks_.emplace_back();
        disk.id = ServerId(static_cast<uint32_t>(rooms.size() + 1));
        disk.host = std::to_string(host);
        rooms.push_back({&disk, room});
      }
    }
    return FailureDomains(rooms);
  }

  std::deque<PlacementTarget> disks_;
};

TEST_F(FailureDomainsTest, FilesFindAllRoomUnlessTheCopiesMustStayApart) {
  EXPECT_NEAR(Hosts({{100}, {400}, {400}, {400}}).RoomForFiles(2), 650, 1);
  EXPECT_NEAR(Hosts({{100}, {400}, {400}}).RoomForFiles(3), 100, 1);
  EXPECT_NEAR(Hosts({{100, 100}, {400}, {900, 900}}).RoomForFiles(3), 200, 1);
  EXPECT_NEAR(Hosts({{100}, {100}, {5000}}).RoomForFiles(2), 200, 1);
  EXPECT_NEAR(Hosts({{100, 100, 100, 100}}).RoomForFiles(2), 200, 1);
  EXPECT_NEAR(Hosts({{100}, {100, 100, 100}}).RoomForFiles(4), 100, 1);
  EXPECT_NEAR(Hosts({{100}, {300}}).RoomForFiles(3), 100, 1);
}

TEST_F(FailureDomainsTest, TheSmallestHostLimitsACodeThatNeedsEveryHost) {
  Hosts({{100}, {100, 100, 100}, {100}});
  std::vector<const PlacementTarget*> disks;
  for (PlacementTarget& disk : disks_) {
    disk.available_bytes = 1000;
    disks.push_back(&disk);
  }
  v1::Pool pool;
  pool.set_copies(1);
  pool.mutable_code()->set_data_parts(4);
  pool.mutable_code()->set_parity_parts(2);
  const uint64_t space = SpaceForFiles(disks, pool, &PlacementTarget::available_bytes);
  EXPECT_NEAR(static_cast<double>(space), 2000, 3);
}

TEST_F(FailureDomainsTest, EvenBytesFollowTheRoom) {
  const auto even = Hosts({{100}, {200}, {300}, {400}}).EvenBytes({{1, 100}, {2, 200}});
  EXPECT_NEAR(even.at(ServerId(1)), 50, 0.1);
  EXPECT_NEAR(even.at(ServerId(4)), 200, 0.1);
}

TEST_F(FailureDomainsTest, WithAsManyHostsAsCopiesEachHoldsEverything) {
  const auto even = Hosts({{100, 300}, {1000}, {500, 500}}).EvenBytes({{3, 200}});
  EXPECT_NEAR(even.at(ServerId(1)), 50, 0.1);
  EXPECT_NEAR(even.at(ServerId(3)), 200, 0.1);
  EXPECT_NEAR(even.at(ServerId(5)), 100, 0.1);
}

}  // namespace
}  // namespace cairn
