#include <sys/xattr.h>

#include "namespace/rows/state_hash.h"
#include "permissions/acl.h"
#include "permissions/xattr_rules.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

constexpr uint32_t kNoId = ~0u;
const std::string kAccess(kAccessAclName);
const std::string kDefault(kDefaultAclName);
const std::string kCapability(kCapabilityName);

std::string AclFor(uint32_t uid) {
  return AclBytes({{AclEntry::kOwner, 6, kNoId},
                   {AclEntry::kUser, 6, uid},
                   {AclEntry::kOwningGroup, 4, kNoId},
                   {AclEntry::kMask, 6, kNoId},
                   {AclEntry::kOther, 0, kNoId}});
}

class SetXattrTest : public NamespaceTest {
 protected:
  std::string Value(const std::string& path, const std::string& name) {
    const auto row = fs_.Find<v1::XattrRecord>(schema::XattrKey(fs_.Resolve(path), name));
    return row ? row->value() : "absent";
  }
  bool HasRows(InodeId inode) {
    bool found = false;
    const std::string prefix = schema::XattrPrefix(inode);
    EXPECT_TRUE(
        fs_.store().View()->Scan(prefix, prefix, [&](auto, auto) { return !(found = true); }).ok());
    return found;
  }
};
CAIRN_OVER_BOTH_STORES(SetXattrTest);

TEST_P(SetXattrTest, TheInodeKnowsHowManyThereAre) {
  fs_.MakeFile("/x");
  const v1::Attributes before = fs_.Stat("/x");
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", "1"), Code::kOk);
  EXPECT_EQ(fs_.SetXattr("/x", "user.b", ""), Code::kOk);
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", "2"), Code::kOk);
  EXPECT_EQ(fs_.Stat("/x").xattrs(), 2u);
  EXPECT_EQ(Value("/x", "user.a"), "2");
  EXPECT_EQ(Value("/x", "user.b"), "");
  EXPECT_GT(fs_.Stat("/x").change_time().seconds(), before.change_time().seconds());
  EXPECT_EQ(fs_.Stat("/x").modify_time().seconds(), before.modify_time().seconds());
  EXPECT_EQ(fs_.RemoveXattr("/x", "user.a"), Code::kOk);
  EXPECT_EQ(fs_.Stat("/x").xattrs(), 1u);
  EXPECT_EQ(Value("/x", "user.a"), "absent");
}

TEST_P(SetXattrTest, FlagsSayWhetherItMayOrMustBeThere) {
  fs_.MakeFile("/x");
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", "1", XATTR_REPLACE), Code::kNoData);
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", "1", XATTR_CREATE), Code::kOk);
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", "2", XATTR_CREATE), Code::kExists);
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", "2", XATTR_REPLACE), Code::kOk);
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", "3", 8), Code::kInvalidArgument);
  EXPECT_EQ(fs_.RemoveXattr("/x", "user.b"), Code::kNoData);
  EXPECT_EQ(fs_.SetXattr("/x", "user.a", std::string(kMaxXattrBytes + 1, 'v')), Code::kTooLarge);
}

TEST_P(SetXattrTest, RowsGoWithTheInodeAndTheHashStaysRight) {
  fs_.MakeFile("/x");
  fs_.MakeDirectory("/d");
  fs_.SetXattr("/x", "user.a", "1");
  fs_.SetXattr("/x", "trusted.b", "1");
  fs_.SetXattr("/d", "user.a", "1");
  const InodeId file = fs_.Resolve("/x");
  const InodeId directory = fs_.Resolve("/d");
  EXPECT_TRUE(HasRows(file));
  EXPECT_EQ(fs_.Unlink("/x"), Code::kOk);
  EXPECT_EQ(fs_.RemoveDirectory("/d"), Code::kOk);
  EXPECT_FALSE(HasRows(file));
  EXPECT_FALSE(HasRows(directory));
  EXPECT_EQ(fs_.State().state_hash(), *HashOf(*fs_.store().View()));
}

TEST_P(SetXattrTest, ARetryRunsOnce) {
  fs_.MakeFile("/x");
  v1::Command command;
  v1::SetXattrRequest& request = *command.mutable_set_xattr();
  request.mutable_id()->set_session(fs_.OpenSession("mount"));
  request.mutable_id()->set_sequence(1);
  request.set_inode(fs_.Resolve("/x").value);
  request.set_name("user.a");
  request.set_flags(XATTR_CREATE);
  EXPECT_EQ(fs_.Run(command), Code::kOk);
  EXPECT_EQ(fs_.Run(command), Code::kOk);
}

TEST_P(SetXattrTest, AnAccessAclDecidesAndShowsInTheMode) {
  fs_.MakeFile("/x", 0600);
  fs_.As(User(8, 8));
  EXPECT_EQ(fs_.Truncate("/x", 1), Code::kAccessDenied);
  EXPECT_EQ(fs_.SetXattr("/x", kAccess, AclFor(8)), Code::kPermission);
  fs_.As(User(0, 0));
  EXPECT_EQ(fs_.SetXattr("/x", kAccess, AclFor(8)), Code::kOk);
  EXPECT_EQ(fs_.Mode("/x"), 0660u);
  EXPECT_EQ(fs_.Stat("/x").xattrs(), 0u);
  fs_.As(User(8, 8));
  EXPECT_EQ(fs_.Truncate("/x", 1), Code::kOk);
  fs_.As(User(0, 0));
  fs_.Chmod("/x", 0600);  // the mask
  fs_.As(User(8, 8));
  EXPECT_EQ(fs_.Truncate("/x", 2), Code::kAccessDenied);
}

TEST_P(SetXattrTest, TakingAwayAnAclThatIsNotThereChangesNothing) {
  fs_.MakeFile("/x");
  const uint64_t version = fs_.Stat("/x").version();
  EXPECT_EQ(fs_.RemoveXattr("/x", kAccess), Code::kOk);
  EXPECT_EQ(fs_.RemoveXattr("/x", kDefault), Code::kOk);
  EXPECT_EQ(fs_.SetXattr("/x", kAccess, ""), Code::kOk);
  EXPECT_EQ(fs_.Stat("/x").version(), version);
}

TEST_P(SetXattrTest, DefaultAclsAreForDirectoriesAndWhatIsMadeInThem) {
  fs_.MakeFile("/x");
  EXPECT_EQ(fs_.SetXattr("/x", kDefault, AclFor(8)), Code::kAccessDenied);
  fs_.MakeDirectory("/d");
  EXPECT_EQ(fs_.SetXattr("/d", kDefault, AclFor(8)), Code::kOk);
  EXPECT_EQ(fs_.Mode("/d"), 0755u);
  fs_.MakeFile("/d/file", 0666);
  fs_.MakeDirectory("/d/below", 0777);
  fs_.MakeSymlink("/d/link", "x");
  EXPECT_EQ(fs_.Mode("/d/file"), 0660u);
  EXPECT_EQ(fs_.Stat("/d/file").access_acl(), AclFor(8));
  EXPECT_EQ(fs_.Stat("/d/below").default_acl(), AclFor(8));
  EXPECT_TRUE(fs_.Stat("/d/link").access_acl().empty());
  EXPECT_EQ(fs_.RemoveXattr("/d", kDefault), Code::kOk);
  fs_.MakeFile("/d/plain", 0666);
  EXPECT_TRUE(fs_.Stat("/d/plain").access_acl().empty());
}

TEST_P(SetXattrTest, CapabilitiesEndWithAnyChangeOfTheFile) {
  fs_.MakeFile("/x", 0666);
  const auto lends = [&] { return Value("/x", kCapability) != "absent"; };
  const auto lend = [&] {
    fs_.SetXattr("/x", kCapability, "net_raw");
    return lends();
  };
  ASSERT_TRUE(lend());
  fs_.Commit("/x", 10, {{0, 1}}, 0);
  EXPECT_FALSE(lends());
  ASSERT_TRUE(lend());
  fs_.Truncate("/x", 5);
  EXPECT_FALSE(lends());
  ASSERT_TRUE(lend());
  fs_.Chown("/x", 7, std::nullopt);
  EXPECT_FALSE(lends());
  ASSERT_TRUE(lend());
  fs_.Chmod("/x", 0755);
  EXPECT_TRUE(lends());
  EXPECT_EQ(fs_.Stat("/x").xattrs(), 1u);
}

// Kernels do so in its name.
TEST_P(SetXattrTest, WhoeverMayWriteMayTakeACapabilityAway) {
  fs_.MakeFile("/x", 0666);
  fs_.SetXattr("/x", kCapability, "net_raw");
  fs_.As(User(8, 8));
  EXPECT_EQ(fs_.SetXattr("/x", kCapability, "all"), Code::kPermission);
  EXPECT_EQ(fs_.RemoveXattr("/x", kCapability), Code::kOk);
}

}  // namespace

}  // namespace cairn::testing
