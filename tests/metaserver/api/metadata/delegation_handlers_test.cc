// The leader's side of a delegation, with requests that no correct mount would send among them.
#include <sys/stat.h>

#include "namespace/rows/schema.h"
#include "tests/metaserver/api/metadata/delegation_test.h"

namespace cairn::testing {
namespace {

class DelegationAtVersion1Test : public DelegationServiceTest {
 protected:
  DelegationAtVersion1Test() : DelegationServiceTest(/*cluster_version=*/1) {}
};

TEST_F(DelegationAtVersion1Test, NoneIsGrantedBeforeTheUpgradeIsFinalized) {
  const size_t entries = entries_.size();
  EXPECT_FALSE(AcquireRoot()->may_delegate());
  EXPECT_EQ(entries_.size(), entries);
  Finalize(2);
  EXPECT_EQ(AcquireRoot()->granted_size(), 1);
}

class DelegationAtVersion2Test : public DelegationServiceTest {
 protected:
  DelegationAtVersion2Test() : DelegationServiceTest(/*cluster_version=*/2) {}
};

TEST_F(DelegationAtVersion2Test, AnOrdinaryUserGetsNoneAtClusterVersion2) {
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = 54321;
  EXPECT_EQ(CodeOf(AcquireRoot()), Code::kPermission);
}

TEST_F(DelegationServiceTest, AGrantLeavesOutWhatOthersHoldOpenAndRefusesTooManyNames) {
  const uint64_t other = OpenSession("other");
  (void)Create("held", other);
  const uint64_t closed = Create("closed", other).attributes().inode();
  ASSERT_EQ(Close(closed, other), Code::kOk);
  EXPECT_TRUE(AcquireRoot(/*max_names=*/1)->too_many_names());
  const v1::CommitChangesResponse grant = *AcquireRoot();
  ASSERT_EQ(grant.granted_size(), 2);
  EXPECT_EQ(grant.granted(1).inode(), closed);
}

TEST_F(DelegationServiceTest, AGrantLeavesOutAFileThatAnotherSessionLocksOrWaitsFor) {
  const uint64_t other = OpenSession("other");
  const auto lock = [&](uint64_t inode, uint64_t session) {
    v1::LockRequest request;
    *request.mutable_id() = NextId(session);
    request.set_inode(inode);
    request.set_type(v1::LOCK_EXCLUSIVE);
    request.set_wait(true);
    return Ask<v1::LockResponse>(v1::METADATA_LOCK, request)->granted();
  };
  const auto make_closed = [&](const std::string& name) {
    const uint64_t inode = Create(name, other).attributes().inode();
    EXPECT_EQ(Close(inode, other), Code::kOk);
    return inode;
  };
  const uint64_t own = make_closed("own");
  const uint64_t awaited = make_closed("awaited");
  ASSERT_TRUE(lock(make_closed("foreign"), other));
  ASSERT_TRUE(lock(own, mount_));
  ASSERT_TRUE(lock(awaited, mount_));
  ASSERT_FALSE(lock(awaited, other));
  const v1::CommitChangesResponse grant = *AcquireRoot();
  ASSERT_EQ(grant.granted_size(), 2);
  EXPECT_EQ(grant.granted(1).inode(), own);
}

TEST_F(DelegationServiceTest, RuleL12ANewLeaderKeepsOthersWaitingAndRunsARetryOnce) {
  const uint64_t first = AcquireRoot()->first_inode();
  v1::CommitChangesRequest batch = Batch();
  AddMakeDirectory(batch, "d", first);
  ASSERT_EQ(CodeOf(Submit(batch)), Code::kOk);
  Restart();
  const auto lookup = SendLookup("e");
  EXPECT_EQ(CodeOf(Submit(batch)), Code::kOk);
  EXPECT_FALSE(lookup->answered());

  v1::CommitChangesRequest last = Batch();
  AddMakeDirectory(last, "e", first + 1);
  last.set_release(true);
  ASSERT_EQ(CodeOf(Submit(last)), Code::kOk);
  EXPECT_EQ(lookup->Answer<v1::EntryResponse>()->attributes().inode(), first + 1);
}

TEST_F(DelegationServiceTest, ARecallWaitsWhileTheQueueKeepsArriving) {
  const uint64_t first = AcquireRoot()->first_inode();
  const auto lookup = SendLookup("d");
  for (uint64_t i = 0; i < 3; ++i) {
    clock_.Advance(timing::kRecall / 2);
    service_->keeper().TendLeases(/*passed_fences=*/0);
    v1::CommitChangesRequest batch = Batch();
    AddMakeDirectory(batch, std::to_string(i), first + i);
    batch.set_release(i == 2);
    ASSERT_EQ(CodeOf(Submit(batch)), Code::kOk);
  }
  EXPECT_TRUE(lookup->answered());
}

TEST_F(DelegationServiceTest, RuleL12AMountThatDoesNotReturnItIsFencedFirst) {
  ASSERT_EQ(AcquireRoot()->granted_size(), 1);
  const auto lookup = SendLookup("d");
  clock_.Advance(timing::kRecall);
  service_->keeper().TendLeases(/*passed_fences=*/0);
  EXPECT_EQ(CodeOf(Submit(Batch())), Code::kUnknownSession);
  EXPECT_FALSE(lookup->answered());
  service_->keeper().TendLeases(/*passed_fences=*/1);
  EXPECT_EQ(CodeOf(lookup->Answer<v1::EntryResponse>()), Code::kNotFound);
  EXPECT_FALSE(*state_->View()->Get(schema::DelegationKey(SessionId(mount_), kRootInode)));
}

TEST_F(DelegationServiceTest, ABatchThatFailsChangesNothingAndEndsTheSession) {
  const uint64_t first = AcquireRoot()->first_inode();
  v1::CommitChangesRequest batch = Batch();
  AddMakeDirectory(batch, "twice", first);
  AddMakeDirectory(batch, "twice", first + 1);
  EXPECT_EQ(CodeOf(Submit(batch)), Code::kUnknownSession);
  EXPECT_FALSE(Exists(first));
}

TEST_F(DelegationServiceTest, ABatchCannotCarryCommandsOfOperators) {
  v1::Command command;
  command.mutable_set_pool()->set_pool(1);
  v1::CommitChangesRequest batch = Batch();
  batch.add_changes()->set_command(command.SerializeAsString());
  EXPECT_EQ(CodeOf(Submit(batch)), Code::kUnknownSession);
}

TEST_F(DelegationServiceTest, AnotherOutcomeThanTheMountsIsNamed) {
  const uint64_t first = AcquireRoot()->first_inode();
  v1::CommitChangesRequest batch = Batch();
  AddMakeDirectory(batch, "d", first);
  batch.mutable_changes(0)->set_version(2);
  EXPECT_EQ(Submit(batch)->differing_inode(), first);
}

}  // namespace
}  // namespace cairn::testing
