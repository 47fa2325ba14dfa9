// When a copy becomes a clone, and when it has to stay a copy.
#include "tests/metaserver/api/metadata/snapshot_service_test.h"

namespace cairn::testing {
namespace {

class CloneHandlersTest : public SnapshotServiceTest {
 protected:
  v1::CloneFileRequest CloneOf(uint64_t source, uint64_t target, uint64_t length = 8192) {
    v1::CloneFileRequest request;
    *request.mutable_id() = NextId(mount_);
    request.set_source(source);
    request.set_inode(target);
    request.set_length(length);
    return request;
  }
  Result<v1::EntryResponse> Clone(const v1::CloneFileRequest& request) {
    return Await<v1::EntryResponse>(Send(v1::METADATA_CLONE_FILE, request));
  }
  Code CloneTo(uint64_t target, uint64_t length = 8192) {
    return CodeOf(Clone(CloneOf(source_, target, length)));
  }
  uint64_t NewFile() { return Create(std::to_string(sequence_), mount_).attributes().inode(); }

  const v1::EntryResponse written_ = Write("source");
  uint64_t source_ = written_.attributes().inode();
};

TEST_F(CloneHandlersTest, RuleS4TheSourceIsRecalledAndSyncedAndNotWrittenMeanwhile) {
  eras_.are_late = true;
  const v1::CloneFileRequest request = CloneOf(source_, NewFile());
  const Call clone = Send(v1::METADATA_CLONE_FILE, request);
  Pass({});
  EXPECT_EQ(Era(), 0u);
  for (int i = 0; i < 3; ++i) Pass(std::chrono::milliseconds(10), /*answers=*/true);
  const Call lease = SendExtend(written_);
  const Call retry = Send(v1::METADATA_CLONE_FILE, request);
  EXPECT_EQ(Era(), 1u);
  EXPECT_FALSE(clone->answered() || retry->answered() || lease->answered());
  eras_.CatchUp();
  EXPECT_EQ(CodeOf(Await<v1::EntryResponse>(retry)), Code::kOk);
  EXPECT_EQ(Await<v1::EntryResponse>(clone)->file().layers().base(), source_);
  EXPECT_EQ(Await<v1::EntryResponse>(lease)->file().layers().base(), source_);
  EXPECT_EQ(Clone(request)->attributes().size(), 8192u);
}

TEST_F(CloneHandlersTest, RuleS3NobodyGivesItselfTheLeaseOfAFileThatWasJustFrozen) {
  const SessionId session(mount_);
  eras_.are_late = true;
  v1::Command freeze;
  freeze.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::FREEZE);
  freeze.mutable_layer()->mutable_steps(0)->set_id(source_);
  service_->snapshots().cold_files().ProposeQuietly({InodeId(source_)}, freeze, [](const auto&) {});
  for (int i = 0; i < 3; ++i) Pass(std::chrono::milliseconds(10), /*answers=*/true);
  ASSERT_EQ(Era(), 1u);
  EXPECT_EQ(leases_->TryDelegate(session, InodeId(source_)), v1::LEASE_NONE);
  eras_.CatchUp();
  EXPECT_EQ(leases_->TryDelegate(session, InodeId(source_)), v1::LEASE_READ);
  ChangeLeader();
  EXPECT_EQ(leases_->ModeOf(session, InodeId(source_)), v1::LEASE_READ);
}

TEST_F(CloneHandlersTest, ALaterCallMakesAnUnchangedCloneLonger) {
  const uint64_t target = NewFile();
  ASSERT_EQ(CloneTo(target, 4096), Code::kOk);
  EXPECT_EQ(Clone(CloneOf(source_, target))->file().layers().base_length(), 8192u);
  EXPECT_EQ(Era(), 1u);
  const uint64_t second = NewFile();
  ASSERT_EQ(CloneTo(second, 4096), Code::kOk);
  SendExtend(written_);
  Pass(std::chrono::seconds(11));
  EXPECT_EQ(CloneTo(second), Code::kNotSupported);
}

TEST_F(CloneHandlersTest, ASmallSourceThatIsNotColdBeginsAnEraOnlyEveryTenSeconds) {
  ASSERT_EQ(CloneTo(NewFile()), Code::kOk);
  source_ = Write("second").attributes().inode();
  EXPECT_EQ(CloneTo(NewFile()), Code::kNotSupported);
  Pass(std::chrono::seconds(10));
  EXPECT_EQ(CloneTo(NewFile()), Code::kOk);
}

TEST_F(CloneHandlersTest, WhatDoesNotFitIsCopiedAndBeginsNoEra) {
  EXPECT_EQ(CloneTo(source_), Code::kNotSupported);
  EXPECT_EQ(CloneTo(NewFile(), 8193), Code::kNotSupported);
  EXPECT_EQ(CloneTo(Write("full").attributes().inode()), Code::kNotSupported);
  const uint64_t open_elsewhere = NewFile();
  sessions_->RegisterNew(SessionId(other_), InodeId(open_elsewhere));
  EXPECT_EQ(CloneTo(open_elsewhere), Code::kNotSupported);
  EXPECT_EQ(Era(), 0u);
}

TEST_F(CloneHandlersTest, AFileOfASnapshotIsASourceButNoTarget) {
  ASSERT_EQ(Take("a"), Code::kOk);
  const uint64_t past = Find(TopOf("a"), "source")->attributes().inode();
  EXPECT_EQ(CloneTo(past), Code::kReadOnly);
  EXPECT_EQ(Clone(CloneOf(past, NewFile()))->file().layers().base(), source_);
  EXPECT_EQ(Era(), 1u);
}

TEST_F(CloneHandlersTest, ACloneCountsForAQuotaInFull) {
  v1::Command command;
  command.mutable_set_quota()->set_quota(QuotaId::OfDirectory(kRootInode).value);
  command.mutable_set_quota()->mutable_change()->set_bytes(12288);
  Apply(command);
  EXPECT_EQ(CloneTo(NewFile()), Code::kQuotaExceeded);
}

TEST_F(CloneHandlersTest, AnOrdinaryUserNeedsBothTokens) {
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = 54321;
  v1::CreateRequest create = CreateOf("own", OpenSession("user"));
  create.set_parent(MakeDirectory("home", tree_, 54321));
  create.mutable_caller()->set_uid(54321);
  create.mutable_caller()->set_gid(peer_.gid);
  const v1::EntryResponse target = *Ask<v1::EntryResponse>(v1::METADATA_CREATE, create);
  v1::CloneFileRequest request = CloneOf(source_, target.attributes().inode());
  request.mutable_id()->set_session(create.id().session());
  request.set_token(target.token());
  request.set_source_token(written_.token());
  EXPECT_EQ(CodeOf(Send(v1::METADATA_CLONE_FILE, request)->Answer<v1::EntryResponse>()),
            Code::kPermission);
}

}  // namespace
}  // namespace cairn::testing
