#include "chunkserver/disk_joiner.h"

#include <gtest/gtest.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <memory>
#include <thread>

#include "common/logging.h"
#include "tests/chunkserver/scripted_metaserver.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

class DiskJoinerTest : public ::testing::Test {
 protected:
  DiskJoinerTest() {
    Start();
    RequireOk(directory_->RaiseFormat(kMaxClusterVersion));
    Start();
    answer_.set_cluster_version(kMaxClusterVersion);
  }
  void Start() {
    joiner_.reset();
    directory_.reset();
    directory_ = *DataDirectory::Open(PosixFiles(), place_ / "disk", kChunkserverRole);
    joiner_ = std::make_unique<DiskJoiner>(*directory_, metaserver_, clock_, NoChunkChanges());
    request_.set_first_of_process(true);
    request_.set_incarnation(directory_->incarnation().value);
  }
  Status Join() {
    v1::JoinResponse response;
    return joiner_->Join(request_, response);
  }
  void ChangeChunk() { const ChunkChange change(*joiner_, ChunkId()); }
  // Returns how often the stamp was replaced, once the joiner has finished what it began.
  uint64_t FinalNumber() {
    joiner_->Stop();
    return directory_->stamp().number;
  }

  // Passes on answers to heartbeats until the joiner has sent one more join.
  void HearUntilItAsks() {
    const size_t before = metaserver_.joins().size();
    const Deadline deadline = Deadline::After(std::chrono::seconds(30));
    while (metaserver_.joins().size() == before) {
      ASSERT_FALSE(deadline.Passed());
      joiner_->Heard(answer_);
      std::this_thread::yield();
    }
  }

  TemporaryDirectory place_;
  ManualClock clock_;
  ScriptedMetaserver metaserver_;
  std::unique_ptr<DataDirectory> directory_;
  std::unique_ptr<DiskJoiner> joiner_;
  v1::JoinRequest request_;
  v1::HeartbeatResponse answer_;
};

TEST_F(DiskJoinerTest, AStartReplacesTheStampAndHandsOverTheDamage) {
  ASSERT_THAT(directory_->MarkDamaged(Status(ErrorCode::kCorruption, "bad log")), IsOk());
  ASSERT_THAT(Join(), IsOk());
  ASSERT_EQ(metaserver_.joins().size(), 1u);
  EXPECT_EQ(metaserver_.joins()[0].damage(), "bad log");
  EXPECT_EQ(directory_->stamp().token, metaserver_.joins()[0].stamp().offer());
  EXPECT_EQ(directory_->damage(), "");
}

TEST_F(DiskJoinerTest, ARefusedStartChangesNeitherStampNorOffer) {
  const DiskStamp before = directory_->stamp();
  metaserver_.RefuseWith(Status(ErrorCode::kWouldBlock, "a copy"));
  EXPECT_THAT(Join(), StatusIs(ErrorCode::kWouldBlock));
  Start();
  EXPECT_EQ(directory_->stamp().number, before.number);
  EXPECT_EQ(directory_->stamp().offer, before.offer);
}

TEST_F(DiskJoinerTest, AnOfferThatACopyMayHaveIsReplacedBeforeTheDiskServes) {
  const uint64_t shared = directory_->stamp().offer;
  Start();
  ASSERT_THAT(Join(), IsOk());
  EXPECT_EQ(directory_->stamp().number, 2u);
  EXPECT_NE(directory_->stamp().token, shared);
}

TEST_F(DiskJoinerTest, ItTakesTheIncarnationThatTheClusterRequires) {
  metaserver_.RequireIncarnation(40);
  EXPECT_THAT(Join(), StatusIs(ErrorCode::kBusy));
  EXPECT_THAT(Join(), IsOk());
  Start();
  EXPECT_EQ(directory_->incarnation(), Incarnation(41));
}

TEST_F(DiskJoinerTest, AnIdleDiskKeepsItsStamp) {
  ASSERT_THAT(Join(), IsOk());
  clock_.Advance(10 * kStampPeriod);
  joiner_->Heard(answer_);
  joiner_->Leave();
  EXPECT_EQ(FinalNumber(), 1u);
}

TEST_F(DiskJoinerTest, ABusyDiskKeepsItsStampForThePeriod) {
  ASSERT_THAT(Join(), IsOk());
  ChangeChunk();
  clock_.Advance(kStampPeriod / 2);
  joiner_->Heard(answer_);
  EXPECT_EQ(FinalNumber(), 1u);
}

TEST_F(DiskJoinerTest, ABusyDiskReplacesItsStampAfterThePeriod) {
  ASSERT_THAT(Join(), IsOk());
  ChangeChunk();
  clock_.Advance(kStampPeriod);
  joiner_->Heard(answer_);
  EXPECT_EQ(FinalNumber(), 2u);
  EXPECT_TRUE(metaserver_.joins().back().renewal());
}

TEST_F(DiskJoinerTest, ItReplacesItsStampWhenACopyAppears) {
  ASSERT_THAT(Join(), IsOk());
  answer_.set_renew_stamp(true);
  joiner_->Heard(answer_);
  EXPECT_EQ(FinalNumber(), 2u);
}

TEST_F(DiskJoinerTest, ABusyDiskReplacesItsStampWhenItLeaves) {
  ASSERT_THAT(Join(), IsOk());
  ChangeChunk();
  joiner_->Leave();
  EXPECT_EQ(FinalNumber(), 2u);
}

TEST_F(DiskJoinerTest, AnInheritedOfferThatIsTakenLateIsReplacedToo) {
  const uint64_t shared = directory_->stamp().offer;
  Start();
  metaserver_.KeepStampsFor(1);
  ASSERT_THAT(Join(), IsOk());
  ASSERT_EQ(directory_->stamp().token, 0u);
  HearUntilItAsks();
  HearUntilItAsks();
  EXPECT_EQ(FinalNumber(), 2u);
  EXPECT_NE(directory_->stamp().token, shared);
}

TEST_F(DiskJoinerTest, ADiskThatIsHeldBackAsksOnceASecond) {
  metaserver_.RefuseWith(Status(ErrorCode::kWouldBlock, "a copy"));
  for (int attempt = 0; attempt < 10; ++attempt) {
    EXPECT_THAT(Join(), StatusIs(ErrorCode::kWouldBlock));
    clock_.Advance(std::chrono::milliseconds(200));
  }
  EXPECT_EQ(metaserver_.joins().size(), 2u);
}

TEST_F(DiskJoinerTest, ADiskThatOnlyWaitsAsksAgainAtOnce) {
  metaserver_.RefuseWith(Status(ErrorCode::kBusy, "the lease has not ended"));
  EXPECT_THAT(Join(), StatusIs(ErrorCode::kBusy));
  metaserver_.RefuseWith(OkStatus());
  EXPECT_THAT(Join(), IsOk());
}

TEST_F(DiskJoinerTest, ItWarnsEveryMinuteWhileItCannotReplaceItsStamp) {
  ASSERT_THAT(Join(), IsOk());
  metaserver_.RefuseWith(Status(ErrorCode::kUnavailable, "no leader"));
  answer_.set_renew_stamp(true);
  const auto lines = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(10);
  spdlog::default_logger()->sinks().push_back(lines);
  for (int attempt = 0; attempt < 5; ++attempt) {
    clock_.Advance(std::chrono::seconds(30));
    HearUntilItAsks();
  }
  joiner_->Stop();
  spdlog::default_logger()->sinks().pop_back();
  EXPECT_EQ(lines->last_raw().size(), 3u);
}

}  // namespace
}  // namespace cairn
