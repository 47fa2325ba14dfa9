#include "client/metadata/access_times.h"

#include <future>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

using client::InodeTimes;
using client::IsAccessTimeDue;

TEST(AccessTimeRuleTest, ReadingCountsAfterAChangeOrADay) {
  const WallTime now{200000, 0};
  const auto due = [&](const InodeTimes& times) {
    return IsAccessTimeDue(AccessTimeRule::kRelative, times, now);
  };
  EXPECT_TRUE(due({{199000, 0}, {199000, 0}, {1, 0}}));
  EXPECT_TRUE(due({{199000, 0}, {1, 0}, {199000, 1}}));
  EXPECT_FALSE(due({{199000, 1}, {199000, 0}, {199000, 0}}));
  EXPECT_TRUE(due({{200000 - 86400, 0}, {1, 0}, {1, 0}}));
  const InodeTimes read_since{{199000, 1}, {199000, 0}, {199000, 0}};
  EXPECT_TRUE(IsAccessTimeDue(AccessTimeRule::kAlways, read_since, now));
  EXPECT_FALSE(IsAccessTimeDue(AccessTimeRule::kNever, {}, now));
}

class AccessTimesTest : public MountTest {
 protected:
  int64_t ShownSeconds() { return mount_->GetAttributes(inode_)->attributes.st_atim.tv_sec; }
  int64_t SecondsAtServer() {
    return cluster_.metadata().Inode(inode_).attributes().access_time().seconds();
  }
  void MakeFile(const std::string& name = "a") {
    OpenFilePtr file = Create(name);
    EXPECT_TRUE(Write(file, 0, "text").ok());
    EXPECT_TRUE(mount_->Fsync(file).ok());
    Close(file);
    ClearAccessTime();
  }
  void ReadAndClose() {
    const OpenFilePtr file = Open(inode_, O_RDONLY).file;
    EXPECT_EQ(Read(file, 0, 4), "text");
    Close(file);
  }
  bool AwaitCommit() {
    return Within(std::chrono::seconds(20), [&] { return SecondsAtServer() > 0; });
  }
  void ClearAccessTime() {
    AttributeChanges change;
    change.access_time = WallTime{};
    EXPECT_TRUE(mount_->SetAttributesOf(who_, inode_, change).has_value());
  }
  void MountWith(AccessTimeRule rule) {
    MountOptions options = cluster_.Options();
    options.access_times = rule;
    Mount(options);
  }
};

TEST_F(AccessTimesTest, AReadIsSeenAtOnceAndToldLater) {
  MakeFile();
  ASSERT_TRUE(mount_->ReportCloses(Deadline::After(std::chrono::seconds(20))).ok());
  OpenFilePtr file = Open(inode_, O_RDONLY).file;
  cluster_.script().ForgetEvents();
  for (int i = 0; i < 100; ++i) EXPECT_EQ(Read(file, 0, 4), "text");
  EXPECT_GT(ShownSeconds(), 0);
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return SecondsAtServer() > 0; }));
  EXPECT_THAT(cluster_.script().events(), ::testing::ElementsAre(v1::METADATA_COMMIT_ACCESS_TIMES));
  EXPECT_EQ(ShownSeconds(), SecondsAtServer());
}

TEST_F(AccessTimesTest, AStatThatItsCommitOvertakesShowsTheRead) {
  MakeFile("later");
  const InodeId later = inode_;
  MakeFile();
  cluster_.script().Add(
      {v1::METADATA_COMMIT_ACCESS_TIMES, {ErrorCode::kUnavailable, "later"}, false, false, 0});
  ReadAndClose();
  ASSERT_TRUE(cluster_.metadata().RefuseLeases(inode_));
  cluster_.script().Add({v1::METADATA_GET_ATTRIBUTES, OkStatus(), true, true});
  auto stat = std::async(std::launch::async,
                         [this, inode = inode_] { return mount_->GetAttributes(inode); });
  EXPECT_TRUE(cluster_.script().AwaitHeld(1));
  cluster_.script().Clear();
  EXPECT_TRUE(AwaitCommit());
  // The mount sends the next batch only after it has taken in the answer to the first.
  inode_ = later;
  ReadAndClose();
  EXPECT_TRUE(AwaitCommit());
  cluster_.script().LetGo();
  EXPECT_GT(ValueOf(stat.get()).attributes.st_atim.tv_sec, 0);
}

TEST_F(AccessTimesTest, AnotherMountCanSetBackATimeThatWasJustCommitted) {
  MakeFile();
  ReadAndClose();
  ASSERT_TRUE(AwaitCommit());
  AttributeChanges change;
  change.access_time = WallTime{42, 0};
  ASSERT_TRUE(MountAnother()->SetAttributesOf(who_, inode_, change).has_value());
  // The read is pending until the answer to its commit has come.
  EXPECT_TRUE(Within(std::chrono::seconds(20), [&] { return ShownSeconds() == 42; }));
}

TEST_F(AccessTimesTest, ItGoesWithTheCommitOfWhatIsWritten) {
  MakeFile();
  OpenFilePtr file = Open(inode_).file;
  EXPECT_EQ(Read(file, 0, 4), "text");
  EXPECT_TRUE(Write(file, 0, "TEXT").ok());
  cluster_.script().ForgetEvents();
  EXPECT_TRUE(mount_->Fsync(file).ok());
  EXPECT_GT(SecondsAtServer(), 0);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_COMMIT_WRITE), 1u);
}

TEST_F(AccessTimesTest, AChosenTimeStaysAfterAnEarlierRead) {
  MakeFile();
  OpenFilePtr file = Open(inode_, O_RDONLY).file;
  EXPECT_EQ(Read(file, 0, 4), "text");
  AttributeChanges change;
  change.access_time = WallTime{42, 0};
  EXPECT_TRUE(mount_->SetAttributesOf(who_, inode_, change).has_value());
  EXPECT_EQ(ShownSeconds(), 42);
  mount_.reset();  // tells what is left
  EXPECT_EQ(SecondsAtServer(), 42);
}

TEST_F(AccessTimesTest, WhatIsNotToldYetIsToldAtUnmount) {
  MakeFile();
  OpenFilePtr file = Open(inode_, O_RDONLY).file;
  EXPECT_EQ(Read(file, 0, 4), "text");
  Close(std::move(file));
  mount_.reset();
  EXPECT_GT(SecondsAtServer(), 0);
}

TEST_F(AccessTimesTest, AMountThatKeepsNoneTellsNone) {
  MakeFile();
  MountWith(AccessTimeRule::kNever);
  EXPECT_EQ(Read(Open(inode_, O_RDONLY).file, 0, 4), "text");
  EXPECT_EQ(ShownSeconds(), 0);
  MountWith(AccessTimeRule::kRelative);
  EXPECT_EQ(Read(Open(inode_, O_RDONLY | O_NOATIME).file, 0, 4), "text");
  EXPECT_EQ(ShownSeconds(), 0);
}

TEST_F(AccessTimesTest, ListingADirectoryIsReadingIt) {
  inode_ = kRootInode;
  ClearAccessTime();
  EXPECT_TRUE(mount_->ReadDirectory(who_, kRootInode, 0, 10, false).has_value());
  EXPECT_GT(ShownSeconds(), 0);
}

}  // namespace
}  // namespace cairn::testing
