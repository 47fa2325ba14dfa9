// A real disk under its keeper, with faults in the file layer.
#include "chunkserver/disk_keeper.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "chunkserver/hung_disks.h"
#include "common/await.h"
#include "common/faulty_file.h"
#include "tests/common/require.h"
#include "tests/common/status_matchers.h"
#include "tests/common/temporary_directory.h"

namespace cairn {
namespace {

// Admits every join, and keeps them.
class JoinLog final : public MetaserverCaller {
 public:
  Status Call(const std::string& method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response, Deadline /*deadline*/) override {
    if (method != "/cairn.v1.Cluster/Join") return OkStatus();
    dynamic_cast<v1::JoinResponse&>(response).set_cluster_id("c1");
    dynamic_cast<v1::JoinResponse&>(response).set_server(9);
    const absl::MutexLock lock(&mu_);
    joins_.push_back(dynamic_cast<const v1::JoinRequest&>(request));
    return OkStatus();
  }

  // Returns the oldest that was not taken yet, or an empty one if none comes.
  v1::JoinRequest Take() {
    const absl::MutexLock lock(&mu_);
    const auto has_one = [this] { return taken_ < joins_.size(); };
    if (!AwaitUntil(mu_, has_one, Deadline::After(std::chrono::seconds(30)))) return {};
    return joins_[taken_++];
  }

 private:
  absl::Mutex mu_;
  std::vector<v1::JoinRequest> joins_;
  size_t taken_ = 0;
};

class DiskKeeperTest : public ::testing::Test {
 protected:
  DiskKeeperTest() {
    config_.directories = {place_ / "disk", place_ / "other"};
    const auto directory = DataDirectory::Open(PosixFiles(), path(), kChunkserverRole).value();
    RequireOk(directory->SetIdentity("c1", ServerId(9)));
    RequireOk(directory->RaiseFormat(kMaxClusterVersion));
    RequireOk(directory->MarkCleanStop());
  }

  const std::string& path() const { return config_.directories[0]; }
  void StartWith(FaultOperation operation, FaultKind kind, const char* where) {
    faults_.Set({{.operation = operation, .kind = kind, .where = where}});
    const DiskSurroundings around{&config_, files_.get(), &clock_, &faults_, nullptr, &joins_};
    keeper_ = std::make_unique<DiskKeeper>(
        path(), *files_, joins_,
        [this, around](const DiskEnded& ended) { return DiskServer::Open(path(), around, ended); },
        [](const DiskServer&) {});
    ASSERT_TRUE(keeper_->AwaitOpening(Deadline::After(kPatience)));
    faults_.Clear();
    DiskJoin join;
    join.joined = [](ServerId) {};
    join.held_back = [this] { was_passed_over_ = true; };
    cause_ = keeper_->cause();
    keeper_->Join(join);
    keeper_->Start();
  }
  // The disk is told to join while its opening waits for `may_open_`.
  void StartSlowly() {
    const DiskSurroundings around{&config_, files_.get(), &clock_, &faults_, nullptr, &joins_};
    const auto open = [this, around](const DiskEnded& ended) {
      AwaitUntil(may_open_, Deadline::After(kPatience));
      return DiskServer::Open(path(), around, ended);
    };
    keeper_ = std::make_unique<DiskKeeper>(path(), *files_, joins_, open, [](const DiskServer&) {});
    DiskJoin join;
    join.joined = [](ServerId) {};
    join.held_back = [this] { was_passed_over_ = true; };
    keeper_->Start();
    keeper_->Join(join);
  }

  static constexpr Duration kPatience = std::chrono::seconds(30);
  absl::Notification may_open_;
  TemporaryDirectory place_;
  ChunkserverConfig config_;
  SystemClock clock_;
  FaultPlan faults_;
  const std::unique_ptr<FileSystem> files_ = MakeFaultyFileSystem(PosixFiles(), faults_);
  JoinLog joins_;
  std::atomic<bool> was_passed_over_ = false;
  Status cause_;
  std::unique_ptr<DiskKeeper> keeper_;
};

TEST_F(DiskKeeperTest, ADiskWithoutRoomSaysSoAndJoinsWhenThereIsSome) {
  StartWith(FaultOperation::kWrite, FaultKind::kNoSpace, "/index");
  EXPECT_THAT(cause_, StatusIs(ErrorCode::kShortage));
  EXPECT_TRUE(was_passed_over_);
  EXPECT_EQ(keeper_->id(), ServerId(9));
  EXPECT_TRUE(joins_.Take().paused());
  const v1::JoinRequest join = joins_.Take();
  EXPECT_EQ(join.failure(), "");
  EXPECT_EQ(join.boot_id(), BootId());
  EXPECT_FALSE(IsMarkedFailed(PosixFiles(), path()));
}

TEST_F(DiskKeeperTest, ADiskThatOpensSlowlyKnowsItsIdAndJoinsWhenItIsReady) {
  StartSlowly();
  EXPECT_TRUE(keeper_->is_opening());
  EXPECT_FALSE(keeper_->is_open());
  EXPECT_EQ(keeper_->id(), ServerId(9));
  may_open_.Notify();
  const v1::JoinRequest join = joins_.Take();
  EXPECT_EQ(join.server(), 9U);
  EXPECT_EQ(join.failure(), "");
  EXPECT_FALSE(was_passed_over_);
}

TEST_F(DiskKeeperTest, AStopDoesNotWaitForADiskThatGoesOnOpening) {
  StartSlowly();
  EXPECT_FALSE(keeper_->Hangs());
  const auto has_left = std::make_shared<absl::Notification>();
  EXPECT_FALSE(HungDisks().Run(*keeper_, [this, has_left] {
    keeper_->Leave();
    has_left->Notify();
  }));
  may_open_.Notify();
  ASSERT_TRUE(AwaitUntil(*has_left, Deadline::After(kPatience)));
}

TEST_F(DiskKeeperTest, ADiskWhoseSlowOpeningFailsIsPassedOverAndReported) {
  StartSlowly();
  faults_.Set(
      {{.operation = FaultOperation::kSync, .kind = FaultKind::kIoError, .where = "/index"}});
  may_open_.Notify();
  EXPECT_NE(joins_.Take().failure(), "");
  EXPECT_TRUE(was_passed_over_);
}

TEST_F(DiskKeeperTest, AfterAFailedFlushItJoinsAsAfterAPowerCut) {
  StartWith(FaultOperation::kSync, FaultKind::kNoSpace, "/index");
  EXPECT_TRUE(joins_.Take().paused());
  EXPECT_EQ(joins_.Take().boot_id(), BootId() + "/1");
}

TEST_F(DiskKeeperTest, AFailedDiskStaysClosedUntilItsMarkIsCleared) {
  StartWith(FaultOperation::kSync, FaultKind::kIoError, "/index");
  EXPECT_THAT(cause_, StatusIs(ErrorCode::kDiskFailed));
  const v1::JoinRequest report = joins_.Take();
  EXPECT_FALSE(report.paused());
  EXPECT_NE(report.failure(), "");
  EXPECT_FALSE(keeper_->is_open());
  RequireOk(ClearFailureMark(PosixFiles(), path()));
  const v1::JoinRequest join = joins_.Take();
  EXPECT_EQ(join.server(), 9U);
  EXPECT_EQ(join.failure(), "");
  EXPECT_NE(join.boot_id(), BootId());
}

}  // namespace
}  // namespace cairn
