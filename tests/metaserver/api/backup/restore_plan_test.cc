#include "metaserver/api/backup/restore_plan.h"

#include <gtest/gtest.h>

#include <string>

namespace cairn {
namespace {

// The snapshot has a file of ten blocks in a group of disks 1 to 3, whose epoch is 5.
class RestorePlanTest : public ::testing::Test {
 protected:
  using Kind = ChunkVerdict::Kind;
  RestorePlanTest() {
    file_.mutable_attributes()->set_size(uint64_t{10} * kBlockSize);
    file_.mutable_file()->mutable_layout()->set_chunk_size(kMinChunkSize);
    file_.mutable_file()->add_runs()->set_count(1);
    group_.set_epoch(5);
    for (const uint32_t disk : {1u, 2u, 3u}) group_.add_members()->set_server(disk);
    *group_.mutable_activated() = group_.members();
  }
  v1::ChunkSummary& Store(uint32_t disk, uint64_t epoch, uint32_t blocks = 10) {
    v1::ChunkSummary& summary = *copies_[ServerId(disk)].mutable_summary();
    summary.set_version_epoch(epoch);
    summary.set_present_blocks(blocks);
    return summary;
  }
  void ExpectVerdict(Kind kind, const std::string& keepers) {
    const ChunkVerdict verdict = JudgeChunk(file_, group_, copies_);
    EXPECT_EQ(verdict.kind, kind);
    std::string kept;
    for (const ServerId disk : verdict.keepers) kept += std::to_string(disk.value);
    EXPECT_EQ(kept, keepers);
  }
  Kind InRebuild() {
    group_.set_epoch(0);
    return KindInRebuild(file_, group_, copies_, JudgeChunk(file_, group_, copies_));
  }
  bool Grown() { return HasGrown(file_, copies_, JudgeChunk(file_, group_, copies_)); }
  // Syncing members are in brackets.
  std::string PlanMembersOn(const std::vector<uint32_t>& present) {
    std::map<ServerId, v1::ServerRecord> disks;
    for (const uint32_t disk : present) disks[ServerId(disk)].set_incarnation(1);
    const v1::PlacementGroup planned = PlanRestoredGroup(group_, tally_, 3, disks);
    EXPECT_LT(planned.activated_epoch(), planned.epoch());
    std::string text;
    for (const v1::Member& member : planned.members()) {
      const bool active = member.state() == v1::MEMBER_ACTIVE;
      text += active ? std::to_string(member.server()) : fmt::format("({})", member.server());
    }
    return text;
  }

  v1::InodeRecord file_;
  v1::PlacementGroup group_;
  ChunkCopies copies_;
  GroupTally tally_;
};

TEST_F(RestorePlanTest, OutdatedAndHalfCopiedCopiesLose) {
  Store(1, 4);
  Store(4, 3);
  Store(5, 4, /*blocks=*/6);
  Store(6, 4);
  ExpectVerdict(Kind::kIntact, "16");
}

TEST_F(RestorePlanTest, AWriteInTheSnapshotsEpochIsAChange) {
  Store(1, 4);
  Store(2, 5);
  ExpectVerdict(Kind::kChanged, "2");
}

TEST_F(RestorePlanTest, ALeftoverOnAnotherDiskProvesNothing) {
  Store(4, 3);
  ExpectVerdict(Kind::kUnverified, "4");
}

TEST_F(RestorePlanTest, ALoneCopyNeedsTheBlocksThatTheFileExpects) {
  Store(1, 4, /*blocks=*/6);
  ExpectVerdict(Kind::kUnverified, "1");
  file_.mutable_file()->add_sparse()->set_blocks(6);
  ExpectVerdict(Kind::kIntact, "1");
}

TEST_F(RestorePlanTest, CopiesOfOneVersionThatDifferNeedASecondWitness) {
  Store(1, 4).set_digest(1);
  Store(2, 4).set_digest(2);
  ExpectVerdict(Kind::kUnverified, "1");
  Store(3, 4).set_digest(2);
  ExpectVerdict(Kind::kIntact, "23");
}

TEST_F(RestorePlanTest, NoCopyIsKeptOfAChunkThatWasCutOrFillsAHole) {
  Store(1, 4).set_generation(1);
  ExpectVerdict(Kind::kTruncated, "");
  file_.mutable_file()->mutable_runs(0)->set_first(1);
  ExpectVerdict(Kind::kStray, "");
}

TEST_F(RestorePlanTest, AWholeChunkThatWasWrittenAfterACutElsewhereIsKept) {
  Store(1, 5).set_generation(1);
  ExpectVerdict(Kind::kChanged, "1");
  Store(1, 5, /*blocks=*/6);
  ExpectVerdict(Kind::kTruncated, "");
}

TEST_F(RestorePlanTest, AnOldMemberThatWasCatchingUpDoesNotBeatTwoNewOnes) {
  Store(1, 6).set_digest(1);
  Store(4, 6).set_digest(2);
  Store(5, 6).set_digest(2);
  ExpectVerdict(Kind::kUnverified, "45");
}

TEST_F(RestorePlanTest, ACutThatStoppedBeforeItsStampOnAllCopiesIsNoticed) {
  Store(1, 4, /*blocks=*/6);
  Store(2, 4, /*blocks=*/6);
  ExpectVerdict(Kind::kUnverified, "12");
}

TEST_F(RestorePlanTest, ARebuildReportsAWriteOnlyAfterACutOrOnAnotherDisk) {
  Store(4, 9);
  EXPECT_EQ(InRebuild(), Kind::kUnverified);
  Store(1, 9);
  EXPECT_EQ(InRebuild(), Kind::kIntact);
  Store(1, 10).set_generation(1);
  EXPECT_EQ(InRebuild(), Kind::kChanged);
}

TEST_F(RestorePlanTest, BlocksBeyondTheFileAreGrowthUnlessACutExplainsThem) {
  Store(1, 4);
  EXPECT_FALSE(Grown());
  Store(1, 4, /*blocks=*/11);
  EXPECT_TRUE(Grown());
  Store(1, 4);
  file_.mutable_file()->mutable_runs(0)->set_first(1);
  EXPECT_TRUE(Grown());
  file_.mutable_file()->set_generation(1);
  EXPECT_FALSE(Grown());
}

TEST_F(RestorePlanTest, AGroupGoesWhereItsChunksAre) {
  tally_.Add({ServerId(2), ServerId(4), ServerId(5)});
  tally_.Add({ServerId(4), ServerId(5)});
  EXPECT_EQ(PlanMembersOn({1, 2, 3, 4, 5}), "45(2)");
}

TEST_F(RestorePlanTest, DisksThatOnlyTogetherHaveEverythingAreAllActive) {
  tally_.Add({ServerId(1)});
  tally_.Add({ServerId(4), ServerId(5)});
  EXPECT_EQ(PlanMembersOn({1, 4, 5}), "14(5)");
}

TEST_F(RestorePlanTest, AnEmptyGroupTakesAnyDiskAndALostOneNone) {
  EXPECT_EQ(PlanMembersOn({1, 3, 7}), "13");
  EXPECT_EQ(PlanMembersOn({7}), "7");
  group_.set_lost(true);
  EXPECT_EQ(PlanMembersOn({1, 2, 3}), "");
}

}  // namespace
}  // namespace cairn
