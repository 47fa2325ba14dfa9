#include "metaserver/placement/plan_balance.h"

#include <random>

#include "metaserver/placement/rebalance_progress.h"
#include "tests/common/rounds.h"
#include "tests/common/test_seed.h"
#include "tests/metaserver/placement/moving_world.h"

namespace cairn {
namespace {

constexpr uint64_t kRoom = uint64_t{1} << 40;

// Disks whose free room follows what they hold.
class FilledWorld : public MovingWorld {
 public:
  FilledWorld(uint32_t servers, uint32_t copies, uint32_t per_host = 1)
      : MovingWorld(servers, copies, per_host), per_host_(per_host) {
    for (uint32_t id = 1; id <= servers; ++id) SetRoom(id, kRoom);
  }

  void SetRoom(uint32_t id, uint64_t room) { rooms_[id] = room; }
  void Grow(uint32_t id, uint64_t room = kRoom) {
    AddServer(id, per_host_);
    SetRoom(id, room);
  }
  // The sizes lie between half of `mean` and one and a half times it.
  void Fill(uint32_t pool, uint64_t mean, std::mt19937& random) {
    for (const auto& [id, group] : groups()) {
      if (group.pool() == pool) sizes()[id] = {1, mean / 1000 * (500 + random() % 1000)};
    }
  }
  void Measure() {
    for (const auto& [id, room] : rooms_) {
      server(id).total_bytes = std::max(room, kRoom);
      server(id).stored_bytes = Stored(id);
      server(id).available_bytes = room - std::min(room, Stored(id));
    }
  }
  void Balance() {
    for (int steps = 0; Measure(), Step(); ++steps) ASSERT_LT(steps, 2000) << "it never rests";
  }

  uint64_t Stored(uint32_t id) {
    uint64_t bytes = 0;
    for (const auto& [group_id, group] : groups()) {
      const v1::Member* member = FindMember(group, ServerId(id));
      if (member != nullptr && member->state() == v1::MEMBER_ACTIVE)
        bytes += sizes()[group_id].bytes;
    }
    return bytes;
  }
  double Share(uint32_t id) {
    return static_cast<double>(Stored(id)) / static_cast<double>(rooms_[id]);
  }
  double MeanShare() {
    double stored = 0;
    double room = 0;
    for (const auto& [id, each] : rooms_) {
      stored += static_cast<double>(Stored(id));
      room += static_cast<double>(each);
    }
    return stored / room;
  }
  // What a perfect balance would have to move from here.
  double LeastBytes() {
    double bytes = 0;
    const double mean = MeanShare();
    for (const auto& [id, room] : rooms_)
      bytes += std::max(0.0, mean - Share(id)) * static_cast<double>(room);
    return bytes;
  }
  void ExpectEven() {
    const double mean = MeanShare();
    for (const auto& [id, room] : rooms_) EXPECT_NEAR(Share(id) / mean, 1, 0.1) << "disk " << id;
  }
  void ExpectBalanceMovesLittle() {
    const double least = LeastBytes();
    const uint64_t before = moved_bytes();
    Balance();
    ExpectEven();
    EXPECT_LE(static_cast<double>(moved_bytes() - before), 1.15 * least);
  }

 private:
  const uint32_t per_host_;
  std::map<uint32_t, uint64_t> rooms_;
};

class PlanBalanceTest : public ::testing::Test {
 protected:
  std::mt19937 random_{TestSeed()};
};

TEST_F(PlanBalanceTest, FromThreeDisksToSixEndsEvenAndMovesLittle) {
  FilledWorld world(3, 3);
  world.Fill(1, kRoom / 100, random_);
  for (uint32_t id = 4; id <= 6; ++id) world.Grow(id);
  world.ExpectBalanceMovesLittle();
  world.ExpectWhole(3);
}

TEST_F(PlanBalanceTest, WhileFilesChangePoolsOnlyALargeDifferenceIsEvened) {
  FilledWorld world(5, 3);
  world.Balance();
  world.files_are_moving_ = true;
  world.Fill(1, kRoom / 4000, random_);
  world.SetRoom(1, kRoom / 2);
  world.Balance();
  EXPECT_EQ(world.moved_bytes(), 0u);
  world.Fill(1, kRoom / 200, random_);
  world.Balance();
  EXPECT_GT(world.moved_bytes(), 0u);
}

TEST_F(PlanBalanceTest, AFewBytesAreSpreadOverANewDiskAndOtherwiseLeftAlone) {
  FilledWorld world(5, 3);
  world.Balance();
  for (uint32_t group = 1; group <= 20; ++group) world.sizes()[PgId(group)] = {1, group << 12};
  world.Balance();
  EXPECT_EQ(world.moved_bytes(), 0u);
  world.Fill(1, 1 << 20, random_);
  world.Grow(6);
  world.Balance();
  world.ExpectEven();
}

TEST_F(PlanBalanceTest, GroupsLeaveADiskThatOtherDataFills) {
  FilledWorld world(4, 2);
  world.Fill(1, kRoom / 200, random_);
  world.Balance();
  world.SetRoom(1, kRoom / 3);
  world.ExpectBalanceMovesLittle();
  EXPECT_GT(world.server(1).available_bytes, kRoom / 6);
}

TEST_F(PlanBalanceTest, AnyPoolsOnAnyDisksInAnyOrderEndEven) {
  for (int run = 0; run < Rounds(4); ++run) {
    SCOPED_TRACE(run);
    FilledWorld world(6, 3);
    world.AddPool(2, 1);
    world.Fill(1, kRoom / 400, random_);
    world.Fill(2, kRoom / (300 + random_() % 3000), random_);
    for (uint32_t id = 1; id <= 6; ++id) world.SetRoom(id, kRoom / 100 * (60 + random_() % 90));
    world.ExpectBalanceMovesLittle();
    for (uint32_t id = 7; id <= 8; ++id) world.Grow(id, kRoom / 100 * (40 + random_() % 110));
    world.ExpectBalanceMovesLittle();
  }
}

TEST_F(PlanBalanceTest, WithAsManyHostsAsCopiesTheDisksOfEachHostEndEven) {
  FilledWorld world(8, 3, /*per_host=*/3);
  world.Fill(1, kRoom / 200, random_);
  world.Grow(9, 2 * kRoom);
  world.Balance();
  for (const uint32_t id : {7u, 8u}) EXPECT_NEAR(world.Share(id) / world.Share(9), 1, 0.1);
  for (const auto& [id, group] : world.groups()) {
    std::set<std::string> hosts;
    for (const v1::Member& member : group.members())
      hosts.insert(world.server(member.server()).host);
    EXPECT_EQ(hosts.size(), 3u);
  }
}

TEST_F(PlanBalanceTest, EachNewDiskHasItsOwnMovesUnderWay) {
  FilledWorld world(12, 3);
  world.Fill(1, kRoom / 100, random_);
  world.Balance();
  for (uint32_t id = 13; id <= 18; ++id) world.Grow(id);
  world.Measure();
  const std::vector<v1::PlacementGroup> planned = world.Plan();
  EXPECT_EQ(planned.size(), 6 * world.policy_.rebalanced);
  const v1::Rebalance progress = EstimateRebalance(world.Shape(), world.policy_, planned);
  ASSERT_EQ(progress.disks_size(), 6);
  EXPECT_NEAR(static_cast<double>(progress.disks(0).bytes_left()), world.MeanShare() * kRoom,
              0.03 * kRoom);
  world.Step(/*sync=*/false);
  EXPECT_TRUE(world.Plan().empty());
  world.Balance();
  EXPECT_EQ(EstimateRebalance(world.Shape(), world.policy_, {}).disks_size(), 0);
}

TEST_F(PlanBalanceTest, AGroupThatCannotBeRepairedStopsNoMove) {
  FilledWorld world(4, 2);
  world.AddPool(2, 1);
  world.Fill(1, kRoom / 200, random_);
  world.Lose(1);
  world.Balance();
  world.Grow(5);
  world.Balance();
  EXPECT_NEAR(world.Share(5) / world.Share(2), 1, 0.1);
}

TEST_F(PlanBalanceTest, NothingMovesBeforeTheSizesAreKnown) {
  FilledWorld world(3, 3);
  world.Grow(4);
  world.sizes().clear();
  EXPECT_TRUE(world.Plan().empty());
}

TEST_F(PlanBalanceTest, PrimariesFollowTheRoom) {
  FilledWorld world(3, 3);
  world.SetRoom(3, 2 * kRoom);
  world.Balance();
  int led = 0;
  for (const auto& [id, group] : world.groups()) led += PrimaryOf(group)->server() == 3 ? 1 : 0;
  EXPECT_NEAR(led, 32, 3);
}

TEST_F(PlanBalanceTest, ANewDiskGetsItsPartOfTheGroupsThoughAFewHoldMostBytes) {
  FilledWorld world(4, 3);
  world.Fill(1, 300'000, random_);
  for (uint32_t group = 1; group <= 10; ++group) world.sizes()[PgId(group)] = {1, 16 << 20};
  world.Grow(5);
  world.Balance();
  for (uint32_t id = 1; id <= 4; ++id) EXPECT_NEAR(world.Active(5), world.Active(id), 3);
}

TEST_F(PlanBalanceTest, AllDisksEndARepairTogether) {
  FilledWorld world(6, 3);
  world.Fill(1, kRoom / 200, random_);
  world.Balance();
  const uint64_t lost = world.Stored(6);
  world.Lose(6);
  world.Step(/*sync=*/false);
  constexpr int kIdealMoments = 200;
  int moments = 0;
  for (bool is_copying = true; is_copying; ++moments) {
    world.Step(/*sync=*/false);
    is_copying = world.CopyForAMoment(lost / 5 / kIdealMoments);
    ASSERT_LT(moments, 10 * kIdealMoments);
  }
  for (const auto& [id, group] : world.groups()) {
    const auto is_active = [](const auto& member) { return member.state() == v1::MEMBER_ACTIVE; };
    EXPECT_EQ(std::ranges::count_if(group.members(), is_active), 3);
  }
  EXPECT_LE(moments, 1.15 * kIdealMoments) << "one group takes a disk 8 % of that time";
}

TEST_F(PlanBalanceTest, ASmallDiskTakesLittleOfARepair) {
  FilledWorld world(8, 3);
  world.SetRoom(1, kRoom / 6);
  world.Fill(1, kRoom / 400, random_);
  world.Balance();
  const uint64_t lost = world.Stored(8);
  world.Lose(8);
  world.policy_.rebalanced = 0;
  world.Step(/*sync=*/false);
  do {
    world.Step(/*sync=*/false);
  } while (world.CopyForAMoment(lost / 500));
  EXPECT_LT(world.Share(1), 1.45 * world.Share(2)) << "an equal part would make that 1.7";
}

}  // namespace
}  // namespace cairn
