#include "permissions/xattr_rules.h"

#include <sys/stat.h>

#include "permissions/acl.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

Code Read(uint32_t mode, const v1::Caller& caller, std::string_view name) {
  v1::Attributes attributes;
  attributes.set_mode(mode);
  attributes.set_uid(7);
  attributes.set_gid(7);
  return CheckXattr(attributes, caller, name, XattrUse::kRead).code();
}

Code Write(uint32_t mode, const v1::Caller& caller, std::string_view name) {
  v1::Attributes attributes;
  attributes.set_mode(mode);
  attributes.set_uid(7);
  attributes.set_gid(7);
  return CheckXattr(attributes, caller, name, XattrUse::kWrite).code();
}

TEST(XattrRulesTest, UserAttributesGoByTheRightsToTheContents) {
  EXPECT_EQ(Read(S_IFREG | 0604, User(8, 8), "user.a"), Code::kOk);
  EXPECT_EQ(Write(S_IFREG | 0604, User(8, 8), "user.a"), Code::kAccessDenied);
  EXPECT_EQ(Write(S_IFREG | 0604, User(7, 8), "user.a"), Code::kOk);
  EXPECT_EQ(Write(S_IFDIR | 0777, User(8, 8), "user.a"), Code::kOk);
  EXPECT_EQ(Write(S_IFDIR | S_ISVTX | 0777, User(8, 8), "user.a"), Code::kPermission);
}

TEST(XattrRulesTest, OnlyFilesAndDirectoriesHaveUserAttributes) {
  EXPECT_EQ(Write(S_IFIFO | 0666, User(0, 0), "user.a"), Code::kPermission);
  EXPECT_EQ(Read(S_IFLNK | 0777, User(0, 0), "user.a"), Code::kNoData);
  EXPECT_EQ(Write(S_IFLNK | 0777, User(0, 0), "trusted.a"), Code::kOk);
}

TEST(XattrRulesTest, TrustedOnesAreRootsAndSecurityIsForAllToRead) {
  EXPECT_EQ(Read(S_IFREG | 0666, User(7, 7), "trusted.a"), Code::kNoData);
  EXPECT_EQ(Write(S_IFREG | 0666, User(7, 7), "trusted.a"), Code::kPermission);
  EXPECT_EQ(Read(S_IFREG | 0600, User(8, 8), "security.a"), Code::kOk);
  EXPECT_EQ(Write(S_IFREG | 0666, User(7, 7), "security.a"), Code::kPermission);
  EXPECT_EQ(Write(S_IFREG | 0600, User(0, 0), "security.a"), Code::kOk);
  EXPECT_FALSE(ListsXattr(User(7, 7), "trusted.a"));
  EXPECT_TRUE(ListsXattr(User(0, 0), "trusted.a"));
  EXPECT_TRUE(ListsXattr(User(7, 7), "security.a"));
}

TEST(XattrRulesTest, AclsAreTheOwnersToChange) {
  EXPECT_EQ(Read(S_IFREG | 0600, User(8, 8), kAccessAclName), Code::kOk);
  EXPECT_EQ(Write(S_IFREG | 0666, User(8, 8), kAccessAclName), Code::kPermission);
  EXPECT_EQ(Write(S_IFREG | 0600, User(7, 8), kAccessAclName), Code::kOk);
  EXPECT_EQ(Read(S_IFLNK | 0777, User(0, 0), kAccessAclName), Code::kNotSupported);
}

TEST(XattrRulesTest, OddNamesAreRefusedAsLinuxDoes) {
  const std::string longest = "user." + std::string(kMaxXattrNameBytes - 5, 'n');
  EXPECT_EQ(Write(S_IFREG | 0600, User(0, 0), longest), Code::kOk);
  EXPECT_EQ(Write(S_IFREG | 0600, User(0, 0), longest + "n"), Code::kRange);
  EXPECT_EQ(Write(S_IFREG | 0600, User(0, 0), ""), Code::kRange);
  EXPECT_EQ(Write(S_IFREG | 0600, User(0, 0), "user."), Code::kInvalidArgument);
  EXPECT_EQ(Write(S_IFREG | 0600, User(0, 0), "other.a"), Code::kNotSupported);
  EXPECT_EQ(Write(S_IFREG | 0600, User(8, 8), "other.a"), Code::kAccessDenied);
  EXPECT_EQ(Write(S_IFREG | 0600, User(8, 8), "system.a"), Code::kNotSupported);
}

}  // namespace

}  // namespace cairn::testing
