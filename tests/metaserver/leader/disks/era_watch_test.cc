#include "metaserver/leader/disks/era_watch.h"

#include "namespace/rows/schema.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {
namespace {

using Stage = Eras::Stage;

class EraWatchTest : public ClusterFixture {
 protected:
  void SetUp() override {
    Build(3, 3);
    watch_.emplace(
        state_, *maps_, *registry_, *admission_,
        [this](const v1::ServerRecord& disk, Deadline) { prompted_.insert(disk.id()); }, tasks_);
    membership_->SetEras(&*watch_);
    RaiseEra();
  }
  void RaiseEra() {
    v1::StateRecord state = state_.State();
    state.mutable_books()->set_era(state.books().era() + 1);
    state.mutable_books()->set_sync_era(state.books().era());
    admission_->BeginChange();
    state_.Put(schema::StateKey(), state);
    admission_->EndChange();
  }
  // Returns the era for which the disk is told to flush.
  uint64_t Say(uint32_t disk, uint64_t passed, uint64_t synced) {
    v1::HeartbeatRequest request;
    request.set_server(disk);
    request.set_incarnation(servers_[disk].incarnation);
    request.set_max_cluster_version(kMaxClusterVersion);
    request.set_passed_era(passed);
    request.set_synced_era(synced);
    const uint64_t flush = membership_->Heartbeat(request).value().sync_era();
    watch_->Tick();
    return flush;
  }
  void AllSay(uint64_t passed, uint64_t synced) {
    for (uint32_t disk = 1; disk <= 3; ++disk) Say(disk, passed, synced);
  }
  void Await(Duration time = 1h) {
    watch_->Await(Stage::kSynced, 1, Deadline::After(time), [this](auto& end) { told_ = end; });
    watch_->Tick();
  }

  std::set<uint32_t> prompted_;
  std::optional<Status> told_;
  std::optional<EraWatch> watch_;
};

TEST_F(EraWatchTest, RuleS4DisksFlushOnlyWhenTheEraHasPassedEverywhere) {
  EXPECT_EQ(Beat(1)->era(), 1u);
  Await();
  EXPECT_THAT(std::exchange(prompted_, {}), ::testing::ElementsAre(1, 2, 3));
  Say(1, 1, 0);
  Say(2, 1, 0);
  EXPECT_EQ(Say(1, 1, 0), 0u);
  Say(3, 1, 0);
  EXPECT_EQ(watch_->Reached(Stage::kPassed), 1u);
  EXPECT_THAT(prompted_, ::testing::ElementsAre(1, 2, 3));
  EXPECT_EQ(Say(1, 1, 0), 1u);
  EXPECT_FALSE(told_);
  AllSay(1, 1);
  EXPECT_THAT(told_, ::testing::Optional(IsOk()));
}

TEST_F(EraWatchTest, LaterErasDoNotStarveAFlush) {
  watch_->Tick();
  RaiseEra();
  AllSay(1, 0);
  EXPECT_EQ(Say(1, 1, 0), 1u);
}

TEST_F(EraWatchTest, RuleS3ASilentDiskIsNamedAndWaitedForUntilItsLeaseHasRunOut) {
  Kill(3);
  for (uint32_t disk = 1; disk <= 2; ++disk) Say(disk, 1, 1);
  Await(Duration::zero());
  EXPECT_THAT(told_.value().message(), ::testing::HasSubstr("disk 3"));
  Pass(timing::kMemberRemoved + 1s);
  state_.lease_holds = false;
  watch_->Tick();
  EXPECT_EQ(watch_->Reached(Stage::kPassed), 0u);
  state_.lease_holds = true;
  watch_->Tick();
  EXPECT_EQ(watch_->Reached(Stage::kSynced), 1u);
}

TEST_F(EraWatchTest, RuleS4AGroupThatHasLostPowerIsSyncedOnlyOnceTheMapSaysSo) {
  const uint64_t version = Map()->version;
  for (uint32_t disk = 1; disk <= 3; ++disk) Kill(disk);
  Pass(timing::kMemberRemoved + 1s);
  watch_->Tick();
  EXPECT_EQ(watch_->Reached(Stage::kSynced), 0u);
  for (uint32_t disk = 1; disk <= 3; ++disk) ASSERT_THAT(Restart(disk, "boot-b"), IsOk());
  AllSay(1, 1);
  EXPECT_EQ(watch_->Reached(Stage::kSynced), 0u);
  Pass(1s);
  watch_->Tick();
  EXPECT_EQ(watch_->Reached(Stage::kSynced), 1u);
  EXPECT_TRUE(watch_->LostPowerSince(version));
  EXPECT_FALSE(watch_->LostPowerSince(Map()->version));
}

TEST_F(EraWatchTest, AGroupThatDoesNotServeIsNamedAlthoughTheDisksLackANewerEra) {
  for (uint32_t disk = 1; disk <= 3; ++disk) Kill(disk);
  Pass(timing::kMemberRemoved + 1s);
  for (uint32_t disk = 1; disk <= 3; ++disk) ASSERT_THAT(Restart(disk, "boot-b"), IsOk());
  AllSay(1, 1);
  RaiseEra();
  Await(Duration::zero());
  EXPECT_THAT(told_.value().message(), ::testing::HasSubstr("is unavailable"));
}

TEST_F(EraWatchTest, AWaitEndsWithTheLeadership) {
  Await();
  state_.serving_term = Term();
  watch_->Tick();
  EXPECT_THAT(told_, ::testing::Optional(StatusIs(ErrorCode::kNotLeader)));
}

}  // namespace
}  // namespace cairn
