#include "metaserver/runtime/disk_reserve.h"

#include <gtest/gtest.h>

#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"
#include "tests/support/small_disk.h"

namespace cairn {
namespace {

DiskReserve With(uint64_t available_mib, uint64_t total_gib = 100) {
  const DiskSpace space{.total_bytes = total_gib << 30, .available_bytes = available_mib << 20};
  return DiskReserve([space] { return space; });
}

Status Admit(uint64_t available_mib, const v1::Command& command) {
  return With(available_mib).Admit(command);
}

template <typename Fill>
v1::Command Make(const Fill& fill) {
  v1::Command command;
  fill(command);
  return command;
}

v1::Command Create() {
  return Make([](auto& command) { command.mutable_create(); });
}
v1::Command Unlink() {
  return Make([](auto& command) { command.mutable_unlink(); });
}
v1::Command WriteLease() {
  return Make([](auto& command) { command.mutable_extend(); });
}
v1::Command Commit() {
  return Make([](auto& command) { command.mutable_commit_write(); });
}

TEST(DiskReserveTest, WithRoomEverythingIsTaken) {
  EXPECT_THAT(Admit(256, Create()), IsOk());
  EXPECT_THAT(Admit(256, Commit()), IsOk());
}

TEST(DiskReserveTest, BelowTheReserveNewNamesAreRefusedFirst) {
  EXPECT_THAT(Admit(255, Create()), StatusIs(ErrorCode::kNoSpace));
  EXPECT_THAT(Admit(128, WriteLease()), IsOk());
  EXPECT_TRUE(With(128).AdmitsNewWrites());
  EXPECT_THAT(Admit(127, WriteLease()), StatusIs(ErrorCode::kNoSpace));
  EXPECT_FALSE(With(127).AdmitsNewWrites());
}

TEST(DiskReserveTest, NewNamesWaitWhileAFullDataDiskIsPurged) {
  DiskReserve reserve = With(100);
  reserve.SetExpectsDataSpace(true);
  EXPECT_THAT(reserve.Admit(Create()), StatusIs(ErrorCode::kNoSpace));
  reserve.OnFullDataDisk();
  EXPECT_THAT(reserve.Admit(Create()), StatusIs(ErrorCode::kBusy));
  reserve.SetExpectsDataSpace(false);
  EXPECT_THAT(reserve.Admit(Create()), StatusIs(ErrorCode::kNoSpace));
}

TEST(DiskReserveTest, NewNamesWaitUntilTheLeaderHasLookedAtTheDataDisks) {
  DiskSpace space{.total_bytes = uint64_t{100} << 30, .available_bytes = uint64_t{1} << 30};
  DiskReserve reserve([&space] { return space; });
  reserve.SetExpectsDataSpace(true);
  Status status = reserve.Admit(Create());
  ASSERT_THAT(status, IsOk());
  space.available_bytes = 100u << 20;
  const Deadline deadline = Deadline::After(std::chrono::seconds(30));
  while (status.ok() && !deadline.Passed()) status = reserve.Admit(Create());
  EXPECT_THAT(status, StatusIs(ErrorCode::kBusy));
}

TEST(DiskReserveTest, AcceptedWritesAreStoredOrWait) {
  const v1::Command chunks =
      Make([](auto& command) { command.mutable_extend()->mutable_chunks(); });
  for (const v1::Command& command : {Commit(), chunks}) {
    EXPECT_THAT(Admit(64, command), IsOk());
    EXPECT_THAT(Admit(63, command), StatusIs(ErrorCode::kBusy));
  }
}

TEST(DiskReserveTest, WhateverAUserMayFillTheDiskWithIsRefusedLikeNewNames) {
  const std::vector<v1::Command> fillers = {
      Make([](auto& command) { command.mutable_set_xattr()->set_value("x"); }),
      Make([](auto& command) { command.mutable_make_symlink(); }),
  };
  for (const v1::Command& command : fillers) {
    EXPECT_THAT(Admit(256, command), IsOk()) << command.ShortDebugString();
    EXPECT_THAT(Admit(255, command), StatusIs(ErrorCode::kNoSpace)) << command.ShortDebugString();
  }
}

TEST(DiskReserveTest, NoFileIsEmptiedForContentsThatAreRefused) {
  const v1::Command truncation = Make([](auto& command) { command.mutable_open_truncate(); });
  const v1::Command contents =
      Make([](auto& command) { command.mutable_commit_write()->set_inline_data("x"); });
  for (const uint64_t available_mib : {0u, 127u, 128u, 255u, 256u}) {
    EXPECT_EQ(Admit(available_mib, truncation).code(), Admit(available_mib, WriteLease()).code());
    EXPECT_NE(Admit(available_mib, contents).code(), ErrorCode::kNoSpace);
  }
}

TEST(DiskReserveTest, WhatFreesRoomIsNeverRefusedNorASessionToAskForIt) {
  const std::vector<v1::Command> removers = {
      Unlink(),
      Make([](auto& command) { command.mutable_remove_directory(); }),
      Make([](auto& command) { command.mutable_set_xattr()->set_remove(true); }),
      Make([](auto& command) { command.mutable_lock()->set_type(v1::LOCK_NONE); }),
      Make([](auto& command) { command.mutable_open_session(); }),
  };
  for (const v1::Command& command : removers) {
    EXPECT_THAT(Admit(0, command), IsOk()) << command.ShortDebugString();
  }
}

TEST(DiskReserveTest, FarBelowTheReserveNothingIsApplied) {
  EXPECT_TRUE(With(32).HasRoomToApply());
  EXPECT_FALSE(With(31).HasRoomToApply());
  EXPECT_TRUE(With(0, 0).HasRoomToApply()) << "a disk that is not known";
}

TEST(DiskReserveTest, TellsWhatTheStateMayGrowBy) {
  EXPECT_EQ(With(300).Writable().available_bytes, 44u << 20);
  EXPECT_EQ(With(100).Writable().available_bytes, 0u);
  EXPECT_EQ(With(100).Writable().total_bytes, uint64_t{100} << 30);
}

TEST(DiskReserveTest, WhatTheBallastLeavesIsForThoseWhoRemoveSomething) {
  const TemporaryDirectory place;
  testing::SmallDisk disk(uint64_t{1} << 30);
  Ballast ballast(disk, place.path());
  disk.LeaveBytes(1u << 20);
  ballast.Tend();
  DiskReserve reserve([] { return DiskSpace{uint64_t{1} << 30, 100u << 20}; }, &ballast);
  EXPECT_THAT(reserve.Admit(WriteLease()), StatusIs(ErrorCode::kNoSpace));
  EXPECT_FALSE(reserve.AdmitsNewWrites());
  EXPECT_THAT(reserve.Admit(Commit()), IsOk());
  EXPECT_THAT(reserve.Admit(Unlink()), IsOk());
  EXPECT_EQ(reserve.Writable().available_bytes, 0u);
}

TEST(DiskReserveTest, LocksAndRetentionsOutlastOtherChanges) {
  const std::vector<v1::Command> commands = {
      Make([](auto& command) { command.mutable_lock()->set_type(v1::LOCK_SHARED); }),
      Make([](auto& command) { command.mutable_trash()->mutable_set(); }),
      Make([](auto& command) {
        auto& step = *command.mutable_snapshot()->add_steps();
        step.set_kind(v1::SnapshotCommand::SCHEDULE);
        step.mutable_schedule();
      }),
  };
  for (const v1::Command& command : commands) {
    EXPECT_THAT(Admit(86, command), IsOk()) << command.ShortDebugString();
    EXPECT_THAT(Admit(85, command), StatusIs(ErrorCode::kNoSpace)) << command.ShortDebugString();
  }
}

}  // namespace
}  // namespace cairn
