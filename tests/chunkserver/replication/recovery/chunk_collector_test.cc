#include "chunkserver/replication/recovery/chunk_collector.h"

#include "tests/chunkserver/replication/recovery_fixture.h"

namespace cairn {
namespace {

using RuleC3Witnesses = RecoveryTest;

TEST_F(RuleC3Witnesses, AChunkThatTheSourceHasLostIsTakenFromThem) {
  for (const ServerId server : {kB, kC}) Put(server, "ab", 5);
  cluster_.CutPowerAndStartFrom(kA);
  EXPECT_EQ(LetterAtA(), 'a');
  ExpectAllEndWith("ab");
}

TEST_F(RuleC3Witnesses, AnOlderVersionOfTheSourceIsNeverShown) {
  Put(kA, "ob", 2);
  for (const ServerId server : {kB, kC}) Put(server, "nbc", 5);
  cluster_.OnSynced([this](ServerId) { EXPECT_TRUE(cluster_.store(kA).IsDurable(kChunk)); });
  cluster_.CutPowerAndStartFrom(kA);
  EXPECT_EQ(LetterAtA(), 'n');
  ExpectAllEndWith("nbc");
}

TEST_F(RuleC3Witnesses, OneSoundCopyOutweighsTwoOlderOnes) {
  for (const ServerId server : {kA, kB}) Put(server, "o", 2);
  Put(kC, "n", 5);
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("n");
}

TEST_F(RuleC3Witnesses, TheGroupWaitsUntilTheyAreCompared) {
  Put(kA, "o", 2);
  for (const ServerId server : {kB, kC}) Put(server, "n", 5);
  for (const ServerId server : {kB, kC}) cluster_.network().Hold(kA, server, v1::CHUNK_LIST_CHUNKS);
  cluster_.CutPowerAndStartFrom(kA);
  const AnswerPtr read = ReadAtA();
  ASSERT_TRUE(Eventually([&] { return cluster_.network().Held(kA, kB) > 0; }));
  EXPECT_FALSE(read->done());
  cluster_.network().ReleaseAll();
  EXPECT_EQ(LetterAtA(read), 'n');
}

TEST_F(RuleC3Witnesses, OneOfThemIsEnoughIfTheOtherStaysAway) {
  Put(kA, "o", 2);
  for (const ServerId server : {kB, kC}) Put(server, "n", 5);
  cluster_.CutPowerAndStartFrom(kA, kB);
  EXPECT_EQ(LetterAtA(), 'n');
}

TEST_F(RuleC3Witnesses, ThoseThatLostPowerDoNotOutvoteAChunkThatAwaitsItsCommit) {
  cluster_.SetUse(kChunk, UseOfChunk(false));
  Put(kA, "x", 5);
  cluster_.RestartAll();
  StartFromA();
  ExpectAllEndWith("x");
}

TEST_F(RuleC3Witnesses, TheChunkOfNoFileGoesEvenIfOnlyThoseThatLostPowerLackIt) {
  cluster_.SetUse(kChunk, {});
  Put(kA, "x", 5);
  cluster_.RestartAll();
  StartFromA();
  ExpectAllEndWith("");
}

TEST_F(RuleC3Witnesses, OneThatHasLostEverythingCostsOneLookUp) {
  for (uint32_t index = 0; index < 5; ++index) {
    const ChunkId id{kChunk.inode, index};
    cluster_.SetUse(id, UseOfChunk(true));
    for (const ServerId server : {kA, kB}) Put(server, "x", 5, 0, id);
  }
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("x");
  EXPECT_EQ(cluster_.look_ups(), 1);
}

TEST_F(RuleC3Witnesses, NoneIsListedWhileAnotherIsWaitedFor) {
  cluster_.RestartAll({kC});
  const int lists = cluster_.store(kB).list_count();
  cluster_.network().Hold(kA, kB, v1::CHUNK_INSTALL_BLOCKS);
  Put(kA, "x", 5);
  StartFromA({.all = std::chrono::milliseconds(200)});
  // The backfill lists it a second time, and then waits for the call that is held.
  ASSERT_TRUE(Eventually([&] { return cluster_.network().Held(kA, kB) > 0; }));
  EXPECT_EQ(cluster_.store(kB).list_count(), lists + 2);
}

TEST_F(RuleC3Witnesses, TheirCopiesAreKeptIfTheSourceServedAloneAndWasWrittenTo) {
  Put(kA, "oo", 2);
  for (const ServerId server : {kB, kC}) Put(server, "nn", 5);
  cluster_.RestartAll({kB, kC});
  StartFromA({.first = Duration::zero()});
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('w'), 1)->code(), ErrorCode::kOk);
  for (const ServerId server : {kB, kC}) LetReturn(server);
  ExpectAllEndWith("wo");
  for (const ServerId server : {kB, kC}) {
    EXPECT_TRUE(cluster_.store(server).AsideBytes(kChunk) == BlocksOfLetters("nn"));
  }
}

using RuleC3Partner = RecoveryTest;

TEST_F(RuleC3Partner, NoEpochIsActivatedWithTheSourceAlone) {
  for (const ServerId server : {kA, kB, kC}) Put(server, "x", 5);
  const int asked_before = cluster_.activations_asked();
  cluster_.HoldActivations(true);
  cluster_.CutPowerAndStartFrom(kA);
  ASSERT_TRUE(Eventually([&] { return cluster_.activations_asked() > asked_before; }));
  EXPECT_TRUE(cluster_.IsActive(kB));
  EXPECT_FALSE(cluster_.IsActive(kC));
  cluster_.HoldActivations(false);
  ExpectAllEndWith("x");
}

TEST_F(RuleC3Partner, ItIsTheWitnessThatLacksTheLeast) {
  for (const ServerId server : {kA, kC}) Put(server, "x", 5);
  const int asked_before = cluster_.activations_asked();
  cluster_.HoldActivations(true);
  cluster_.CutPowerAndStartFrom(kA);
  ASSERT_TRUE(Eventually([&] { return cluster_.activations_asked() > asked_before; }));
  EXPECT_TRUE(cluster_.IsActive(kC));
}

TEST_F(RuleC3Partner, TheGroupDoesNotWaitForOneThatLacksMuch) {
  Put(kA, "xx", 5);
  cluster_.RestartAll();
  cluster_.HoldSynced(true);
  cluster_.replication(kA).peering_limits().most_lacking_bytes = kBlockSize;
  StartFromA();
  EXPECT_EQ(LetterAtA(), 'x');
}

TEST_F(RuleC3Partner, OneThatFailsOnceIsTriedAgain) {
  Put(kA, "x", 5);
  cluster_.RestartAll({kC});
  cluster_.network().LoseAnswers(kA, kB, v1::CHUNK_INSTALL_BLOCKS, 1);
  const int asked_before = cluster_.activations_asked();
  cluster_.HoldActivations(true);
  StartFromA({.all = Duration::zero(), .partner = std::chrono::hours(1)});
  ASSERT_TRUE(Eventually([&] { return cluster_.activations_asked() > asked_before; }));
  EXPECT_TRUE(cluster_.IsActive(kB));
}

TEST_F(RuleC3Partner, TheGroupGoesOnWithoutThoseThatStall) {
  Put(kA, "x", 5);
  cluster_.RestartAll();
  for (const ServerId server : {kB, kC}) {
    cluster_.network().Hold(kA, server, v1::CHUNK_INSTALL_BLOCKS);
  }
  StartFromA({.partner = std::chrono::hours(1), .all_partners = std::chrono::milliseconds(100)});
  EXPECT_EQ(LetterAtA(), 'x');
  EXPECT_FALSE(cluster_.IsActive(kB) || cluster_.IsActive(kC));
}

TEST_F(RuleC3Partner, TheSourceCanStopWhileNoMetaserverHearsOfIt) {
  const auto announced = std::make_shared<std::atomic<bool>>(false);
  cluster_.OnSynced([announced](ServerId) { *announced = true; });
  cluster_.HoldSynced(true);
  cluster_.CutPowerAndStartFrom(kA);
  ASSERT_TRUE(Eventually([&] { return announced->load(); }));
  cluster_.Kill(kA);
}

TEST_F(RuleC3Partner, OneThatGoesOnAloneShowsNoZerosForWhatItHasNotGot) {
  BlockInstall piece;
  piece.info.id = kChunk;  // A piece of a new chunk has no version.
  piece.group = kGroup;
  piece.chunk_size = kTestChunkSize;
  const std::string block = Block('x');
  const std::vector<uint32_t> crcs = {Crc32c(block.data(), kBlockSize)};
  piece.data = std::as_bytes(std::span(block));
  piece.crcs = crcs;
  ASSERT_TRUE(cluster_.store(kA).InstallBlocks(piece).ok());
  cluster_.RestartAll({kB, kC});
  StartFromA({.first = Duration::zero()});
  cluster_.WaitReady(kA);
  EXPECT_NE(cluster_.Read(kA, kChunk, kBlockSize, kBlockSize, true)->code(), ErrorCode::kOk);
}

TEST_F(RuleC3Partner, TheThrottleDoesNotHoldUpItsCopy) {
  Put(kA, "xx", 5);
  cluster_.ThrottleCopies(1);
  cluster_.RestartAll({kC});
  cluster_.replication(kA).parts().disk.throttle().NoteClient();
  StartFromA({.all = Duration::zero()});
  EXPECT_EQ(LetterAtA(), 'x');
  EXPECT_TRUE(cluster_.IsActive(kB));
}

TEST_F(RuleC3Partner, OneThatBecomesThePrimaryWaitsForNoWitnessAgain) {
  for (const ServerId server : {kA, kB, kC}) Put(server, "x", 5);
  cluster_.RestartAll({kC});
  cluster_.replication(kA).peering_limits().patience.all = std::chrono::hours(1);
  cluster_.replication(kB).peering_limits().patience.all = Duration::zero();
  cluster_.SetGroup({{kA, false}, {kB}, {kC, false}});
  EXPECT_TRUE(Eventually([&] { return cluster_.phase(kA) == GroupPhase::kServing; }));
}

// The first block of A has decayed, or was torn. A serves without having heard anybody.
class RuleC12LoneSource : public RecoveryTest {
 protected:
  RuleC12LoneSource() {
    for (const ServerId server : {kA, kB, kC}) Put(server, "xy", 5);
    cluster_.RestartAll({kB, kC});
    cluster_.store(kA).MakeSuspect(kChunk, 0, 'z');
    StartFromA({.first = Duration::zero()});
    cluster_.WaitReady(kA);
  }
};

TEST_F(RuleC12LoneSource, ASuspectBlockIsNeitherShownNorChangedUntilAMemberReturns) {
  EXPECT_EQ(ReadAtA()->code(), ErrorCode::kUnavailable);
  EXPECT_EQ(LetterOf(cluster_.Read(kA, kChunk, kBlockSize, kBlockSize, true)), 'y');
  EXPECT_EQ(cluster_.Write(kA, kChunk, 7, "w", 1)->code(), ErrorCode::kUnavailable);
  for (const ServerId server : {kB, kC}) LetReturn(server);
  ExpectAllEndWith("xy");
  EXPECT_EQ(cluster_.store(kA).Counters().adopted_blocks, 0u);
}

TEST_F(RuleC12LoneSource, ItIsAdoptedIfTheMemberThatReturnsHasNoBetterOne) {
  cluster_.store(kB).MakeSuspect(kChunk, 0, 'z');
  LetReturn(kB);
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActive(kB); }));
  EXPECT_EQ(LetterAtA(), 'z');
  EXPECT_EQ(cluster_.store(kA).Counters().adopted_blocks, 1u);
}

TEST_F(RuleC12LoneSource, AnEmptyMemberDoesNotEndTheWaitForTheOthers) {
  ASSERT_TRUE(cluster_.store(kB).DropAside(kChunk).ok());
  const uint64_t epoch = cluster_.epoch();
  LetReturn(kB);
  const Duration two_tries = std::chrono::seconds(2);
  EXPECT_FALSE(cluster_.Read(kA, kChunk, 0, kBlockSize, true, two_tries)->Get().has_value());
  EXPECT_EQ(cluster_.epoch(), epoch);
  LetReturn(kC);
  ExpectAllEndWith("xy");
}

TEST_F(RuleC12LoneSource, ItIsAdoptedOnceTheOthersAreGivenUp) {
  EXPECT_EQ(cluster_.store(kA).Counters().adopted_blocks, 0u);
  cluster_.SetGroup({{kA}});
  ASSERT_TRUE(Eventually([&] { return cluster_.store(kA).Suspects(kGroup).empty(); }));
  EXPECT_EQ(LetterAtA(), 'z');
}

using RuleC9Witnesses = RecoveryTest;

TEST_F(RuleC9Witnesses, ACutThatTheSourceHasForgottenStays) {
  Put(kA, "abc", 5, 0);
  for (const ServerId server : {kB, kC}) Put(server, "a", 5, 1);
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("a");
}

TEST_F(RuleC9Witnesses, AChunkThatWasCutOffItsFileIsSetAsideWhoeverHasIt) {
  const ChunkId other{InodeId(6), 0};
  cluster_.SetUse(kChunk, UseOfChunk(false, 1));
  Put(kA, "x", 5);
  Put(kB, "y", 6, 0, other);
  cluster_.CutPowerAndStartFrom(kA);
  ExpectAllEndWith("");
  EXPECT_EQ(cluster_.store(kA).AsideBytes(kChunk), Block('x'));
  EXPECT_EQ(cluster_.store(kB).AsideBytes(other), Block('y'));
  for (const ServerId server : {kA, kB, kC}) EXPECT_FALSE(cluster_.store(server).Has(other));
}

TEST(RuleC3OlderMetaserver, TheMajorityOfTheMembersDecidesWhetherAChunkStays) {
  const ChunkId lone{InodeId(6), 0};
  ReplicationCluster cluster;
  cluster.SetGroup({{kA}, {kB}, {kC}});
  cluster.WaitReady(kA);
  ASSERT_EQ(cluster.Write(kA, kChunk, 0, Block('a'), 1)->code(), ErrorCode::kOk);
  ASSERT_EQ(cluster.Write(kA, lone, 0, Block('x'), 2)->code(), ErrorCode::kOk);
  ASSERT_TRUE(cluster.store(kA).Drop(kChunk).ok());
  for (const ServerId server : {kB, kC}) ASSERT_TRUE(cluster.store(server).Drop(lone).ok());
  cluster.CutPowerAndStartFrom(kA);
  cluster.WaitReady(kA);
  EXPECT_EQ(cluster.store(kA).Bytes(kChunk), Block('a'));
  EXPECT_FALSE(cluster.store(kA).Has(lone));
}

using RuleC6Versions = RecoveryTest;

// The metaserver notices no restart if an old image of a disk repeats an incarnation.
TEST_F(RuleC6Versions, APrimaryThatStartsAgainInItsEpochIssuesNoneTwice) {
  Put(kA, "o", 2);
  for (const ServerId server : {kB, kC}) Put(server, "n", 5);
  const uint64_t incarnation = cluster_.table(kA).incarnation().value;
  cluster_.Kill(kA);
  cluster_.Start(kA);
  cluster_.table(kA).SetSelf(kA, Incarnation(incarnation));
  cluster_.Publish();
  EXPECT_EQ(LetterAtA(), 'n');
  ASSERT_EQ(cluster_.Write(kA, kChunk, 0, Block('w'), 1)->code(), ErrorCode::kOk);
  ExpectAllEndWith("w");
}

class RuleC6FullPrimary : public RecoveryTest {
 protected:
  void FillDiskOfA() {
    cluster_.store(kA).FailInstalls(Status(ErrorCode::kNoSpace, "the disk is full"));
  }
  bool WaitsForRoom() {
    return Eventually([&] { return cluster_.phase(kA) == GroupPhase::kWaitingForRoom; });
  }
};

TEST_F(RuleC6FullPrimary, ItDoesNotServeWithoutAListedChunk) {
  for (const ServerId server : {kB, kC}) Put(server, "a", 5);
  FillDiskOfA();
  const int asked = cluster_.activations_asked();
  cluster_.CutPowerAndStartFrom(kA);
  ASSERT_TRUE(WaitsForRoom());
  EXPECT_EQ(cluster_.activations_asked(), asked);
  cluster_.store(kA).FailInstalls(OkStatus());
  ExpectAllEndWith("a");
}

TEST_F(RuleC6FullPrimary, FilesCanBeRemovedWhileItWaits) {
  const ChunkId other{InodeId(6), 0};
  cluster_.SetUse(other, UseOfChunk(true));
  for (const ServerId server : {kA, kB, kC}) Put(server, "x", 4, 0, other);
  for (const ServerId server : {kB, kC}) Put(server, "a", 5);
  FillDiskOfA();
  cluster_.CutPowerAndStartFrom(kA);
  ASSERT_TRUE(WaitsForRoom());
  EXPECT_EQ(cluster_.Remove(kA, other)->code(), ErrorCode::kOk);
  cluster_.SetUse(other, {});
  cluster_.store(kA).FailInstalls(OkStatus());
  ExpectAllEndWith("a");
  for (const ServerId server : {kA, kB, kC}) EXPECT_FALSE(cluster_.store(server).Has(other));
}

TEST_F(RuleC6FullPrimary, ItServesOnceTheFileThatDoesNotFitIsRemoved) {
  for (const ServerId server : {kB, kC}) Put(server, "a", 5);
  FillDiskOfA();
  cluster_.CutPowerAndStartFrom(kA);
  ASSERT_TRUE(WaitsForRoom());
  EXPECT_EQ(cluster_.Remove(kA, kChunk)->code(), ErrorCode::kOk);
  cluster_.SetUse(kChunk, {});
  ExpectAllEndWith("");
}

TEST_F(RuleC6FullPrimary, WritesThatWereNeverAcknowledgedNeedNoRoom) {
  const ChunkId created{InodeId(6), 0};
  cluster_.SetUse(created, UseOfChunk(false));
  for (const ServerId server : {kA, kB}) Put(server, "a", 5);
  Put(kC, "ab", 6);
  Put(kC, "x", 7, 0, created);
  cluster_.store(kB).FailInstalls(Status(ErrorCode::kNoSpace, "the disk is full"));
  cluster_.SetGroup({{kB}, {kA}, {kC}});
  cluster_.WaitReady(kB);
  ExpectAllEndWith("a");
  EXPECT_FALSE(cluster_.store(kC).Has(created));
  EXPECT_EQ(cluster_.store(kC).AsideBytes(created), Block('x'));
}

}  // namespace
}  // namespace cairn
