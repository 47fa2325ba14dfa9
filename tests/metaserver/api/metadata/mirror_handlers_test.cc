// What a mirror holds, who may advance it, and when health warns about it.
#include <gmock/gmock.h>

#include "cairn/v1/mirrors.pb.h"
#include "metaserver/reports/health/mirror_health.h"
#include "tests/metaserver/api/metadata/snapshot_service_test.h"

namespace cairn::testing {
namespace {

using ::testing::HasSubstr;

class MirrorHandlersTest : public SnapshotServiceTest {
 protected:
  static constexpr int64_t kMaxLagSeconds = 100;

  Code Add(const std::string& name, uint32_t uid = 0) {
    v1::SetMirrorRequest request;
    request.mutable_settings()->set_every_seconds(1);
    request.mutable_settings()->set_max_lag_seconds(kMaxLagSeconds);
    return Set(request, name, uid);
  }
  Code Set(v1::SetMirrorRequest request, const std::string& name, uint32_t uid = 0) {
    request.set_inode(tree_);
    request.set_name(name);
    request.mutable_caller()->set_uid(uid);
    return CodeOf(Await<v1::SetMirrorResponse>(Send(v1::FILES_SET_MIRROR, request)));
  }
  Code Advance(v1::AdvanceMirrorRequest request, uint32_t uid = 0) {
    request.set_inode(tree_);
    request.set_name("m");
    request.mutable_caller()->set_uid(uid);
    return CodeOf(Await<v1::AdvanceMirrorResponse>(Send(v1::FILES_ADVANCE_MIRROR, request)));
  }
  Code Hold(uint64_t id, uint32_t uid = 0) {
    v1::AdvanceMirrorRequest request;
    request.mutable_take()->set_id(id);
    request.mutable_take()->set_suffix(std::to_string(id));
    return Advance(request, uid);
  }
  Code Release(uint64_t id) {
    v1::AdvanceMirrorRequest request;
    request.set_release(id);
    return Advance(request);
  }
  Code Complete(uint64_t id) {
    v1::AdvanceMirrorRequest request;
    request.mutable_report()->set_completed(id);
    return Advance(request);
  }
  Code RemoveSnapshot(const std::string& name, bool force) {
    v1::RemoveSnapshotRequest request;
    request.set_inode(tree_);
    request.set_name(name);
    request.set_force(force);
    return CodeOf(Await<v1::RemoveSnapshotResponse>(Send(v1::FILES_REMOVE_SNAPSHOT, request)));
  }
  std::vector<v1::MirrorStatus> SurveyIn(int64_t seconds) {
    v1::Time then = state_->Now();
    then.set_seconds(then.seconds() + seconds);
    return SurveyMirrors(*state_->View(), then);
  }
};

TEST_F(MirrorHandlersTest, ARetryTakesNoSecondSnapshotAndTheNumberIsBounded) {
  EXPECT_EQ(Hold(1), Code::kNotFound);
  ASSERT_EQ(Add("m"), Code::kOk);
  for (const uint64_t id : {1u, 1u, 2u, 3u}) EXPECT_EQ(Hold(id), Code::kOk);
  EXPECT_EQ(Hold(4), Code::kTooLarge);
  EXPECT_EQ(Release(1), Code::kOk);
  EXPECT_EQ(Release(1), Code::kOk);
  EXPECT_EQ(Hold(4), Code::kOk);
  EXPECT_EQ(List().snapshots_size(), 3);
}

TEST_F(MirrorHandlersTest, ItRemovesOnlyItsOwnSnapshots) {
  ASSERT_EQ(Add("m"), Code::kOk);
  ASSERT_TRUE(Await<v1::SnapshotInfo>(SendTake("manual", 0, /*nonce=*/7)));
  ASSERT_EQ(Hold(1), Code::kOk);
  EXPECT_EQ(Release(7), Code::kOk);
  EXPECT_EQ(Complete(7), Code::kNotFound);
  EXPECT_EQ(Set({}, "m"), Code::kOk);
  ASSERT_EQ(List().snapshots_size(), 1);
  EXPECT_EQ(List().snapshots(0).name(), "manual");
  EXPECT_TRUE(SurveyIn(0).empty());
}

TEST_F(MirrorHandlersTest, APassWhoseSnapshotWasRemovedDoesNotCount) {
  ASSERT_EQ(Add("m"), Code::kOk);
  ASSERT_EQ(Hold(1), Code::kOk);
  EXPECT_NE(RemoveSnapshot("mirror-m-1", /*force=*/false), Code::kOk);
  EXPECT_EQ(RemoveSnapshot("mirror-m-1", /*force=*/true), Code::kOk);
  EXPECT_EQ(Complete(1), Code::kNotFound);
  EXPECT_FALSE(SurveyIn(0).at(0).has_backup_time());
}

TEST_F(MirrorHandlersTest, TheAgeIsThatOfTheSnapshotAndNotOfTheReport) {
  ASSERT_EQ(Add("m"), Code::kOk);
  ASSERT_EQ(Hold(1), Code::kOk);
  for (int second = 0; second < 30; ++second) Pass(std::chrono::seconds(1));
  ASSERT_EQ(Complete(1), Code::kOk);
  EXPECT_TRUE(DiagnoseMirrors(SurveyIn(kMaxLagSeconds - 40)).empty());
  const std::vector<v1::HealthItem> items = DiagnoseMirrors(SurveyIn(kMaxLagSeconds - 20));
  ASSERT_EQ(items.size(), 1u);
  EXPECT_THAT(items[0].text(), HasSubstr("it holds 1 snapshot"));
}

TEST_F(MirrorHandlersTest, OnlyItsOwnerAndRootUseIt) {
  tree_ = MakeDirectory("home", tree_, /*uid=*/5);
  EXPECT_EQ(Add("m", 6), Code::kPermission);
  EXPECT_EQ(Add("a/b", 5), Code::kInvalidArgument);
  ASSERT_EQ(Add("m", 5), Code::kOk);
  EXPECT_EQ(Hold(1, 6), Code::kPermission);
  EXPECT_EQ(Hold(1, 5), Code::kOk);
  EXPECT_EQ(Set({}, "m", 6), Code::kPermission);
  ASSERT_EQ(Add("of-root"), Code::kOk);
  EXPECT_EQ(Add("of-root", 5), Code::kPermission);
  EXPECT_EQ(Set({}, "of-root", 5), Code::kPermission);
  EXPECT_EQ(Set({}, "m"), Code::kOk);
}

}  // namespace
}  // namespace cairn::testing
