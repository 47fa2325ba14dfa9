#include "metaserver/api/admin/layout_admin.h"

#include <sys/stat.h>

#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "tests/metaserver/leader/disks/cluster_fixture.h"
#include "tests/metaserver/leader/disks/fake_call.h"

namespace cairn {
namespace {

using ::testing::HasSubstr;

constexpr InodeId kDirectory{7};

class LayoutAdminTest : public ClusterFixture {
 protected:
  LayoutAdminTest() {
    RegisterLayoutAdmin(
        dispatcher_,
        {.state = &state_, .maps = maps_.get(), .registry = registry_.get(), .leases = &leases_});
  }
  void SetUp() override { BuildWithDirectory(kMaxClusterVersion); }
  void BuildWithDirectory(uint32_t version) {
    Build(3, 3, version);
    v1::InodeRecord directory;
    directory.mutable_attributes()->set_inode(kDirectory.value);
    directory.mutable_attributes()->set_mode(S_IFDIR | 0755);
    state_.Put(schema::InodeKey(kDirectory), directory);
    v1::DentryRecord entry;
    entry.set_inode(kDirectory.value);
    entry.set_name("dir");
    state_.Put(schema::DentryKey(kRootInode, "dir"), entry);
  }
  Status Send(const v1::SetLayoutRequest& request) {
    return internal::StatusOf(
        Ask<v1::SetLayoutResponse>(dispatcher_, v1::ADMIN_SET_LAYOUT, request));
  }
  Status SetCopies(uint32_t copies) {
    v1::SetLayoutRequest request;
    request.set_inode(kDirectory.value);
    request.set_copies(copies);
    return Send(request);
  }
  v1::LayoutPolicy Policy() {
    const auto record = LoadRow<v1::InodeRecord>(*state_.View(), schema::InodeKey(kDirectory));
    return (*record)->layout_policy();
  }

  Notices notices_{clock_};
  LeaseTable leases_{clock_, notices_};
  Dispatcher dispatcher_;
};

TEST_F(LayoutAdminTest, APathOrAnInodeNamesTheDirectory) {
  EXPECT_THAT(SetCopies(2), IsOk());
  EXPECT_EQ(Policy().pool(), 2u);
  v1::SetLayoutRequest request;
  request.set_path("/dir");
  request.set_chunk_size(kMinChunkSize);
  EXPECT_THAT(Send(request), IsOk());
  EXPECT_EQ(Policy().pool(), 2u);
  EXPECT_EQ(Policy().chunk_size(), kMinChunkSize);
  request.clear_chunk_size();
  request.set_inherit(true);
  EXPECT_THAT(Send(request), IsOk());
  EXPECT_EQ(Policy().pool(), 0u);
  request.set_path("/nothing");
  EXPECT_THAT(Send(request), StatusIs(ErrorCode::kNotFound));
}

TEST_F(LayoutAdminTest, ANewPoolIsInTheMapAndGetsItsGroupsOnFirstUse) {
  ASSERT_THAT(SetCopies(1), IsOk());
  ASSERT_NE(Map()->FindPool(PoolId(2)), nullptr);
  EXPECT_EQ(Map()->FindPool(PoolId(2))->group_count(), 0u);
  Status ensured(ErrorCode::kInternal, "no answer");
  resources_->Ensure(PoolId(2), [&](const Status& status) { ensured = status; });
  EXPECT_THAT(ensured, IsOk());
  EXPECT_EQ(Map()->FindPool(PoolId(2))->group_count(), 3 * 64u);
  EXPECT_EQ(Map()->FindPool(PoolId(1))->group_count(), 64u);
}

TEST_F(LayoutAdminTest, TheLeasesOfTheDirectoryAreRecalledFirst) {
  constexpr SessionId kMount{1};
  v1::ListenResponse news;
  leases_.Admit(kMount);
  notices_.Listen(kMount, 1s,
                  {[&](v1::ListenResponse told) { news = std::move(told); }, [] { return false; }});
  ASSERT_EQ(leases_.Grant(kMount, kDirectory), v1::LEASE_READ);

  v1::SetLayoutRequest request;
  request.set_inode(kDirectory.value);
  request.set_copies(2);
  const auto call = std::make_shared<FakeCall>(request.SerializeAsString());
  dispatcher_.Dispatch(v1::ADMIN_SET_LAYOUT, call);
  EXPECT_EQ(Policy().pool(), 0u);
  ASSERT_EQ(news.recalls_size(), 1);

  v1::RecallAnswer answer;
  answer.set_number(news.recalls(0).number());
  leases_.TakeAnswer(kMount, answer);
  EXPECT_THAT(call->status, IsOk());
  EXPECT_EQ(Policy().pool(), 2u);
  EXPECT_EQ(leases_.Grant(kMount, kDirectory), v1::LEASE_READ);
}

TEST_F(LayoutAdminTest, MoreCopiesThanServersInServiceAreRefused) {
  EXPECT_THAT(SetCopies(4), StatusIs(ErrorCode::kInvalidArgument));
  Kill(2);
  Pass(8s);
  const Status status = SetCopies(3);
  EXPECT_THAT(status, StatusIs(ErrorCode::kInvalidArgument));
  EXPECT_THAT(status.message(), HasSubstr("3 copies need 3 chunkservers, 2 are in service"));
  EXPECT_THAT(SetCopies(2), IsOk());
  v1::Command drain;
  drain.mutable_set_server()->set_server(1);
  drain.mutable_set_server()->set_state(v1::SERVER_DRAINING);
  ASSERT_THAT(StatusOfPropose(std::move(drain)), IsOk());
  EXPECT_THAT(SetCopies(2), StatusIs(ErrorCode::kInvalidArgument));
  EXPECT_THAT(SetCopies(1), IsOk());
  EXPECT_THAT(SetCopies(10), StatusIs(ErrorCode::kInvalidArgument));
}

TEST_F(LayoutAdminTest, OnlyTheLeaderKnowsWhoIsInService) {
  state_.serving_term = Term();
  EXPECT_THAT(SetCopies(2), StatusIs(ErrorCode::kNotLeader));
}

TEST_F(LayoutAdminTest, WhatIsNotCommittedIsNotAnsweredWithOk) {
  state_.FailWith(Status(ErrorCode::kNotLeader, ""));
  EXPECT_THAT(SetCopies(2), StatusIs(ErrorCode::kNotLeader));
  EXPECT_EQ(Policy().pool(), 0u);
}

// Only here must the whole map fit into one message.
class UnfinalizedLayoutTest : public LayoutAdminTest {
 protected:
  void SetUp() override { BuildWithDirectory(kLargeMapClusterVersion - 1); }
};

TEST_F(UnfinalizedLayoutTest, APoolThatTheMapHasNoRoomForIsRefused) {
  v1::PlacementGroup large = Group(1);
  large.mutable_members(0)->set_boot_id(std::string(4u << 20, 'b'));
  state_.Put(schema::GroupKey(PgId(1)), large);
  maps_->Update(nullptr);
  EXPECT_THAT(SetCopies(2), StatusIs(ErrorCode::kTooLarge));
  EXPECT_THAT(SetCopies(3), IsOk()) << "that pool has its groups";
}

}  // namespace
}  // namespace cairn
