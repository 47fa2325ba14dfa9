// Rule L16: the batches of confined mounts, with changes that no correct mount would queue.
#include "metaserver/api/metadata/batch_check.h"

#include <sys/stat.h>

#include <functional>
#include <string>
#include <vector>

#include "common/hash.h"
#include "namespace/limits.h"
#include "tests/metaserver/api/metadata/delegation_test.h"

namespace cairn::testing {
namespace {

constexpr uint32_t kUser = 54321;

// The user owns /home and /home/own. Root owns /home/foreign, and /other, which is open to all.
class BatchCheckTest : public DelegationServiceTest {
 protected:
  BatchCheckTest() : admin_(OpenSession("admin")) {
    tokens_->RotateIfDue();
    home_ = Make(kRootInode.value, "home", S_IFDIR | 0755, kUser);
    other_ = Make(kRootInode.value, "other", S_IFDIR | 0777, 0);
    own_ = Make(home_, "own", S_IFREG | 0644, kUser);
    foreign_ = Make(home_, "foreign", S_IFREG | 0600, 0);
  }

  template <typename Request>
  uint64_t AsAdmin(v1::Method method, Request request) {
    const PeerIdentity before = std::exchange(peer_, PeerIdentity());
    *request.mutable_id() = NextId(admin_);
    const uint64_t inode = Ask<v1::EntryResponse>(method, request).value().attributes().inode();
    peer_ = before;
    return inode;
  }
  uint64_t Make(uint64_t parent, const std::string& name, uint32_t mode, uint32_t owner) {
    const auto make = [&](v1::Method method, auto request) {
      request.set_parent(parent);
      request.set_name(name);
      request.set_mode(mode);
      return AsAdmin(method, request);
    };
    v1::SetAttributesRequest chown;
    chown.set_inode(S_ISDIR(mode) ? make(v1::METADATA_MAKE_DIRECTORY, v1::MakeDirectoryRequest())
                                  : make(v1::METADATA_MAKE_NODE, v1::MakeNodeRequest()));
    chown.set_uid(owner);
    chown.set_gid(owner);
    return AsAdmin(v1::METADATA_SET_ATTRIBUTES, chown);
  }

  void MountAsUser(uint32_t known_rules = kKnownRules) {
    peer_.kind = PeerIdentity::Kind::kUnixSocket;
    peer_.uid = peer_.gid = kUser;
    mount_ = OpenWithLeases(std::to_string(++sequence_), known_rules);
  }
  void MountExport(v1::SquashMode squash, bool read_only = false) {
    v1::Command command;
    v1::Export& rule = *command.mutable_set_export()->mutable_rule();
    rule.set_name("home");
    rule.set_inode(home_);
    rule.set_read_only(read_only);
    rule.set_squash(squash);
    rule.set_anonymous_uid(70);
    ASSERT_EQ(state_->ProposeAndWait(command)->code(), 0u);
    peer_.kind = PeerIdentity::Kind::kCertificate;
    peer_.role = v1::ROLE_CLIENT;
    peer_.name = "home";
    mount_ = OpenWithLeases(std::to_string(++sequence_));
  }
  std::vector<uint64_t> Acquire(uint64_t directory) {
    const v1::CommitChangesResponse grant = Submit(Acquisition(directory)).value();
    next_inode_ = grant.first_inode();
    std::vector<uint64_t> inodes;
    for (const v1::InodeUse& use : grant.granted()) inodes.push_back(use.inode());
    return inodes;
  }

  template <typename Request>
  static Request& ByUser(Request* request) {
    request->mutable_caller()->set_uid(kUser);
    request->mutable_caller()->set_gid(kUser);
    return *request;
  }
  v1::Command NewFile(uint64_t parent) {
    v1::Command command;
    command.set_new_inode(next_inode_++);
    command.set_layout_seed(MixBits(command.new_inode()));
    v1::CreateRequest& create = ByUser(command.mutable_create());
    create.set_parent(parent);
    create.set_name(std::to_string(command.new_inode()));
    create.set_flags(O_RDWR);
    return command;
  }
  v1::CommitChangesRequest BatchOf(const v1::Command& command) {
    v1::CommitChangesRequest batch = Batch();
    batch.add_changes()->set_command(command.SerializeAsString());
    return batch;
  }
  // The session ends, and nothing of the namespace changes.
  void ExpectRefused(const v1::Command& command) {
    const auto versions = [&] {
      std::vector<uint64_t> all;
      for (const uint64_t inode : {home_, other_, own_, foreign_}) {
        all.push_back(LoadInode(*state_->View(), InodeId(inode)).value().attributes().version());
      }
      return all;
    };
    const std::vector<uint64_t> before = versions();
    EXPECT_EQ(CodeOf(Submit(BatchOf(command))), Code::kUnknownSession);
    EXPECT_EQ(versions(), before);
    service_->keeper().TendLeases(/*passed_fences=*/UINT64_MAX);
  }

  const uint64_t admin_;
  uint64_t home_ = 0;
  uint64_t other_ = 0;
  uint64_t own_ = 0;
  uint64_t foreign_ = 0;
  uint64_t next_inode_ = 0;
};

TEST_F(BatchCheckTest, AUserGetsOnlyWhatItMayChangeAndItsChangesPass) {
  MountAsUser();
  EXPECT_THAT(Acquire(kRootInode.value), ::testing::IsEmpty());
  EXPECT_THAT(Acquire(home_), ::testing::ElementsAre(home_, own_));
  const v1::Command create = NewFile(home_);
  const v1::CommitChangesRequest batch = BatchOf(create);
  EXPECT_TRUE(Submit(batch)->may_delegate());
  EXPECT_EQ(CodeOf(Submit(batch)), Code::kOk) << "a retry is answered";
  EXPECT_TRUE(Exists(create.new_inode()));
}

TEST_F(BatchCheckTest, AMountThatDoesNotKnowTheRulesGetsNone) {
  MountAsUser(kBasicRules);
  EXPECT_THAT(Acquire(home_), ::testing::IsEmpty());
}

TEST_F(BatchCheckTest, RuleL16EveryWayOutOfItsRightsEndsTheSession) {
  using Forgery = std::function<void(v1::Command&)>;
  const std::vector<Forgery> forgeries = {
      [](v1::Command& c) { c.mutable_create()->mutable_caller()->set_uid(0); },
      [](v1::Command& c) { c.mutable_create()->mutable_caller()->add_groups(0); },
      [&](v1::Command& c) { c.mutable_create()->mutable_id()->set_session(admin_); },
      [&](v1::Command& c) { c.add_holders(admin_); },
      [&](v1::Command& c) { c.mutable_create()->set_parent(other_); },
      [](v1::Command& c) { c.mutable_create()->set_flags(O_RDWR | O_TMPFILE); },
      [](v1::Command& c) { c.set_layout_seed(7); },
      [](v1::Command& c) { c.set_layout_generation(1000); },
      [](v1::Command& c) { c.mutable_time()->set_nanoseconds(2'000'000'000); },
      [&](v1::Command& c) {
        c.set_new_inode(foreign_ + 1);
        c.set_layout_seed(MixBits(foreign_ + 1));
      },
      [&](v1::Command& c) {
        c.mutable_commit_write()->set_inode(foreign_);
        c.mutable_commit_write()->set_end(1);
        c.mutable_commit_write()->set_clear_set_id(true);
      },
      [&](v1::Command& c) {
        v1::UnlinkRequest& unlink = ByUser(c.mutable_unlink());
        unlink.set_parent(home_);
        unlink.set_name("foreign");
      },
      [&](v1::Command& c) {
        v1::LockRequest& lock = *c.mutable_lock();
        lock.mutable_id()->set_session(mount_);
        lock.set_inode(foreign_);
        lock.set_type(v1::LOCK_EXCLUSIVE);
      },
      [&](v1::Command& c) {
        c.mutable_commit_write()->set_inode(own_);
        c.mutable_commit_write()->set_inline_data("and its set-id bits stay");
      },
      [&](v1::Command& c) {
        v1::UnlinkRequest& unlink = ByUser(c.mutable_unlink());
        unlink.set_parent(home_);
        unlink.set_name("own");
        c.set_expected_victim(foreign_);
      },
      [](v1::Command& c) { c.mutable_set_pool()->set_pool(1); },
  };
  for (size_t i = 0; i < forgeries.size(); ++i) {
    SCOPED_TRACE(i);
    MountAsUser();
    ASSERT_EQ(Acquire(home_).size(), 2u);
    v1::Command command = NewFile(home_);
    forgeries[i](command);
    ExpectRefused(command);
  }
}

TEST_F(BatchCheckTest, RuleL16AnIdIsUsedOnceEvenIfItsFileIsGone) {
  MountAsUser();
  ASSERT_EQ(Acquire(home_).size(), 2u);
  const v1::Command create = NewFile(home_);
  v1::CommitChangesRequest batch = BatchOf(create);
  v1::InodeUse& use = *batch.mutable_changes(0)->add_uses();
  use.set_inode(create.new_inode());
  use.set_lease(v1::LEASE_WRITE);
  ASSERT_EQ(CodeOf(Submit(batch)), Code::kOk);
  v1::Command unlink;
  unlink.set_expected_victim(create.new_inode());
  ByUser(unlink.mutable_unlink()).set_parent(home_);
  unlink.mutable_unlink()->set_name(create.create().name());
  ASSERT_EQ(CodeOf(Submit(BatchOf(unlink))), Code::kOk);
  ASSERT_FALSE(Exists(create.new_inode()));
  ExpectRefused(create);
}

TEST_F(BatchCheckTest, RuleL16TokensAreOnlyForItsOwnFilesThatItHasOpen) {
  MountAsUser();
  ASSERT_EQ(Acquire(home_).size(), 2u);
  const v1::Command create = NewFile(home_);
  v1::CommitChangesRequest batch = BatchOf(create);
  for (const uint64_t inode : {create.new_inode(), foreign_, home_}) {
    v1::InodeUse& use = *batch.mutable_changes(0)->add_uses();
    use.set_inode(inode);
    use.set_lease(v1::LEASE_WRITE);
    use.set_open(true);
    batch.add_tokens_for(inode);
  }
  batch.add_tokens_for(own_);
  EXPECT_THAT(Submit(batch)->tokens(), ::testing::ElementsAre(::testing::Ne(""), "", "", ""));
  EXPECT_FALSE(sessions_->MayHold(SessionId(mount_), InodeId(home_)));
  EXPECT_FALSE(sessions_->MayHold(SessionId(mount_), InodeId(foreign_)));
}

TEST_F(BatchCheckTest, AnExportGetsItsOwnTreeAndNoSquashedUser) {
  MountExport(v1::SQUASH_ROOT);
  EXPECT_THAT(Acquire(other_), ::testing::IsEmpty());
  EXPECT_THAT(Acquire(home_), ::testing::ElementsAre(home_, own_));
  ASSERT_EQ(CodeOf(Submit(BatchOf(NewFile(home_)))), Code::kOk);
  v1::Command as_root = NewFile(home_);
  as_root.mutable_create()->clear_caller();
  ExpectRefused(as_root);
}

TEST_F(BatchCheckTest, AnExportWithoutSquashingGetsAllItsFilesAndAReadOnlyOneNothing) {
  MountExport(v1::SQUASH_NONE, /*read_only=*/true);
  EXPECT_NE(CodeOf(Submit(Acquisition(home_))), Code::kOk);
  MountExport(v1::SQUASH_NONE);
  service_->keeper().TendLeases(/*passed_fences=*/UINT64_MAX);
  EXPECT_THAT(Acquire(home_), ::testing::UnorderedElementsAre(home_, own_, foreign_));
  ExpectRefused(NewFile(other_));
}

// What the mount has answered must not be lost, so the batch still passes.
TEST_F(BatchCheckTest, ADelegationEndsWhenItsDirectoryGetsOutOfReach) {
  const uint64_t inner = Make(other_, "inner", S_IFDIR | 0755, kUser);
  MountAsUser();
  ASSERT_EQ(Acquire(inner).size(), 1u);
  v1::SetAttributesRequest chmod;
  chmod.set_inode(other_);
  chmod.set_mode(0700);
  (void)AsAdmin(v1::METADATA_SET_ATTRIBUTES, chmod);
  const v1::Command create = NewFile(inner);
  EXPECT_FALSE(Submit(BatchOf(create))->may_delegate());
  EXPECT_TRUE(Exists(create.new_inode()));
  v1::ListenRequest listen;
  listen.set_session(mount_);
  EXPECT_TRUE(Ask<v1::ListenResponse>(v1::METADATA_LISTEN, listen)->recalls(0).delegation());
}

TEST_F(BatchCheckTest, AMountThatMayHaveNoDelegationCannotFillTheLog) {
  MountAsUser(kBasicRules);
  uint64_t sent = 0;
  for (Code code = Code::kOk; code == Code::kOk && sent < 8 * kMaxQueuedBytes;) {
    v1::CommitChangesRequest batch = Batch();
    batch.add_changes()->add_uses()->mutable_removed()->set_access_acl(std::string(1u << 20, 'x'));
    sent += batch.ByteSizeLong();
    code = CodeOf(Submit(batch));
  }
  EXPECT_GT(sent, 2 * kMaxQueuedBytes);
  EXPECT_LT(sent, 4 * kMaxQueuedBytes);
}

TEST_F(BatchCheckTest, RetriesOfOneBatchDoNotEndTheSession) {
  MountAsUser(kBasicRules);
  v1::CommitChangesRequest batch = Batch();
  batch.add_changes()->add_uses()->mutable_removed()->set_access_acl(std::string(1u << 20, 'x'));
  for (uint64_t sent = 0; sent < 4 * kMaxQueuedBytes; sent += batch.ByteSizeLong()) {
    ASSERT_EQ(CodeOf(Submit(batch)), Code::kOk);
  }
}

TEST_F(BatchCheckTest, ANewLeaderTakesTheQueueAndStillRefusesForeignFiles) {
  MountAsUser();
  ASSERT_EQ(Acquire(home_).size(), 2u);
  Restart();
  v1::Command chmod;
  ByUser(chmod.mutable_set_attributes()).set_inode(own_);
  chmod.mutable_set_attributes()->set_mode(0600);
  EXPECT_EQ(CodeOf(Submit(BatchOf(chmod))), Code::kOk);
  v1::Command write;
  write.mutable_commit_write()->set_inode(foreign_);
  write.mutable_commit_write()->set_end(1);
  write.mutable_commit_write()->set_clear_set_id(true);
  ExpectRefused(write);
}

}  // namespace
}  // namespace cairn::testing
