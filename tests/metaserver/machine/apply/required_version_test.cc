#include "metaserver/machine/apply/required_version.h"

#include "metaserver/machine/apply/command_table.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {
namespace {

class RequiredVersionTest : public NamespaceTest {};
CAIRN_OVER_BOTH_STORES(RequiredVersionTest);

TEST(CommandVersionsTest, OnlyCommandsOfTheFirstReleaseRunInVersionOne) {
  const auto* operations = v1::Command::descriptor()->FindOneofByName("operation");
  for (int i = 0; i < operations->field_count(); ++i) {
    const auto* field = operations->field(i);
    v1::Command command;
    v1::Command::GetReflection()->MutableMessage(&command, field);
    const bool early = field->number() <= v1::Command::kRaiseClusterVersionFieldNumber &&
                       !command.has_commit_access_times() && !command.has_commit_writes() &&
                       !command.has_recover_appends();
    EXPECT_EQ(RequiredVersion(command) == kFirstClusterVersion, early) << field->name();
    EXPECT_LE(RequiredVersion(command), kMaxClusterVersion) << field->name();
  }
}

TEST(CommandTableTest, EveryCommandHasARow) {
  const auto* operations = v1::Command::descriptor()->FindOneofByName("operation");
  for (int i = 0; i < operations->field_count(); ++i) {
    v1::Command command;
    v1::Command::GetReflection()->MutableMessage(&command, operations->field(i));
    EXPECT_NE(TraitsOf(command).operation.run, nullptr) << operations->field(i)->name();
  }
}

TEST(CommandTableTest, RuleQ2QuotasRefuseOnlyWhatACallerStillWaitsFor) {
  v1::Command command;
  const auto rules = [&] {
    const Operation row = TraitsOf(command).operation;
    return std::pair(row.quota, row.freeze);
  };
  command.mutable_set_attributes()->set_size(1);
  EXPECT_EQ(rules(), std::pair(QuotaRule::kNoQuota, FreezeRule::kFreeze));
  command.mutable_set_attributes()->set_gid(1);
  EXPECT_EQ(rules(), std::pair(QuotaRule::kQuota, FreezeRule::kFreeze));
  command.mutable_transact();
  EXPECT_EQ(rules(), std::pair(QuotaRule::kQuota, FreezeRule::kFreeze));
  command.mutable_transact()->set_is_expiry(true);
  EXPECT_EQ(rules(), std::pair(QuotaRule::kNoQuota, FreezeRule::kNoFreeze));
  command.mutable_commit_changes();
  EXPECT_EQ(rules(), std::pair(QuotaRule::kNoQuota, FreezeRule::kNoFreeze));
}

TEST(CommandTableTest, RuleM3EveryCommandWithARequestIdRunsOnce) {
  const auto* operations = v1::Command::descriptor()->FindOneofByName("operation");
  int with_id = 0;
  for (int i = 0; i < operations->field_count(); ++i) {
    const auto* field = operations->field(i);
    const auto* id = field->message_type()->FindFieldByName("id");
    if (id == nullptr || id->message_type() != v1::RequestId::descriptor()) continue;
    v1::Command command;
    auto* operation = v1::Command::GetReflection()->MutableMessage(&command, field);
    const auto* expected = operation->GetReflection()->MutableMessage(operation, id);
    EXPECT_EQ(TraitsOf(command).request_id, expected) << field->name();
    ++with_id;
  }
  EXPECT_GT(with_id, 0);
}

// Sets the inodes that a mount's request names, and returns them.
std::vector<InodeId> NameInodes(google::protobuf::Message& request) {
  std::vector<InodeId> inodes;
  for (const char* name : {"inode", "parent", "new_parent"}) {
    const auto* field = request.GetDescriptor()->FindFieldByName(name);
    if (field == nullptr) continue;
    inodes.emplace_back(inodes.size() + 10);
    request.GetReflection()->SetUInt64(&request, field, inodes.back().value);
  }
  return inodes;
}

TEST(CommandTableTest, EveryInodeThatAMountsChangeNamesIsRecalled) {
  const auto* operations = v1::Command::descriptor()->FindOneofByName("operation");
  size_t named = 0;
  for (int i = 0; i < operations->field_count(); ++i) {
    v1::Command command;
    auto* operation = v1::Command::GetReflection()->MutableMessage(&command, operations->field(i));
    if (command.has_open_truncate()) operation = command.mutable_open_truncate()->mutable_request();
    // No mount caches locks.
    if (command.has_lock() || command.has_cancel_lock()) continue;
    if (TraitsOf(command).request_id == nullptr) continue;
    const std::vector<InodeId> inodes = NameInodes(*operation);
    EXPECT_THAT(InodesChangedBy(command), ::testing::UnorderedElementsAreArray(inodes))
        << operations->field(i)->name();
    named += inodes.size();
  }
  EXPECT_GT(named, 0u);
}

TEST_P(RequiredVersionTest, ANewFieldOfAnOldCommandWaitsForItsVersion) {
  fs_.StartOverAt(kFirstClusterVersion);
  v1::Command open;
  open.mutable_open_session()->set_client_id("mount");
  open.mutable_open_session()->set_certificate("web");
  const uint64_t hash = fs_.State().state_hash();
  EXPECT_EQ(fs_.Run(open), Code::kNotSupported);
  EXPECT_EQ(fs_.State().state_hash(), hash);

  v1::Command raise;
  raise.mutable_raise_cluster_version()->set_version(2);
  ASSERT_EQ(fs_.Run(raise), Code::kOk);
  EXPECT_EQ(fs_.Run(open), Code::kOk);
}

}  // namespace
}  // namespace cairn::testing
