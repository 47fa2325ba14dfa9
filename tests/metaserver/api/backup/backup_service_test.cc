#include "metaserver/machine/cluster/restore.h"
#include "metaserver/runtime/outcome.h"
#include "tests/metaserver/api/backup/backup_fixture.h"

namespace cairn {
namespace {

using BackupTest = BackupFixture;

TEST(ReplacedClustersTest, TheSourceCountsOnlyOnceTheConfirmationHasBegun) {
  v1::StateRecord state;
  state.add_former_clusters("first");
  state.add_former_clusters("second");
  state.mutable_restore()->set_source_cluster("second");
  state.mutable_restore()->set_phase(v1::RestoreState::WAITING);
  EXPECT_THAT(ReplacedClusters(state), ::testing::ElementsAre("first"));
  state.mutable_restore()->set_phase(v1::RestoreState::CONFIRMING);
  EXPECT_THAT(ReplacedClusters(state), ::testing::ElementsAre("first", "second"));
}

TEST_F(BackupTest, TheViewIsTakenOnlyWhenNoLeaseOfTheOldEpochIsLeft) {
  const uint64_t epoch = Group(1).epoch();
  EXPECT_FALSE(FetchRecord(0).value().has_record());
  EXPECT_EQ(Group(1).epoch(), epoch + 1);
  EXPECT_TRUE(IsActivated(Group(1))) << "clients must not wait for a takeover";
  clock_.Advance(timing::kChunkLease);
  EXPECT_FALSE(FetchRecord(0).value().has_record());
  clock_.Advance(1s);
  EXPECT_TRUE(FetchRecord(0).value().record().has_header());
}

TEST_F(BackupTest, ASnapshotHoldsOneMomentAndNoSecretsOrSessions) {
  state_.Put(schema::TokenKeysKey(), v1::TokenKeysRecord());
  state_.Put(schema::SessionKey(SessionId(1)), v1::SessionRecord());
  MakeFile(10);
  RequireOk(FetchRecord(0));
  clock_.Advance(4s);
  RequireOk(FetchRecord(0));
  MakeFile(11);
  SaveAll();
  RestoreWith({});
  EXPECT_TRUE(state_.Has(schema::InodeKey(InodeId(10))));
  EXPECT_FALSE(state_.Has(schema::InodeKey(InodeId(11))));
  EXPECT_FALSE(state_.Has(schema::TokenKeysKey()));
  EXPECT_FALSE(state_.Has(schema::SessionKey(SessionId(1))));
  EXPECT_EQ(state_.State().cluster_id(), "c2");
  EXPECT_EQ(state_.State().cluster_version(), kMaxClusterVersion);
  EXPECT_EQ(state_.State().books().trash().root_seconds(), kDefaultTrashSeconds);
}

TEST_F(BackupTest, ABackupOfVersionOneIsRaisedToTheVersionThatARestoreNeeds) {
  LoseMetadata();
  StartService("c1");
  Found(3, kFirstClusterVersion);
  SaveAll();
  RestoreWith({});
  EXPECT_EQ(state_.State().cluster_version(), kRestoreClusterVersion);
}

TEST_F(BackupTest, AbandonedSavesAreLimitedAndForgotten) {
  for (size_t i = 0; i < BackupService::kMostJobs; ++i)
    RequireOk(FetchRecord(0, std::to_string(i)));
  EXPECT_THAT(FetchRecord(0), StatusIs(ErrorCode::kBusy));
  clock_.Advance(BackupService::kJobIdleTime + 1s);
  service_->ForgetIdleJobs();
  EXPECT_THAT(FetchRecord(1, "0"), StatusIs(ErrorCode::kNotFound));
  EXPECT_THAT(FetchRecord(0), IsOk());
}

TEST_F(BackupTest, LoadingCanBeRepeatedButNotMixedOrSkipped) {
  SaveAll();
  EXPECT_THAT(LoadRecord(0, "s1", "c1"), StatusIs(ErrorCode::kWrongCluster));
  LoseMetadata();
  EXPECT_THAT(LoadRecord(0), IsOk());
  EXPECT_THAT(LoadRecord(2), StatusIs(ErrorCode::kInvalidArgument));
  EXPECT_THAT(LoadRecord(1, "another"), StatusIs(ErrorCode::kWrongCluster));
  Found(3);
  EXPECT_FALSE(state_.IsBorn()) << "no cluster is founded over half a backup";
  for (size_t i = 0; i < records_.size(); ++i) EXPECT_THAT(LoadRecord(i), IsOk());
  EXPECT_TRUE(state_.IsBorn());
}

TEST_F(BackupTest, RowsThatNoMetaserverSavesAreRefused) {
  SaveAll();
  LoseMetadata();
  RequireOk(LoadRecord(0));
  for (const char* key : {"", "s", "k", "o1", "d12345678"}) {
    records_[1].mutable_block()->mutable_rows(0)->set_key(key);
    EXPECT_THAT(LoadRecord(1), StatusIs(ErrorCode::kCorruption)) << key;
  }
}

TEST_F(BackupTest, NothingMovesBeforeTheConfirmation) {
  MakeFile(10);
  SaveAll();
  WriteChunk(10, 5);
  RestoreWith({1, 2});
  EXPECT_THAT(Heartbeat(3), StatusIs(ErrorCode::kNotFound)) << "the old process gets no lease";
  RequireOk(ComeOver(3));
  const v1::HeartbeatResponse answer = Heartbeat(1).value();
  EXPECT_TRUE(answer.provisional());
  EXPECT_EQ(answer.changes().ByteSizeLong(), 0u);
  const int proposals = state_.proposals();
  EXPECT_THAT(monitor_->Tick(), IsOk());
  EXPECT_EQ(Compare(false).value().set_aside_copies(), 3u);
  EXPECT_EQ(state_.proposals(), proposals);
  EXPECT_EQ(disks_.chunks[1].size(), 2u);
  v1::Command mount;
  mount.mutable_open_session()->set_client_id("a");
  EXPECT_THAT(StatusOfOutcome(state_.ProposeAndWait(mount)), StatusIs(ErrorCode::kReadOnly));
}

TEST_F(BackupTest, AConfirmationListsCutsAndSetsAsideWhatMovedOn) {
  for (const uint64_t inode : {10u, 11u, 12u, 13u}) MakeFile(inode);
  SaveAll();
  for (auto& [disk, chunks] : disks_.chunks) chunks.erase({InodeId(11), 0});
  WriteChunk(12, 0, /*generation=*/40);
  WriteChunk(13, 0, /*generation=*/1, /*blocks=*/0);
  RestoreWith({1, 2, 3});
  const auto report = Compare(true).value();
  ASSERT_EQ(report.affected_files_size(), 3);
  EXPECT_EQ(report.affected_files(0).missing(), 1u);
  EXPECT_EQ(report.affected_files(1).changed(), 1u);
  EXPECT_EQ(report.affected_files(2).truncated(), 1u);
  EXPECT_EQ(MapOfFile(10).cuts_size(), 0);
  EXPECT_EQ(MapOfFile(12).cuts_size(), 1);
  EXPECT_GT(MapOfFile(12).generation(), 40u);
  EXPECT_FALSE(disks_.chunks[2].contains({InodeId(13), 0}));
  EXPECT_EQ(Heartbeat(1).value().changes().groups_size(), Groups());
  EXPECT_THAT(Compare(false), StatusIs(ErrorCode::kNotFound));
}

TEST_F(BackupTest, NoNumberThatADiskHasSeenIsGivenOutAgain) {
  SaveAll();
  WriteChunk(900000);
  v1::StoredChunk& later = disks_.chunks[2].begin()->second;
  later.mutable_summary()->set_last_session(50);
  later.mutable_summary()->set_version_epoch(70);
  disks_.chunks[3].begin()->second.set_group(5000);
  RestoreWith({1, 2, 3, 6});
  EXPECT_EQ(Compare(true).value().orphan_chunks(), 1u);
  EXPECT_EQ(state_.State().next_inode(), 900001u);
  EXPECT_EQ(state_.State().next_session(), 51u);
  EXPECT_EQ(state_.State().next_group(), 5001u);
  EXPECT_EQ(state_.State().next_server(), 7u);
  EXPECT_GT(Group(1).epoch(), 70u);
  EXPECT_EQ(Map()->FindServer(ServerId(1))->scrub_order(), 7u);
}

TEST_F(BackupTest, AnAbsentDiskHasToBeNamedAndCannotComeBack) {
  SaveAll();
  RestoreWith({1, 2});
  EXPECT_EQ(Compare(true).value().absent_disks_size(), 1);
  EXPECT_EQ(Map()->restore.phase(), v1::RestoreState::WAITING);
  EXPECT_THAT(Compare(true, 9), StatusIs(ErrorCode::kInvalidArgument));
  EXPECT_THAT(Compare(true, 2), StatusIs(ErrorCode::kNotEmpty));
  EXPECT_THAT(Compare(true, 3), IsOk());
  EXPECT_EQ(Group(1).members_size(), 2);
  EXPECT_THAT(ComeOver(3), StatusIs(ErrorCode::kWrongCluster));
}

TEST_F(BackupTest, AnInterruptedConfirmationIsRepeatedByTheNextLeader) {
  MakeFile(10);
  SaveAll();
  WriteChunk(10, 0, /*generation=*/1, /*blocks=*/0);
  RestoreWith({1, 2, 3});
  RequireOk(Heartbeat(3, /*provisional=*/true));
  EXPECT_THAT(Compare(true), StatusIs(ErrorCode::kBusy));
  EXPECT_EQ(disks_.chunks[1].size(), 1u) << "the old cluster could still claim disk 3";
  RequireOk(Heartbeat(3));
  disks_.failing = 2;
  EXPECT_THAT(Compare(true), StatusIs(ErrorCode::kBusy));
  EXPECT_THAT(ComeOver(4), StatusIs(ErrorCode::kWrongCluster));
  disks_.failing = 0;
  StartService("c2");
  EXPECT_EQ(Compare(true).value().affected_files_size(), 1);
  EXPECT_TRUE(disks_.chunks[2].empty());
  EXPECT_FALSE(Map()->restoring);
}

TEST_F(BackupTest, WhatOldMountsHeldIsReleased) {
  MakeFile(10, /*links=*/0);
  v1::OrphanRecord orphan;
  orphan.add_holders(4);
  state_.Put(schema::OrphanKey(InodeId(10)), orphan);
  MakeFile(11);
  v1::ExtendRecord writer;
  writer.add_sessions(4);
  state_.Put(schema::ExtendKey(InodeId(11)), writer);
  SaveAll();
  RestoreWith({1, 2, 3});
  RequireOk(Compare(true));
  const auto left = LoadRow<v1::OrphanRecord>(*state_.View(), schema::OrphanKey(InodeId(10)));
  EXPECT_EQ(left.value().value_or(orphan).holders_size(), 0);
  EXPECT_FALSE(state_.Has(schema::ExtendKey(InodeId(11))));
  EXPECT_EQ(MapOfFile(11).cuts_size(), 1);
}

TEST_F(BackupTest, ListsLongerThanAPageLoseNoFile) {
  for (uint64_t inode = 10; inode < 2510; ++inode) MakeFile(inode);
  SaveAll();
  for (uint64_t inode = 10; inode < 2510; inode += 2) WriteChunk(inode);
  disks_.chunks[1].erase({InodeId(11), 0});
  RestoreWith({1, 2, 3});
  const auto report = Compare(false).value();
  EXPECT_EQ(report.affected_files_size(), 1250);
  for (const auto& file : report.affected_files()) ASSERT_EQ(file.changed(), 1u);
}

class UnconfirmedBackupTest : public BackupFixture {
 protected:
  UnconfirmedBackupTest() { MakeFile(10); }
  // The disks get stamps, and the metaserver starts again without having heard any of them.
  void StartWithStamps() {
    const auto map = Map();
    for (const auto& [id, record] : map->servers) {
      v1::ServerRecord row = record;
      row.mutable_stamp()->set_token(id.value);
      state_.Put(schema::ServerKey(id), row);
    }
    RestartMetaserver();
    StartService("c1");
  }
  int CountChangedFiles() {
    SaveAll();
    RestoreWith({1, 2, 3});
    return Compare(false).value().affected_files_size();
  }
  MetadataGuard& guard() { return membership_->metadata_guard(); }
};

TEST_F(UnconfirmedBackupTest, ANewerDiskCountsBeforeItIsCommitted) {
  guard().NoteNewerDisk(state_.ServingTerm(), "disk 1");
  EXPECT_EQ(CountChangedFiles(), 1);
}

TEST_F(UnconfirmedBackupTest, ANewerDiskCountsAfterItWasStopped) {
  guard().NoteNewerDisk(state_.ServingTerm(), "disk 1");
  clock_.Advance(kNewerDiskMemory + 1s);
  RequireOk(guard().Tick());
  ASSERT_THAT(guard().CheckCurrent(), IsOk());
  EXPECT_EQ(CountChangedFiles(), 1);
}

TEST_F(UnconfirmedBackupTest, WithoutAWordFromItsDisksNoChunkOfAGroupCountsAsUnchanged) {
  StartWithStamps();
  EXPECT_EQ(CountChangedFiles(), 1);
}

TEST_F(UnconfirmedBackupTest, OneMemberThatIsHeardDuringTheSaveConfirmsItsGroup) {
  StartWithStamps();
  RequireOk(FetchRecord(0));
  guard().NoteMatchingDisk(ServerId(2));
  EXPECT_EQ(CountChangedFiles(), 0);
}

}  // namespace
}  // namespace cairn
