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
