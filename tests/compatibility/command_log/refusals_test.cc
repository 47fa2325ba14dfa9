// Each command that a quota or a frozen tree can refuse, at two depths and in each cluster version.
// logs/refusals.gz is a recording of these tests.
#include <tuple>

#include "namespace/quota_id.h"
#include "tests/metaserver/machine/apply/namespace.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::testing {
namespace {

constexpr uint32_t kLimitedOwner = 7;
constexpr uint64_t kSampleBytes = 2u << 20;

class CommandRefusalTest : public ::testing::TestWithParam<std::tuple<uint32_t, int>> {
 protected:
  CommandRefusalTest() {
    fs_.Chmod("/", 0777);
    fs_.MakeFile("/foreign", 0666);
    fs_.As(owner_);
    fs_.MakeDirectory(in_);
    for (int i = 0; i < std::get<1>(GetParam()); ++i) fs_.MakeDirectory(in_ += "/d");
    fs_.MakeDirectory(in_ + "/directory");
    fs_.MakeFile(in_ + "/empty");
    fs_.MakeFile(in_ + "/file");
    fs_.Commit(in_ + "/file", kSampleBytes, {{0, 2}}, 0);
    fs_.MakeFile("/linked");
    fs_.Link("/linked", in_ + "/link");
    // Only a file without a writable layer can be cloned.
    v1::Command command;
    v1::LayerCommand::Step& step = *command.mutable_layer()->add_steps();
    step.set_kind(v1::LayerCommand::FREEZE);
    step.set_id(Id(in_ + "/file"));
    CAIRN_REQUIRE(fs_.Run(command) == Code::kOk);
    fs_.InSession(fs_.OpenSession("client"));
  }

  uint64_t Id(const std::string& path) { return fs_.Resolve(path).value; }

  void Exhaust(QuotaId quota) {
    v1::Command command;
    command.mutable_set_quota()->set_quota(quota.value);
    command.mutable_set_quota()->mutable_change()->set_bytes(kSampleBytes);
    command.mutable_set_quota()->mutable_change()->set_inodes(1);
    CAIRN_REQUIRE(fs_.Run(command) == Code::kOk);
  }

  Code RunStep(v1::Step::Kind kind, const std::string& directory, const std::string& name) {
    v1::Command command;
    v1::TransactCommand& transact = *command.mutable_transact();
    for (uint64_t inode = 1; inode <= Id("/linked"); ++inode) transact.add_held(inode);
    *transact.mutable_directories() = transact.held();
    *transact.mutable_request()->mutable_caller() = owner_;
    transact.mutable_request()->set_inode(Id(directory));
    v1::Step& step = *transact.mutable_request()->add_steps();
    step.set_kind(kind);
    step.set_path(name);
    if (kind == v1::Step::FREEZE) step.set_seconds(60);
    return fs_.Run(command);
  }

  void ExpectAdditionsFail(Code code) {
    EXPECT_EQ(fs_.MakeFile(in_ + "/new"), code);
    EXPECT_EQ(fs_.MakeDirectory(in_ + "/new"), code);
    EXPECT_EQ(fs_.MakeNode(in_ + "/new", S_IFIFO | 0600), code);
    EXPECT_EQ(fs_.MakeSymlink(in_ + "/new", "target"), code);
    EXPECT_EQ(RunStep(v1::Step::PUT, in_, "new"), code);
    EXPECT_EQ(RunStep(v1::Step::MKDIR, in_, "new"), code);

    v1::Command command;
    v1::CloneFileCommand& clone = *command.mutable_clone_file();
    clone.set_synced_era(fs_.State().books().era());
    clone.mutable_request()->set_inode(Id(in_ + "/empty"));
    clone.mutable_request()->set_source(Id(in_ + "/file"));
    clone.mutable_request()->set_length(kSampleBytes);
    EXPECT_EQ(fs_.Run(command), code);

    v1::TreeJobCommand& job = *command.mutable_tree_job();
    job.set_kind(v1::TreeJobCommand::START);
    job.set_synced_era(fs_.State().books().era());
    *job.mutable_order()->mutable_caller() = owner_;
    job.mutable_order()->set_inode(Id(in_ + "/file"));
    job.mutable_order()->set_directory(Id(in_));
    job.mutable_order()->set_name("new");
    EXPECT_EQ(fs_.Run(command), code);
  }

  void ExpectFileIsFrozen(const std::string& path) {
    EXPECT_EQ(fs_.Chmod(path, 0600), Code::kPermission);
    EXPECT_EQ(fs_.Truncate(path, 1), Code::kPermission);
    EXPECT_EQ(fs_.SetXattr(path, "user.name", "value"), Code::kPermission);
    EXPECT_EQ(fs_.BeginWriting(path), Code::kPermission);
    EXPECT_EQ(fs_.Commit(path, 2 * kSampleBytes, {{0, 4}}, 0), Code::kPermission);
    EXPECT_EQ(fs_.Link(path, "/new"), Code::kPermission);
    EXPECT_EQ(fs_.Rename(path, "/new"), Code::kPermission);
    EXPECT_EQ(fs_.Unlink(path), Code::kPermission);
    v1::Command command;
    command.mutable_open_truncate()->mutable_request()->set_inode(Id(path));
    command.mutable_open_truncate()->mutable_request()->set_flags(O_WRONLY | O_TRUNC);
    EXPECT_EQ(fs_.Run(command), Code::kPermission);
  }

  const v1::Caller owner_ = User(kLimitedOwner, kLimitedOwner);
  Namespace fs_{MakeMemoryStore(), std::get<0>(GetParam())};
  std::string in_ = "/top";  // The deepest directory.
};

TEST_P(CommandRefusalTest, ADirectoryQuotaRefusesAdditionsButNoCommitOrRemoval) {
  Exhaust(QuotaId::OfDirectory(fs_.Resolve("/top")));
  ExpectAdditionsFail(Code::kQuotaExceeded);
  EXPECT_EQ(fs_.Link("/foreign", in_ + "/new"), Code::kCrossDevice);
  EXPECT_EQ(fs_.Rename("/foreign", in_ + "/new"), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.Commit(in_ + "/empty", kSampleBytes, {{0, 2}}, 0), Code::kOk);
  EXPECT_EQ(fs_.Unlink("/linked"), Code::kOk);
  EXPECT_EQ(fs_.Rename("/top/d", in_ + "/loop"), Code::kInvalidArgument);
  EXPECT_EQ(fs_.Rename(in_, "/moved"), Code::kOk);
}

TEST_P(CommandRefusalTest, OwnerQuotasRefuseAdditionsAndChangesOfOwner) {
  Exhaust(QuotaId::OfGroup(kLimitedOwner));
  ExpectAdditionsFail(Code::kQuotaExceeded);
  Exhaust(QuotaId::OfUser(kLimitedOwner));
  ExpectAdditionsFail(Code::kQuotaExceeded);
  fs_.As(User(0, 0));
  EXPECT_EQ(fs_.Chown("/foreign", kLimitedOwner, std::nullopt), Code::kQuotaExceeded);
  EXPECT_EQ(fs_.Chown("/foreign", std::nullopt, kLimitedOwner), Code::kQuotaExceeded);
}

TEST_P(CommandRefusalTest, AFrozenTreeRefusesEveryChangeAlsoThroughAHardLink) {
  ASSERT_EQ(RunStep(v1::Step::FREEZE, "/", "top"), Code::kOk);
  ExpectAdditionsFail(Code::kPermission);
  ExpectFileIsFrozen(in_ + "/file");
  ExpectFileIsFrozen("/linked");
  EXPECT_EQ(fs_.RemoveDirectory(in_ + "/directory"), Code::kPermission);
  v1::Command command;
  command.mutable_set_layout()->set_inode(Id(in_));
  command.mutable_set_layout()->set_chunk_size(kSampleBytes);
  EXPECT_EQ(fs_.Run(command), Code::kPermission);
  Exhaust(QuotaId::OfUser(kLimitedOwner));
  EXPECT_EQ(fs_.MakeFile(in_ + "/new"), Code::kPermission);
  EXPECT_EQ(fs_.Rename("/top", "/renamed"), Code::kOk);
}

INSTANTIATE_TEST_SUITE_P(VersionsAndDepths, CommandRefusalTest,
                         ::testing::Combine(::testing::Range(kBooksClusterVersion,
                                                             kMaxClusterVersion + 1),
                                            ::testing::Values(1, 130)));

}  // namespace
}  // namespace cairn::testing
