// Who may do what with snapshots, and what requests can do inside one.
#include "namespace/snapshot_ids.h"
#include "tests/metaserver/api/metadata/snapshot_service_test.h"

namespace cairn::testing {
namespace {

class SnapshotHandlersTest : public SnapshotServiceTest {
 protected:
  Code Remove(const std::string& name, uint32_t uid = 0) {
    v1::RemoveSnapshotRequest request;
    request.set_inode(tree_);
    request.set_name(name);
    request.mutable_caller()->set_uid(uid);
    return CodeOf(Await<v1::RemoveSnapshotResponse>(Send(v1::FILES_REMOVE_SNAPSHOT, request)));
  }
  Code Stat(uint64_t inode) {
    v1::GetAttributesRequest request;
    request.set_inode(inode);
    return CodeOf(Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request));
  }
  // Returns the file's number in the snapshot "a".
  uint64_t TakeWithFile() {
    Write("f");
    CAIRN_REQUIRE(Take("a") == Code::kOk);
    return Find(TopOf("a"), "f")->attributes().inode();
  }
  void BecomeExportOf(uint64_t directory, bool read_only) {
    v1::Command command;
    v1::Export& rule = *command.mutable_set_export()->mutable_rule();
    rule.set_name("web");
    rule.set_inode(directory);
    rule.set_read_only(read_only);
    Apply(command);
    peer_.kind = PeerIdentity::Kind::kCertificate;
    peer_.role = v1::ROLE_CLIENT;
    peer_.name = "web";
  }
};

TEST_F(SnapshotHandlersTest, ANameMustBeNewAndValid) {
  EXPECT_EQ(Take("a"), Code::kOk);
  EXPECT_EQ(Take("a"), Code::kExists);
  EXPECT_EQ(Take(""), Code::kInvalidArgument);
  EXPECT_EQ(Take("a/b"), Code::kInvalidArgument);
  EXPECT_EQ(Remove("b"), Code::kNotFound);
}

TEST_F(SnapshotHandlersTest, AnOwnerWithoutAQuotaTakesThemAndRemovesOnlyItsOwn) {
  tree_ = MakeDirectory("home", tree_, /*uid=*/5);
  EXPECT_EQ(Take("a", 6), Code::kPermission);
  EXPECT_EQ(Take("a", 5), Code::kOk);
  EXPECT_EQ(Take("root"), Code::kOk);
  EXPECT_EQ(Remove("root", 5), Code::kPermission);
  v1::Command command;
  command.mutable_set_quota()->set_quota(QuotaId::OfUser(5).value);
  command.mutable_set_quota()->mutable_change()->set_inodes(100);
  Apply(command);
  EXPECT_EQ(Take("b", 5), Code::kPermission);
  EXPECT_EQ(Remove("a", 5), Code::kOk);
  command.mutable_set_quota()->set_quota(tree_);
  Apply(command);
  EXPECT_EQ(Take("b"), Code::kOk);
  BecomeExportOf(tree_, /*read_only=*/false);
  EXPECT_EQ(Take("c"), Code::kPermission);
}

TEST_F(SnapshotHandlersTest, NoChangeOfASnapshotReachesTheLog) {
  const uint64_t file = TakeWithFile();
  const size_t entries = entries_.size();
  EXPECT_EQ(CodeOf(Open(file, other_, O_RDWR)), Code::kReadOnly);
  EXPECT_EQ(CodeOf(SendCreate("g", TopOf("a"), other_)->Answer<v1::EntryResponse>()),
            Code::kReadOnly);
  v1::UnlinkRequest unlink = UnlinkOf(".snapshots", other_);
  unlink.set_parent(tree_);
  EXPECT_EQ(CodeOf(Ask<v1::RemovedResponse>(v1::METADATA_UNLINK, unlink)), Code::kReadOnly);
  v1::LinkRequest link;
  link.set_inode(file);
  link.set_new_parent(tree_);
  link.set_new_name("l");
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_LINK, link)), Code::kCrossDevice);
  v1::CommitAccessTimesRequest times;
  times.add_accesses()->set_inode(file);
  EXPECT_TRUE(Ask<v1::CommitAccessTimesResponse>(v1::METADATA_COMMIT_ACCESS_TIMES, times));
  v1::LockRequest lock;
  lock.set_inode(file);
  lock.set_type(v1::LOCK_SHARED);
  EXPECT_TRUE(Ask<v1::LockResponse>(v1::METADATA_LOCK, lock)->granted());
  EXPECT_EQ(Submit(Acquisition(TopOf("a")))->granted_size(), 0);
  EXPECT_EQ(entries_.size(), entries);
}

TEST_F(SnapshotHandlersTest, AFileIsReadUntilItsSnapshotIsRemovedAndItsLeaseRecalled) {
  const uint64_t file = TakeWithFile();
  const v1::TokenClaims claims = ClaimsIn(Open(file, other_, O_RDONLY)->token());
  EXPECT_TRUE(claims.has_top() && claims.top() == 0);
  EXPECT_EQ(claims.bases(0).id(), LiveInodeOf(InodeId(file)).value);
  v1::GetUsageRequest usage;
  usage.set_path("/tree/.snapshots/a");
  EXPECT_EQ(Ask<v1::GetUsageResponse>(v1::FILES_GET_USAGE, usage)->total().files(), 1u);
  ASSERT_EQ(leases_->ModeOf(SessionId(other_), InodeId(file)), v1::LEASE_READ);
  EXPECT_EQ(Remove("a"), Code::kOk);
  EXPECT_EQ(leases_->LeasesOf(SessionId(other_)), 0u);
  EXPECT_EQ(Stat(file), Code::kStaleHandle);
}

TEST_F(SnapshotHandlersTest, RuleM13OnlyAPathFromALiveDirectoryLeadsIntoASnapshot) {
  const uint64_t inner = MakeDirectory("inner", tree_);
  const InodeId outside(MakeDirectory("outside"));
  const uint64_t file = TakeWithFile();
  const uint32_t slot = SlotOf(InodeId(file));
  EXPECT_EQ(Stat(InodeInSlot(slot, outside).value), Code::kStaleHandle);
  BecomeExportOf(tree_, /*read_only=*/true);
  EXPECT_EQ(Stat(file), Code::kOk);
  EXPECT_EQ(Take("b"), Code::kReadOnly);
  EXPECT_EQ(Remove("a"), Code::kReadOnly);
  BecomeExportOf(inner, /*read_only=*/false);
  EXPECT_EQ(Stat(file), Code::kAccessDenied);
  EXPECT_EQ(Stat(InodeInSlot(slot, InodeId(inner)).value), Code::kAccessDenied);
}

TEST_F(SnapshotHandlersTest, ADiffWithTheLiveTreeRecallsItsWriters) {
  TakeWithFile();
  Write("g");
  v1::DiffSnapshotsRequest request;
  request.set_inode(tree_);
  request.set_from("a");
  const Call diff = Send(v1::FILES_DIFF_SNAPSHOTS, request);
  Pass({});
  EXPECT_FALSE(diff->answered());
  EXPECT_GT(Await<v1::DiffSnapshotsResponse>(diff)->differences_size(), 0);
}

}  // namespace
}  // namespace cairn::testing
