// Writes whose servers are away, as programs see them through a mount.
#include "client/chunks/kept_writes.h"

#include <chrono>
#include <string>
#include <vector>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

using ::testing::HasSubstr;

class KeptWritesTest : public MountTest {
 protected:
  static constexpr size_t kFileBytes = 20'000;
  static constexpr std::chrono::seconds kPatience{20};

  void SetUp() override { Mount(ShortOptions()); }
  MountOptions ShortOptions() {
    MountOptions options = cluster_.Options();
    options.timeout = kShortTimeout;
    return options;
  }
  void TakeAway(v1::Method method) {
    cluster_.script().Add({method, Status(ErrorCode::kUnavailable, "it is away"), false, false, 0});
  }
  // As mv(1) does before the mount knows of an outage.
  InodeId WriteAndClose(const std::string& name) {
    OpenFilePtr file = Create(name);
    RequireOk(Write(file, 0, Pattern(kFileBytes)));
    mount_->Release(std::move(file));
    return inode_;
  }
  // Returns when the mount has waited for its whole timeout.
  void OutlastTimeout() {
    ExpectCode(mount_->SyncAll(Deadline::After(kShortTimeout + timing::kFlushDelay)),
               ErrorCode::kDeadlineExceeded);
  }
  void AwaitKept() {
    ASSERT_TRUE(Within(kPatience, [&] {
      const Status status = mount_->SyncAll(Deadline::After(std::chrono::milliseconds(100)));
      return status.message().find("it is away") != std::string::npos;
    }));
  }
  void ExpectNoLoss() {
    ExpectCode(mount_->SyncAll(Deadline::After(kPatience)), ErrorCode::kOk);
    EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 0U);
  }
  // The session is renewed all the while, as by a leader whose other calls queue up.
  void ExpectKeptWhileUnanswered(ErrorCode refusal, v1::Method question) {
    const OpenFilePtr file = Create("a");
    RequireOk(Write(file, 0, std::string(kFileBytes, 'x')));
    RequireOk(mount_->Fsync(file));
    TakeAway(question);
    cluster_.script().Add({v1::CHUNK_WRITE, Status(refusal, "outdated"), false, false, 0});
    RequireOk(Write(file, 0, Pattern(kFileBytes)));
    mount_->Release(file);
    OutlastTimeout();
    cluster_.script().Clear();
    ExpectNoLoss();
    ExpectStored(inode_, Pattern(kFileBytes));
  }
  void ExpectStored(InodeId inode, const std::string& bytes) {
    EXPECT_EQ(cluster_.metadata().Inode(inode).attributes().size(), bytes.size());
    EXPECT_TRUE(cluster_.chunks().Bytes(inode.value, 0).starts_with(bytes));
  }
};

TEST_F(KeptWritesTest, ClosedFilesOutlastTheTimeoutAndTheirTokensWithoutBusyResending) {
  constexpr uint64_t kFiles = 64;
  TakeAway(v1::CHUNK_WRITE);
  std::vector<InodeId> files;
  for (uint64_t i = 0; i < kFiles; ++i) files.push_back(WriteAndClose(std::to_string(i)));
  OutlastTimeout();
  const uint64_t before = cluster_.script().Count(v1::CHUNK_WRITE);
  const BootTime began = SystemClock().Now();
  ExpectCode(mount_->SyncAll(Deadline::After(timing::kFlushDelay)), ErrorCode::kDeadlineExceeded);
  const auto probes = (SystemClock().Now() - began) / std::chrono::milliseconds(500) + 2;
  constexpr uint64_t kFakeGroups = 8;
  EXPECT_LE(cluster_.script().Count(v1::CHUNK_WRITE) - before,
            kFakeGroups * static_cast<uint64_t>(probes));
  cluster_.chunks().RefuseTokensBefore(cluster_.metadata().RotateTokenKey());
  cluster_.script().Clear();
  ExpectNoLoss();
  for (const InodeId file : files) ExpectStored(file, Pattern(kFileBytes));
}

TEST_F(KeptWritesTest, BytesWhoseTokenIsRefusedWaitForTheMetaservers) {
  TakeAway(v1::CHUNK_WRITE);
  const InodeId file = WriteAndClose("a");
  AwaitKept();
  cluster_.StopMetaserver();
  OutlastTimeout();
  cluster_.chunks().RefuseTokensBefore(cluster_.metadata().RotateTokenKey());
  cluster_.script().Clear();
  ExpectCode(mount_->SyncAll(Deadline::After(2 * kShortTimeout)), ErrorCode::kDeadlineExceeded);
  cluster_.StartMetaserver();
  ExpectNoLoss();
  ExpectStored(file, Pattern(kFileBytes));
}

TEST_F(KeptWritesTest, AReaderThatKnowsTheirSizeGetsNoZerosInTheirPlace) {
  const std::string log = Pattern(2 * kFileBytes);
  const OpenFilePtr written = Create("log");
  RequireOk(Write(written, 0, log.substr(0, kFileBytes)));
  RequireOk(mount_->Fsync(written));
  MountOptions options = cluster_.Options();
  options.timeout = std::chrono::seconds(3);  // A read tries for its lease for 2 s.
  const auto reader = ValueOf(MountedFileSystem::Mount(options));
  const OpenFilePtr followed = ValueOf(reader->Open({}, inode_, O_RDONLY)).file;
  RequireOk(reader->Read(followed, 0, 1));  // This fetches the cluster map.
  TakeAway(v1::CHUNK_WRITE);
  RequireOk(Write(written, kFileBytes, log.substr(kFileBytes)));
  ASSERT_EQ(static_cast<size_t>(ValueOf(reader->GetAttributes(inode_)).attributes.st_size),
            log.size());

  cluster_.StopMetaserver();
  EXPECT_FALSE(reader->Read(followed, kFileBytes, kFileBytes).has_value());
  EXPECT_TRUE(reader->Read(followed, 0, kFileBytes).has_value());
  cluster_.script().Clear();
  cluster_.StartMetaserver();
  reader->Release(followed);
}

TEST_F(KeptWritesTest, BytesWaitForTokensThatALiveLeaderIsLateWith) {
  ExpectKeptWhileUnanswered(ErrorCode::kTokenRefused, v1::METADATA_RENEW_TOKENS);
}

TEST_F(KeptWritesTest, BytesWaitForCutsThatALiveLeaderIsLateWith) {
  ExpectKeptWhileUnanswered(ErrorCode::kStaleGeneration, v1::METADATA_GET_ATTRIBUTES);
}

TEST_F(KeptWritesTest, BytesWaitUntilALiveLeaderSaysWhetherTheirChunkIsMissing) {
  ExpectKeptWhileUnanswered(ErrorCode::kChunkMissing, v1::METADATA_GET_ATTRIBUTES);
}

TEST_F(KeptWritesTest, BytesOutlastALateRefusalOfATokenThatWasNotYetRenewed) {
  const OpenFilePtr file = Create("a");
  RequireOk(Write(file, 0, std::string(kFileBytes, 'x')));
  RequireOk(mount_->Fsync(file));
  TakeAway(v1::METADATA_RENEW_TOKENS);
  const Status refused(ErrorCode::kTokenRefused, "outdated");
  cluster_.script().Add({v1::CHUNK_WRITE, refused});
  cluster_.script().Add({v1::CHUNK_WRITE, refused, false, /*hold=*/true, 1});
  RequireOk(Write(file, 0, Pattern(kFileBytes)));
  mount_->Release(file);
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  OutlastTimeout();
  cluster_.script().LetGo();
  cluster_.script().Clear();
  ExpectNoLoss();
  ExpectStored(inode_, Pattern(kFileBytes));
}

TEST_F(KeptWritesTest, BytesThatAreRefusedAlsoWithNewTokensAreDroppedAndReported) {
  cluster_.script().Add(
      {v1::CHUNK_WRITE, Status(ErrorCode::kTokenRefused, "for good"), false, false, 0});
  WriteAndClose("a");
  ExpectCode(mount_->SyncAll(Deadline::After(kPatience)), ErrorCode::kOk);
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 1U);
}

TEST_F(KeptWritesTest, CloseAndTruncateFailWhileServersAreKnownToBeAwayAndTheBytesStay) {
  TakeAway(v1::CHUNK_WRITE);
  const OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, Pattern(kFileBytes)).ok());
  AttributeChanges cut;
  cut.size = 0;
  EXPECT_FALSE(mount_->SetAttributesOf(who_, inode_, cut).has_value());
  const Status closed = mount_->Flush(file);
  ExpectCode(closed, ErrorCode::kDeadlineExceeded);
  EXPECT_THAT(closed.message(), HasSubstr("it is away"));
  mount_->Release(file);
  cluster_.script().Clear();
  ExpectNoLoss();
  ExpectStored(inode_, Pattern(kFileBytes));
}

TEST_F(KeptWritesTest, WritesWaitForAReservationAndAPromotionThatNoMetaserverAnswers) {
  MountWithoutDelegations();  // Refuses the Extend RPC.
  const OpenFilePtr small = Create("small");
  ASSERT_TRUE(Write(small, 0, "inline").ok());
  ASSERT_TRUE(mount_->Fsync(small).ok());
  const OpenFilePtr far = Create("far");
  constexpr uint64_t kFarOffset = uint64_t{1} << 32;
  TakeAway(v1::METADATA_EXTEND);
  ASSERT_TRUE(Write(small, 6, Pattern(kFileBytes)).ok());
  ASSERT_TRUE(Write(far, kFarOffset, "far").ok());
  OutlastTimeout();
  cluster_.script().Clear();
  ExpectNoLoss();
  ExpectStored(small->inode, "inline" + Pattern(kFileBytes));
  EXPECT_EQ(SizeAtServer(), kFarOffset + 3);
  Close(small);
  Close(far);
}

TEST_F(KeptWritesTest, AGroupThatIsAwayAndFillsTheBufferStopsNoOtherGroup) {
  MountOptions options = ShortOptions();
  options.buffers.write_behind_bytes = 1U << 20;
  Mount(options);
  std::vector<OpenFilePtr> files;
  const auto group_of = [&](const OpenFilePtr& file) {
    return cluster_.chunks().GroupOf(file->inode.value, 0);
  };
  do {
    files.push_back(Create(std::to_string(files.size())));
    ASSERT_TRUE(Write(files.back(), 0, Pattern(kFileBytes)).ok());
    ASSERT_TRUE(mount_->Fsync(files.back()).ok());
  } while (group_of(files.back()) == group_of(files.front()));
  const OpenFilePtr& stuck = files.front();
  const OpenFilePtr& sound = files.back();
  cluster_.chunks().SetGroup(group_of(stuck), 1, /*primary=*/99);
  ASSERT_TRUE(Write(stuck, 0, Pattern(1U << 20)).ok());
  const Status refused = Write(stuck, 0, "more");
  EXPECT_THAT(refused.message(), HasSubstr("servers that are offline"));
  for (uint64_t i = 0; i < 20; ++i)
    ASSERT_TRUE(Write(sound, i * kFileBytes, Pattern(kFileBytes)).ok());
  EXPECT_TRUE(mount_->Flush(sound).ok());
  cluster_.MoveGroups();
  ExpectNoLoss();
  ExpectStored(stuck->inode, Pattern(1U << 20));
  for (const OpenFilePtr& file : files) Close(file);
}

TEST_F(KeptWritesTest, ARecallIsAnsweredWhenTheKeptBytesAreStored) {
  TakeAway(v1::CHUNK_WRITE);
  const InodeId file = WriteAndClose("a");
  const auto recall = cluster_.metadata().BeginRecall(file, v1::LEASE_NONE);
  AwaitKept();
  EXPECT_TRUE(cluster_.metadata().IsRecalling());
  cluster_.script().Clear();
  ASSERT_TRUE(ScriptedMetadata::AwaitAnswer(recall));
  ExpectStored(file, Pattern(kFileBytes));
}

TEST_F(KeptWritesTest, ARemovedFileGivesUpItsBytesAndThatIsNoLoss) {
  TakeAway(v1::CHUNK_WRITE);
  const InodeId file = WriteAndClose("a");
  AwaitKept();
  ASSERT_TRUE(mount_->Unlink(who_, kRootInode, "a").ok());
  EXPECT_TRUE(Within(kPatience, [&] { return !cluster_.metadata().IsOpen(file); }));
  ExpectNoLoss();
}

TEST_F(KeptWritesTest, ARemovedFileOutlastsOneRefusalSoThatTheTrashHasItsBytes) {
  cluster_.script().Add(
      {v1::CHUNK_WRITE, Status(ErrorCode::kUnavailable, "soon"), false, /*hold=*/true, 1});
  WriteAndClose("a");
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  // The refusal comes later than an outage would be known, and when the file is abandoned.
  OutlastTimeout();
  ASSERT_TRUE(mount_->Unlink(who_, kRootInode, "a").ok());
  cluster_.script().LetGo();
  EXPECT_TRUE(Within(kPatience, [&] { return !cluster_.metadata().IsOpen(inode_); }));
  EXPECT_EQ(cluster_.script().Count(v1::CHUNK_WRITE), 2U);
  ExpectStored(inode_, Pattern(kFileBytes));
}

TEST_F(KeptWritesTest, ALostSessionDropsKeptBytesAndReportsThem) {
  MountWithoutDelegations();  // A direct change discovers the end of the session.
  TakeAway(v1::CHUNK_WRITE);
  for (int i = 0; i < 30; ++i) WriteAndClose(std::to_string(i));
  AwaitKept();
  cluster_.metadata().DropSessions();
  ASSERT_FALSE(mount_->MakeDirectory(who_, kRootInode, "new session", 0755).has_value());
  EXPECT_TRUE(mount_->IsHalted());
  ExpectCode(mount_->SyncAll(Deadline::After(kPatience)), ErrorCode::kOk);
  EXPECT_EQ(mount_->TakeLosses(0, kRootInode).count, 30U);
}

}  // namespace
}  // namespace cairn::testing
