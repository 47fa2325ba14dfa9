#include "metaserver/machine/jobs/trash_source.h"

#include <functional>

#include "metaserver/machine/jobs/tree_job_info.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "tests/metaserver/machine/trash/trash_test.h"

namespace cairn::testing {
namespace {

class TrashRestoreTest : public TrashTest {
 protected:
  // Runs the job to its end, in small steps. All files count as cold.
  Code Restore(const std::string& source, const std::string& target) {
    request_.set_inode(kRootInode.value);
    request_.set_source(source);
    request_.set_target(target);
    const Result<TrashRestorePlan> plan = PlanTrashRestore(*fs_.store().View(), request_, 1);
    if (!plan) return plan.error().code();
    v1::Command command;
    v1::TreeJobCommand& step = *command.mutable_tree_job();
    step.set_kind(v1::TreeJobCommand::START);
    *step.mutable_order() = plan->order;
    step.set_most_inodes(2);
    while (true) {
      const v1::Outcome outcome = fs_.Apply(fs_.Complete(command));
      if (outcome.code() != 0) return Namespace::CodeOf(outcome);
      step.set_id(outcome.tree_job());
      const auto state = ValueOf(LoadTreeJob(*fs_.store().View(), step.id())).state();
      if (state == v1::TreeJobRecord::ENDED) return Code::kOk;
      if (step.kind() == v1::TreeJobCommand::START && when_started_) when_started_();
      if (state == v1::TreeJobRecord::BUILT && when_built_) when_built_();
      step.set_kind(state == v1::TreeJobRecord::BUILT      ? v1::TreeJobCommand::PUBLISH
                    : state == v1::TreeJobRecord::CLEANING ? v1::TreeJobCommand::CLEAN
                                                           : v1::TreeJobCommand::BUILD);
    }
  }

  v1::RestoreTrashRequest request_;
  std::function<void()> when_started_;
  std::function<void()> when_built_;
};

TEST_F(TrashRestoreTest, ATreeComesBackWithItsLinksAndTimesAndLeavesTheTrash) {
  fs_.MakeDirectory("/d", 0750);
  fs_.MakeDirectory("/d/e");
  MakeLarge("/d/e/large");
  fs_.SetXattr("/d/e/large", "user.a", "b");
  fs_.Link("/d/e/large", "/d/twin");
  const int64_t modified = fs_.Stat("/d").modify_time().seconds();
  fs_.Unlink("/d/e/large");
  fs_.RemoveDirectory("/d/e");
  fs_.Unlink("/d/twin");
  fs_.RemoveDirectory("/d");
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  EXPECT_EQ(fs_.Mode("/d"), 0750u);
  EXPECT_EQ(fs_.Stat("/d").modify_time().seconds(), modified);
  EXPECT_EQ(fs_.Resolve("/d/twin"), fs_.Resolve("/d/e/large"));
  EXPECT_EQ(fs_.Stat("/d/twin").xattrs(), 1u);
  EXPECT_EQ(fs_.Runs("/d/twin"), "0+1");
  EXPECT_EQ(RowsOf("rVMK"), 0u);
  EXPECT_EQ(fs_.Fault(), "");
}

TEST_F(TrashRestoreTest, WhatWentEarlierOrByAnotherUserComesOnlyWithATime) {
  fs_.MakeDirectory("/d", 0777);
  MakeAndRemove("/d/early");
  Pass(61);
  MakeAndRemove("/d/late");
  fs_.As(User(7, 7));
  MakeAndRemove("/d/foreign");
  fs_.As({});
  fs_.RemoveDirectory("/d");
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  EXPECT_EQ(fs_.List("/d"), Paths{"late"});
  EXPECT_EQ(Restore("d", "d"), Code::kExists);
  request_.set_since_ms(0);
  ASSERT_EQ(Restore("d", "rest"), Code::kOk);
  EXPECT_EQ(fs_.List("/rest").size(), 2u);
  EXPECT_TRUE(IsWhollyEmpty());
}

v1::Caller CallerOfDeletion(uint64_t id) {
  v1::Caller caller;
  caller.mutable_deletion()->set_id(id);
  return caller;
}

TEST_F(TrashRestoreTest, ADirectoryComesWithItsOwnDeletionWhateverThePauses) {
  fs_.MakeDirectory("/d");
  fs_.As(CallerOfDeletion(1));
  MakeAndRemove("/d/early");
  Pass(61);
  fs_.As(CallerOfDeletion(2));
  MakeAndRemove("/d/journal");
  fs_.As(CallerOfDeletion(1));
  fs_.RemoveDirectory("/d");
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  EXPECT_EQ(fs_.List("/d"), Paths{"early"});
}

TEST(TrashOfUpgradeTest, NoDeletionIsStoredBeforeItsClusterVersion) {
  BooksNamespace fs(kDeletionsClusterVersion - 1);
  fs.As(CallerOfDeletion(1));
  for (const bool is_finalized : {false, true}) {
    if (is_finalized) fs.Finalize();
    fs.MakeFile("/f");
    fs.Unlink("/f");
    const v1::TrashedName name = FindTrashedName(*fs.store().View(), kRootInode, "f");
    ASSERT_FALSE(name.entries().empty());
    EXPECT_EQ(name.entries().rbegin()->has_deletion(), is_finalized);
  }
}

TEST_F(TrashRestoreTest, AnOlderVersionDoesNotStandInForAPurgedFile) {
  MakeAndRemove("/f");
  MakeLarge("/f");
  fs_.Unlink("/f");
  v1::TrashCommand::Purge purge;
  purge.set_disk_bytes(1);
  Purge(purge);
  EXPECT_EQ(Restore("f", "f"), Code::kNotFound);
  EXPECT_EQ(RowsOf("My"), 0u);
  for (int round = 0; round < 6; ++round) {
    Pass(600);
    Purge();
  }
  EXPECT_TRUE(IsWhollyEmpty());
}

TEST_F(TrashRestoreTest, AMergeLeavesInTheTrashWhatItWouldOverwrite) {
  fs_.MakeDirectory("/d");
  MakeAndRemove("/d/free");
  MakeAndRemove("/d/taken");
  fs_.MakeFile("/d/taken", 0600);
  request_.set_is_merge(true);
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  EXPECT_TRUE(fs_.Exists("/d/free"));
  EXPECT_EQ(fs_.Mode("/d/taken"), 0600u);
  EXPECT_EQ(Listed(), Paths{"d/taken"});
}

TEST_F(TrashRestoreTest, RemovingADirectoryGivesNoRightToWhatOthersHaveRemovedFromIt) {
  fs_.Chmod("/", 0777);
  fs_.As(User(7, 7));
  fs_.MakeDirectory("/d");
  MakeAndRemove("/d/f");
  *request_.mutable_caller() = User(8, 8);
  EXPECT_EQ(Restore("d/f", "mine"), Code::kPermission);
  fs_.As(User(8, 8));
  fs_.RemoveDirectory("/d");
  request_.set_since_ms(0);
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  EXPECT_EQ(fs_.List("/d"), Paths{});
}

TEST_F(TrashRestoreTest, AFileThatWasLeftOutForItsWriterStaysAlthoughItIsClosedMeanwhile) {
  const uint64_t session = fs_.OpenSession("writer");
  fs_.MakeDirectory("/d");
  fs_.MakeFile("/d/f");
  fs_.InSession(session);
  fs_.BeginWriting("/d/f");
  fs_.HeldBy({session});
  fs_.Unlink("/d/f");
  fs_.RemoveDirectory("/d");
  v1::Command raise;
  raise.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::RAISE_ERA);
  fs_.Run(raise);
  when_built_ = [&] { fs_.CloseSession(session); };
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  EXPECT_EQ(fs_.List("/d"), Paths{});
  EXPECT_EQ(Listed(), (Paths{"d", "d/f"}));
}

TEST_F(TrashRestoreTest, RuleS3AFileThatATokenMayStillWriteNeedsANewEra) {
  MakeLarge("/f");
  fs_.Unlink("/f");
  request_.set_inode(kRootInode.value);
  request_.set_source("f");
  request_.set_target("f");
  EXPECT_TRUE(ValueOf(PlanTrashRestore(*fs_.store().View(), request_, 0)).needs_era);
  EXPECT_FALSE(ValueOf(PlanTrashRestore(*fs_.store().View(), request_, 1)).needs_era);
}

TEST_F(TrashRestoreTest, EmptyingSparesWhatARunningRestoreNeeds) {
  fs_.As(CallerOfDeletion(1));
  fs_.MakeDirectory("/d");
  MakeAndRemove("/d/f");
  fs_.RemoveDirectory("/d");
  fs_.As(CallerOfDeletion(2));
  MakeAndRemove("/other");
  v1::TrashCommand::Erase erase;
  when_started_ = [&] {
    v1::EmptyTrashRequest empty;
    empty.set_inode(kRootInode.value);
    const std::unique_ptr<ReadView> view = fs_.store().View();
    EXPECT_EQ(ValueOf(TrashReader(*view, empty).PlanEmptying(empty, {}, erase)).restoring(), 2u);
  };
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  ASSERT_EQ(erase.entries_size(), 1);
  EXPECT_EQ(erase.entries(0).name(), "other");
}

TEST_F(TrashRestoreTest, AJobReportsWhatWasPurgedWhileItRan) {
  fs_.MakeDirectory("/d");
  MakeLarge("/d/f");
  fs_.Unlink("/d/f");
  fs_.RemoveDirectory("/d");
  request_.set_planned_inodes(2);
  when_started_ = [&] {
    v1::TrashCommand::Purge purge;
    purge.set_disk_bytes(1);
    Purge(purge);
  };
  ASSERT_EQ(Restore("d", "d"), Code::kOk);
  EXPECT_EQ(DescribeTreeJob(ValueOf(LoadTreeJob(*fs_.store().View(), 1)), {}).missing_inodes(), 1u);
}

}  // namespace
}  // namespace cairn::testing
