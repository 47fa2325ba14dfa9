// The steps of jobs, one command at a time. Each finds all that it needs in the rows, as after a
// change of leader.
#include "metaserver/machine/jobs/tree_job_steps.h"

#include <map>

#include "metaserver/machine/jobs/endangered_databases.h"
#include "metaserver/machine/jobs/inode_copier.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/tree_job_info.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "namespace/quota_id.h"
#include "tests/metaserver/machine/apply/books_test.h"

namespace cairn::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;
using JobStep = v1::TreeJobCommand;
using JobRow = v1::TreeJobRecord;

class TreeJobTest : public BooksTest {
 protected:
  TreeJobTest() {
    for (const char* path : {"/s", "/s/a", "/s/a/b", "/s/e", "/to"}) fs_.MakeDirectory(path, 0755);
    fs_.Chmod("/to", 0777);
    for (const char* path : {"/s/big", "/s/a/small", "/s/a/b/empty"}) fs_.MakeFile(path);
    fs_.Commit("/s/big", 3u << 20, {{0, 3}}, 0);
    fs_.CommitInline("/s/a/small", "words", 0);
    fs_.Link("/s/big", "/s/a/b/twin");
    fs_.MakeSymlink("/s/link", "big");
    fs_.MakeNode("/s/a/pipe", S_IFIFO | 0600);
    fs_.SetXattr("/s/a", "user.colour", "red");
  }

  Code Snap(v1::SnapshotCommand::Kind kind, InodeId directory, uint64_t era,
            const v1::SnapshotOrigin& origin = {}) {
    v1::Command command;
    v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
    step.set_kind(kind);
    step.set_directory(directory.value);
    step.set_era(era);
    *step.mutable_origin() = origin;
    return fs_.Run(command);
  }
  v1::SnapshotRow Take(InodeId directory, v1::SnapshotOrigin origin = {}) {
    if (origin.name().empty()) origin.set_name("then");
    const uint64_t era = fs_.State().books().era();
    CAIRN_REQUIRE(Snap(v1::SnapshotCommand::TAKE, directory, 0, origin) == Code::kOk);
    CAIRN_REQUIRE(Snap(v1::SnapshotCommand::FINISH, directory, era) == Code::kOk);
    return ValueOf(FindSnapshots(*fs_.store().View(), directory)).back();
  }
  void Remove(const v1::SnapshotRow& snapshot) {
    Snap(v1::SnapshotCommand::REMOVE, InodeId(snapshot.directory()), snapshot.era());
  }

  Code Start(InodeId source, const std::string& directory, const std::string& name) {
    v1::Command command;
    JobStep& start = *command.mutable_tree_job();
    start.set_kind(JobStep::START);
    start.set_synced_era(fs_.State().books().era());
    *start.mutable_order() = order_;
    start.mutable_order()->set_inode(source.value);
    start.mutable_order()->set_directory(fs_.Resolve(directory).value);
    start.mutable_order()->set_name(name);
    const v1::Outcome outcome = fs_.Apply(fs_.Complete(command));
    id_ = outcome.tree_job();
    return Namespace::CodeOf(outcome);
  }
  JobRow Job() { return ValueOf(LoadTreeJob(*fs_.store().View(), id_)); }
  v1::Outcome Do(JobStep::Kind kind, const Status& cause = {}) {
    v1::Command command;
    JobStep& step = *command.mutable_tree_job();
    step.set_kind(kind);
    step.set_id(id_);
    step.set_most_inodes(step_size_);
    step.set_code(static_cast<uint32_t>(cause.code()));
    step.set_message(cause.message());
    return fs_.Apply(fs_.Complete(command));
  }
  // It does what the leader would do next.
  void Advance() {
    const JobRow job = Job();
    const auto snapshot = ValueOf(FindSnapshotOfJob(*fs_.store().View(), job));
    if (job.state() == JobRow::WAITING) Take(InodeId(job.order().inode()), SnapshotOriginOf(job));
    if (IsDecided(job) && snapshot) Remove(*snapshot);
    const JobStep::Kind kind = job.state() == JobRow::BUILT ? JobStep::PUBLISH : JobStep::BUILD;
    const v1::Outcome outcome = Do(IsDecided(job) ? JobStep::CLEAN : kind);
    CAIRN_REQUIRE(outcome.code() == 0 || !IsDecided(job));
    if (outcome.code() != 0) Do(JobStep::FAIL, {Namespace::CodeOf(outcome), outcome.message()});
    EXPECT_EQ(ValueOf(CheckSums(*fs_.store().View())).count, 0u);
  }
  Code Finish() {
    while (Job().state() != JobRow::ENDED) Advance();
    EXPECT_EQ(fs_.Fault(), "");
    return static_cast<Code>(Job().code());
  }
  Code Copy(InodeId source, const std::string& directory, const std::string& name) {
    const Code started = Start(source, directory, name);
    return started == Code::kOk ? Finish() : started;
  }

  // It has each path below the directory, with all that a copy keeps.
  std::map<std::string, std::string> Picture(const std::string& top) {
    std::map<std::string, std::string> picture;
    for (const auto& [path, id] : BooksWalk::FindPaths(*fs_.store().View())) {
      if (path != top && !path.starts_with(top + "/")) continue;
      const v1::InodeRecord inode = fs_.Inode(path);
      const v1::Attributes& has = inode.attributes();
      picture[path.substr(top.size())] =
          fmt::format("{:o} {} {} {} {} {} {} {} {} {}", has.mode(), has.links(), has.uid(),
                      has.gid(), has.size(), has.modify_time().seconds(), has.xattrs(),
                      inode.symlink_target(), inode.file().inline_data(), fs_.Runs(path));
    }
    return picture;
  }
  // The counters, the row of a job and the versions of layers move on.
  std::map<std::string, std::string> Rows() {
    std::map<std::string, std::string> rows;
    RequireOk(fs_.store().View()->Scan("", "", [&](std::string_view key, std::string_view row) {
      if (key[0] != 's' && key[0] != 'B') rows[std::string(key)] = key[0] == 'Y' ? "" : row;
      return true;
    }));
    rows["counters"] = fmt::format("{} {} {}", fs_.State().inode_count(), fs_.State().file_bytes(),
                                   fs_.State().books().tree_job_count());
    return rows;
  }
  void Limit(QuotaId quota, uint64_t inodes) {
    v1::Command command;
    command.mutable_set_quota()->set_quota(quota.value);
    command.mutable_set_quota()->mutable_change()->set_inodes(inodes);
    CAIRN_REQUIRE(fs_.Run(command) == Code::kOk);
  }

  v1::TreeJobOrder order_;
  uint64_t id_ = 0;
  uint32_t step_size_ = 1;
};

TEST_F(TreeJobTest, RuleS9ATreeAppearsWholeWithOneEventAndAsItWasAtTheStart) {
  const auto original = Picture("/s");
  ASSERT_EQ(Start(fs_.Resolve("/s"), "/to", "copy"), Code::kOk);
  Advance();
  fs_.Unlink("/s/a/small");
  fs_.Truncate("/s/big", 5);
  Watch("/");
  const uint64_t revision = fs_.Revision();
  while (Job().state() != JobRow::BUILT) Advance();
  EXPECT_FALSE(fs_.Exists("/to/copy"));
  EXPECT_EQ(fs_.Revision(), revision);
  EXPECT_EQ(Finish(), Code::kOk);
  EXPECT_THAT(Told(), ElementsAre("created to/copy"));
  EXPECT_EQ(Picture("/to/copy"), original);
  EXPECT_EQ(fs_.Resolve("/to/copy/big"), fs_.Resolve("/to/copy/a/b/twin"));
  EXPECT_NE(fs_.Inode("/to/copy/big").file().layers().base(), 0u);
  EXPECT_EQ(Job().done_inodes(), 9u);
  for (const auto& [key, row] : Rows()) EXPECT_TRUE(key[0] != 'G' && key[0] != 'b');
}

TEST_F(TreeJobTest, RuleS9AJobThatIsCancelledAtAnyStepLeavesNoRow) {
  const InodeId source = RootOf(Take(fs_.Resolve("/s")));
  ASSERT_EQ(Copy(source, "/to", "first"), Code::kOk);  // It freezes the layers.
  const auto before = Rows();
  for (const uint32_t size : {1u, 3u, 1000u}) {
    step_size_ = size;
    bool was_built = false;
    for (int steps = 0; !was_built; ++steps) {
      ASSERT_EQ(Start(source, "/to", "copy"), Code::kOk);
      for (int step = 0; step < steps; ++step) Advance();
      was_built = Job().state() == JobRow::BUILT;
      EXPECT_EQ(Do(JobStep::FAIL, {Code::kCancelled, "no"}).code(), 0u);
      EXPECT_EQ(Namespace::CodeOf(Do(JobStep::PUBLISH)), Code::kBusy);
      EXPECT_EQ(Finish(), Code::kCancelled);
      ASSERT_EQ(Rows(), before) << size << " " << steps;
    }
  }
}

TEST_F(TreeJobTest, ASnapshotOfTheTargetThatIsTakenMeanwhileKeepsNothingOfTheJob) {
  ASSERT_EQ(Start(fs_.Resolve("/s"), "/to", "copy"), Code::kOk);
  while (Job().state() != JobRow::BUILT) Advance();
  const v1::SnapshotRow snapshot = Take(fs_.Resolve("/to"));
  ASSERT_EQ(Finish(), Code::kOk);
  fs_.Chmod("/to/copy/big", 0600);
  EXPECT_FALSE(Rows()
                   .lower_bound(SavedRowPrefix(schema::InodeKey(fs_.Resolve("/to/copy/big"))))
                   ->first.starts_with("hi"));
  ASSERT_EQ(Copy(RootOf(snapshot), "/", "then"), Code::kOk);
  EXPECT_THAT(fs_.List("/then"), ElementsAre());
}

TEST_F(TreeJobTest, AFileIsClonedAtOnceIfItIsColdAndARetryMakesNoSecondOne) {
  order_.set_nonce(7);
  EXPECT_EQ(Start(fs_.Resolve("/s/big"), "/to", "f"), Code::kBusy);
  Take(fs_.Resolve("/s/e"));
  ASSERT_EQ(Start(fs_.Resolve("/s/big"), "/to", "f"), Code::kOk);
  EXPECT_EQ(Job().state(), JobRow::ENDED);
  EXPECT_EQ(fs_.Stat("/to/f").links(), 1u);
  EXPECT_EQ(Start(fs_.Resolve("/s/big"), "/to", "f"), Code::kOk);
  EXPECT_EQ(id_, 1u);
  order_.set_nonce(8);
  EXPECT_EQ(Start(fs_.Resolve("/s/big"), "/to", "f"), Code::kExists);
  EXPECT_EQ(fs_.Fault(), "");
}

TEST_F(TreeJobTest, AJobFailsWhenItsSnapshotOrItsDirectoryGoesOrItsNameIsTaken) {
  const v1::SnapshotRow snapshot = Take(fs_.Resolve("/s"));
  ASSERT_EQ(Start(RootOf(snapshot), "/to", "copy"), Code::kOk);
  fs_.MakeFile("/to/copy");
  EXPECT_EQ(Finish(), Code::kExists);
  ASSERT_EQ(Start(RootOf(snapshot), "/s/e", "copy"), Code::kOk);
  fs_.RemoveDirectory("/s/e");
  EXPECT_EQ(Finish(), Code::kNotFound);
  ASSERT_EQ(Start(RootOf(snapshot), "/to", "other"), Code::kOk);
  Advance();
  Remove(snapshot);
  EXPECT_EQ(Finish(), Code::kStaleHandle);
  EXPECT_EQ(Job().message(), "the snapshot was removed");
}

TEST_F(TreeJobTest, AQuotaRefusesAtTheStartOnTheWayAndAtTheEnd) {
  Limit(QuotaId::OfDirectory(fs_.Resolve("/to")), 9);
  EXPECT_EQ(Start(fs_.Resolve("/s"), "/to", "copy"), Code::kQuotaExceeded);
  Limit(QuotaId::OfDirectory(fs_.Resolve("/to")), 10);
  ASSERT_EQ(Start(fs_.Resolve("/s"), "/to", "copy"), Code::kOk);
  fs_.MakeFile("/to/late");
  EXPECT_EQ(Finish(), Code::kQuotaExceeded);
  fs_.Unlink("/to/late");
  EXPECT_EQ(Copy(fs_.Resolve("/s"), "/to", "copy"), Code::kOk);
  fs_.Chmod("/", 0777);
  *order_.mutable_caller() = User(5, 6);
  Limit(QuotaId::OfGroup(6), 4);
  EXPECT_EQ(Copy(fs_.Resolve("/s"), "/", "mine"), Code::kQuotaExceeded);
  EXPECT_EQ(Job().done_inodes(), 4u);
}

TEST_F(TreeJobTest, AUserOwnsAClonePlainlyAndMustBeAbleToReadAllOfIt) {
  fs_.Chmod("/s/big", 06755);
  fs_.SetXattr("/s/big", "trusted.secret", "x");
  *order_.mutable_caller() = User(5, 6);
  ASSERT_EQ(Copy(fs_.Resolve("/s"), "/to", "copy"), Code::kOk);
  const v1::Attributes big = fs_.Stat("/to/copy/big");
  EXPECT_EQ(fmt::format("{:o} {} {} {}", big.mode(), big.uid(), big.gid(), big.xattrs()),
            "100755 5 6 0");
  EXPECT_EQ(fs_.Stat("/to/copy/a").xattrs(), 1u);
  EXPECT_EQ(Start(fs_.Resolve("/s/a"), "/s", "copy"), Code::kAccessDenied);
  fs_.MakeNode("/s/e/disk", S_IFBLK | 0666, 8);
  EXPECT_EQ(Copy(fs_.Resolve("/s/e"), "/to", "devices"), Code::kPermission);
  fs_.Chmod("/s/a/b/empty", 0600);
  EXPECT_EQ(Copy(fs_.Resolve("/s/a"), "/to", "secret"), Code::kAccessDenied);
  EXPECT_THAT(Job().message(), HasSubstr("b/empty: user 5 has no read permission"));
  order_.set_keeps_owners(true);
  ASSERT_EQ(Copy(RootOf(Take(fs_.Resolve("/s"))), "/to", "restored"), Code::kOk);
  EXPECT_EQ(fs_.Stat("/to/restored/big").uid(), 0u);
  EXPECT_EQ(fs_.Mode("/to/restored/big"), 0755u);
}

TEST_F(TreeJobTest, WhatIsReplacedKeepsAName) {
  const auto original = Picture("/s/a");
  const InodeId top = fs_.Resolve("/s");
  const InodeId source = RootOf(Take(top));
  fs_.MakeFile("/s/new");
  order_.set_replaces(true);
  ASSERT_EQ(Copy(source, "/", "to"), Code::kOk);
  EXPECT_THAT(fs_.List("/"), UnorderedElementsAre("s", "to", "to.before-restore-1"));
  Limit(QuotaId::OfDirectory(top), 100);
  ASSERT_EQ(Copy(source, "/s", ""), Code::kOk);
  EXPECT_EQ(fs_.Resolve("/s"), top);
  EXPECT_THAT(fs_.List("/s"), UnorderedElementsAre("a", "big", "e", "link", "before-restore-2"));
  EXPECT_EQ(fs_.Stat("/s").links(), 5u);
  EXPECT_TRUE(fs_.Exists("/s/before-restore-2/new"));
  EXPECT_EQ(Picture("/s/a"), original);
}

TEST_F(TreeJobTest, RestoresInPlaceDoNotOverlap) {
  const InodeId source = RootOf(Take(fs_.Resolve("/s/e")));
  order_.set_kind(v1::TreeJobOrder::SNAPSHOT_RESTORE);
  order_.set_replaces(true);
  order_.set_is_in_place(true);
  ASSERT_EQ(Start(source, "/s", "a"), Code::kOk);
  const uint64_t first = id_;
  EXPECT_EQ(Start(source, "/s", "a"), Code::kTextBusy);
  EXPECT_EQ(Start(source, "/s/a", "b"), Code::kTextBusy);
  EXPECT_EQ(Start(source, "/", "s"), Code::kTextBusy);
  EXPECT_EQ(Start(source, "/", "to"), Code::kOk);
  id_ = first;
  Do(JobStep::FAIL, {Code::kCancelled, "cancelled"});
  EXPECT_EQ(Start(source, "/s", "a"), Code::kOk);
}

TEST_F(TreeJobTest, EntriesThatAreAddedToADirectoryReplaceNone) {
  fs_.MakeFile("/to/other");
  EXPECT_EQ(Copy(fs_.Resolve("/s/a"), "/to", ""), Code::kOk);
  EXPECT_THAT(fs_.List("/to"), UnorderedElementsAre("other", "b", "small", "pipe"));
  EXPECT_EQ(Copy(fs_.Resolve("/s/a"), "/to", ""), Code::kExists);
}

TEST_F(TreeJobTest, VeryManyEntriesAreAddedInPartsButReplaceNothing) {
  // The store in memory copies all its rows for each batch.
  const std::unique_ptr<ReadView> view = fs_.store().View();
  MetadataTransaction txn = ValueOf(MetadataTransaction::Begin(*view));
  v1::Command command;
  command.mutable_make_node()->set_parent(fs_.Resolve("/s/e").value);
  command.mutable_make_node()->set_mode(S_IFIFO);
  for (size_t count = 0; count <= kMostEntriesReplaced; ++count) {
    command.mutable_make_node()->set_name(std::to_string(count));
    command.set_new_inode(TakeInodeNumber(txn).value);
    ASSERT_EQ(ApplyCommand(command, txn).code(), 0u);
  }
  RequireOk(fs_.store().Write(ValueOf(txn.Finish()), false));
  step_size_ = 4096;
  EXPECT_EQ(Copy(fs_.Resolve("/s/e"), "/to", ""), Code::kOk);
  EXPECT_EQ(fs_.List("/to").size(), kMostEntriesReplaced + 1);
  order_.set_replaces(true);
  EXPECT_EQ(Start(fs_.Resolve("/s/a"), "/to", ""), Code::kTooLarge);
}

TEST_F(TreeJobTest, AUserHasFewJobsAndTheirRowsOutlastManyLaterOnes) {
  *order_.mutable_caller() = User(5, 6);
  for (size_t count = 0; count < kMostTreeJobsOfUser; ++count) {
    ASSERT_EQ(Start(fs_.Resolve("/s"), "/to", "copy"), Code::kOk);
  }
  EXPECT_EQ(Start(fs_.Resolve("/s"), "/to", "copy"), Code::kWouldBlock);
  while (fs_.State().books().last_tree_job() <= kTreeJobPlaces) {
    ASSERT_EQ(Start(fs_.Resolve("/s/link"), "/to", std::to_string(id_)), Code::kOk);
  }
  EXPECT_EQ(id_, kTreeJobPlaces + kMostTreeJobsOfUser + 1);
  id_ = 1;
  EXPECT_EQ(Finish(), Code::kOk);
}

TEST_F(TreeJobTest, TheTimeLeftFollowsThePaceSoFar) {
  ASSERT_EQ(Start(RootOf(Take(fs_.Resolve("/s"))), "/to", "copy"), Code::kOk);
  step_size_ = 2;
  Advance();
  v1::Time now = Job().began_building();
  now.set_seconds(now.seconds() + 30);
  const v1::TreeJobInfo info = DescribeTreeJob(Job(), now);
  EXPECT_EQ(fmt::format("{} {} {}", info.done_inodes(), info.total_inodes(), info.seconds_left()),
            "3 9 60");
}

TEST_F(TreeJobTest, EveryStepOfALargeExchangeNamesTheDatabasesThatHaveYetToMove) {
  for (size_t i = 0; i <= kMostEntriesReplaced; ++i) fs_.MakeFile(fmt::format("/s/{}", i));
  fs_.MakeFile("/s/a/state.db");
  fs_.Commit("/s/a/state.db", 8192, {{0, 1}}, 0);
  Take(fs_.Resolve("/s/a"));  // It keeps its inode, so its entries move after those of the top.
  const InodeId database = fs_.Resolve("/s/a/state.db");
  order_.set_replaces(true);
  order_.set_is_in_place(true);
  step_size_ = kMostEntriesReplaced;
  ASSERT_EQ(Start(RootOf(Take(fs_.Resolve("/s"))), "/s", ""), Code::kOk);
  JobStep publish;
  publish.set_kind(JobStep::PUBLISH);
  publish.set_id(id_);
  publish.set_is_in_place(true);
  const auto named = [&] { return ValueOf(FindEndangeredDatabases(*fs_.store().View(), publish)); };
  while (!Job().has_replacement() && !IsDecided(Job())) Advance();
  ASSERT_EQ(fs_.Resolve("/s/a/state.db"), database);
  EXPECT_THAT(named(), ElementsAre(database));
  while (!IsDecided(Job())) Advance();
  EXPECT_THAT(named(), ElementsAre());
  EXPECT_EQ(Finish(), Code::kOk);
}

}  // namespace
}  // namespace cairn::testing
