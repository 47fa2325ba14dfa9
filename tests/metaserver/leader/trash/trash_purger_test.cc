#include "metaserver/leader/trash/trash_purger.h"

#include <fcntl.h>
#include <gtest/gtest.h>

#include "common/disk_room.h"
#include "tests/common/require.h"
#include "tests/support/memory_metaserver.h"

namespace cairn::testing {
namespace {

class TrashPurgerTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kDiskBytes = uint64_t{100} << 30;

  void MakeAndRemove(const std::string& name, uint64_t bytes = 0) {
    v1::Command command;
    command.mutable_create()->set_parent(kRootInode.value);
    command.mutable_create()->set_name(name);
    command.mutable_create()->set_flags(O_RDWR);
    const uint64_t inode = ValueOf(leader_.state().ProposeAndWait(command)).inode();
    if (bytes > 0) {
      command.mutable_commit_write()->set_inode(inode);
      command.mutable_commit_write()->set_end(bytes);
      command.mutable_commit_write()->add_runs()->set_count(1);
      CAIRN_REQUIRE(ValueOf(leader_.state().ProposeAndWait(command)).code() == 0);
    }
    command.mutable_unlink()->set_parent(kRootInode.value);
    command.mutable_unlink()->set_name(name);
    CAIRN_REQUIRE(ValueOf(leader_.state().ProposeAndWait(command)).code() == 0);
  }
  void TickAfter(Duration time) {
    clock_.Advance(time);
    purger_.Tick();
  }
  v1::StateRecord State() { return ValueOf(LoadState(*leader_.state().View())); }
  uint64_t Entries() { return State().books().trash().sums().entries(); }
  uint64_t LargeFiles() { return State().books().trash().large().rows(); }

  ManualClock clock_;
  std::vector<LogEntry> log_;
  uint64_t excess_bytes_ = 0;
  uint64_t urgent_bytes_ = 0;
  uint64_t transient_bytes_ = 0;
  uint64_t disk_bytes_ = kDiskBytes;
  uint64_t metadata_bytes_ = kDiskBytes;
  std::optional<uint64_t> room_;
  MemoryMetaserver leader_{log_, clock_, Term(1), nullptr, {.trash_seconds = 3600}};
  TaskScheduler tasks_{clock_};
  TrashPurger purger_{
      {leader_.state(), clock_,
       [this] { return SpaceShortage{excess_bytes_, urgent_bytes_, false, transient_bytes_}; },
       [this] {
         DiskSpace space;
         space.total_bytes = disk_bytes_;
         space.available_bytes = metadata_bytes_;
         return space;
       },
       [this](std::optional<uint64_t> bytes) { room_ = bytes; }},
      tasks_};
};

TEST_F(TrashPurgerTest, OneTickPurgesAllThatIsDueAndAnEmptyTrashCostsNoLogEntry) {
  for (const char* name : {"a", "b", "c"}) MakeAndRemove(name);
  const size_t before = log_.size();
  for (int minute = 1; minute < 60; ++minute) TickAfter(std::chrono::minutes(1));
  EXPECT_EQ(Entries(), 3u);
  EXPECT_EQ(log_.size(), before + 5);
  TickAfter(std::chrono::seconds(61));
  EXPECT_EQ(Entries(), 0u);
  TickAfter(std::chrono::hours(1));
  EXPECT_EQ(log_.size(), before + 6);
}

TEST_F(TrashPurgerTest, RuleS8FullDisksExpectRoomFromTheRemovalUntilTheChunksHaveGone) {
  purger_.Tick();
  EXPECT_FALSE(room_);
  MakeAndRemove("first", 4096);
  EXPECT_TRUE(room_);
  MakeAndRemove("second", 4096);
  excess_bytes_ = 4096;
  for (int tick = 0; tick < 3; ++tick) TickAfter(std::chrono::seconds(1));
  EXPECT_EQ(LargeFiles(), 1u);
  EXPECT_EQ(room_, 8192u);
  TickAfter(std::chrono::seconds(10));
  TickAfter(std::chrono::seconds(10));
  EXPECT_EQ(LargeFiles(), 0u);
  EXPECT_TRUE(room_);
  EXPECT_EQ(State().next_event(), 1u);
  TickAfter(std::chrono::minutes(1));
  EXPECT_FALSE(room_);
}

TEST_F(TrashPurgerTest, WritersWaitForADiskThatIsSlowToFreeTheSpace) {
  MakeAndRemove("large", 1u << 20);
  excess_bytes_ = urgent_bytes_ = 4096;
  for (int tick = 0; tick < 2; ++tick) TickAfter(std::chrono::seconds(1));
  ASSERT_EQ(LargeFiles(), 0u);
  TickAfter(std::chrono::seconds(61));  // No collector runs here, so the wait for it times out.
  EXPECT_TRUE(room_);
  TickAfter(std::chrono::seconds(11));
  EXPECT_FALSE(room_);
}

TEST_F(TrashPurgerTest, ASeriesOfRemovedSnapshotsDoesNotMakeWritersWaitForever) {
  urgent_bytes_ = 4096;
  std::vector<bool> waits;
  for (int round = 0; round < 6; ++round) {
    v1::Command command;
    v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
    step.set_directory(kRootInode.value);
    step.set_era(State().books().era());
    step.mutable_origin()->set_name(std::to_string(round));
    using Kind = v1::SnapshotCommand;
    for (const auto kind : {Kind::TAKE, Kind::FINISH, Kind::REMOVE}) {
      step.set_kind(kind);
      ASSERT_EQ(ValueOf(leader_.state().ProposeAndWait(command)).code(), 0u);
    }
    waits.push_back(room_.has_value());
    TickAfter(std::chrono::seconds(5));
  }
  EXPECT_EQ(waits, std::vector({true, true, true, true, false, true}));
}

TEST_F(TrashPurgerTest, AShortageThatOnlyOneTickSeesCostsNothing) {
  MakeAndRemove("large", 4096);
  for (const uint64_t excess : {4096u, 0u, 4096u}) {
    excess_bytes_ = excess;
    TickAfter(std::chrono::seconds(1));
  }
  EXPECT_EQ(LargeFiles(), 1u);
  TickAfter(std::chrono::seconds(1));
  EXPECT_EQ(LargeFiles(), 0u);
}

TEST_F(TrashPurgerTest, ALeaderNearItsReserveKeepsNothingUntilItHasRoomAgain) {
  MakeAndRemove("before");
  metadata_bytes_ = 0;
  purger_.Tick();
  MakeAndRemove("during");
  EXPECT_EQ(Entries(), 1u);
  TickAfter(std::chrono::minutes(1));
  EXPECT_EQ(Entries(), 0u);
  metadata_bytes_ = kLargestMetadataReserve;
  purger_.Tick();
  MakeAndRemove("after");
  EXPECT_EQ(Entries(), 1u);
  EXPECT_NE(purger_.FindTrouble(), "");
}

TEST_F(TrashPurgerTest, OnlyALastingShortageOnTheLeadersDiskCostsEntries) {
  for (const char* name : {"first", "second"}) {
    metadata_bytes_ = kDiskBytes;
    purger_.Tick();
    metadata_bytes_ = 4096;
    purger_.Tick();
    MakeAndRemove(name);
    TickAfter(std::chrono::minutes(9));
  }
  EXPECT_EQ(Entries(), 2u);
  TickAfter(std::chrono::minutes(1));
  EXPECT_EQ(Entries(), 0u);
}

TEST_F(TrashPurgerTest, ATrashThatFillsTheLeadersDiskItselfGetsNoGrace) {
  disk_bytes_ = 1u << 20;
  metadata_bytes_ = 4096;
  purger_.Tick();
  for (int i = 0; i < 6; ++i) MakeAndRemove(std::to_string(i));
  TickAfter(std::chrono::seconds(1));
  EXPECT_EQ(Entries(), 0u);
}

TEST_F(TrashPurgerTest, ADiskThatShouldFreeSpaceByItselfHasALimitedTime) {
  transient_bytes_ = 4096;
  purger_.Tick();
  EXPECT_TRUE(room_);
  MakeAndRemove("large", 4096);
  for (int tick = 0; tick < 14; ++tick) TickAfter(std::chrono::seconds(1));
  EXPECT_EQ(LargeFiles(), 1u);
  for (int tick = 0; tick < 2; ++tick) TickAfter(std::chrono::seconds(1));
  EXPECT_EQ(LargeFiles(), 0u);
}

TEST_F(TrashPurgerTest, ASteadyFlowOfSmallFilesIsPurgedAndMakesNoWriterWait) {
  excess_bytes_ = urgent_bytes_ = 100u << 10;
  for (int second = 0; second < 80; ++second) {
    MakeAndRemove(std::to_string(second), 4096);
    TickAfter(std::chrono::seconds(1));
    ASSERT_LE(LargeFiles(), 1u);
    ASSERT_TRUE(second < 7 || !room_) << "after " << second << " s";
  }
  MakeAndRemove("journal", 4096);
  EXPECT_FALSE(room_);
  MakeAndRemove("large", 1u << 20);
  EXPECT_TRUE(room_);
}

}  // namespace
}  // namespace cairn::testing
