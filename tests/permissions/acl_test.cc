#include "permissions/acl.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "permissions/access.h"
#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

constexpr uint32_t kNoId = ~0u;

AclEntry Owner(uint32_t rights) {
  return {AclEntry::kOwner, rights, kNoId};
}
AclEntry Named(uint32_t uid, uint32_t rights) {
  return {AclEntry::kUser, rights, uid};
}
AclEntry Group(uint32_t rights) {
  return {AclEntry::kOwningGroup, rights, kNoId};
}
AclEntry NamedGroup(uint32_t gid, uint32_t rights) {
  return {AclEntry::kGroup, rights, gid};
}
AclEntry Mask(uint32_t rights) {
  return {AclEntry::kMask, rights, kNoId};
}
AclEntry Other(uint32_t rights) {
  return {AclEntry::kOther, rights, kNoId};
}

Code Parsed(const Acl& acl) {
  const Result<Acl> parsed = ParseAcl(AclBytes(acl));
  return parsed ? Code::kOk : parsed.error().code();
}

v1::Attributes FileWith(const Acl& acl, uint32_t mode = 0644) {
  v1::Attributes file;
  file.set_mode(S_IFREG | mode);
  file.set_uid(7);
  file.set_gid(70);
  SetAccessAcl(acl, User(0, 0), file);
  return file;
}

bool May(const v1::Attributes& file, const v1::Caller& caller, uint32_t mask) {
  return CheckAccess(file, caller, mask).ok();
}

TEST(AclTest, TheBytesAreThoseOfLinux) {
  const std::string bytes = AclBytes({Owner(6), Named(0x12345678, 4), Group(4), Mask(4), Other(0)});
  EXPECT_EQ(bytes.size(), 4u + 5 * 8);
  EXPECT_EQ(bytes.substr(0, 12), std::string("\2\0\0\0\1\0\6\0\xff\xff\xff\xff", 12));
  EXPECT_EQ(bytes.substr(12, 8), std::string("\2\0\4\0\x78\x56\x34\x12", 8));
}

TEST(AclTest, EntriesComeInOrderOnceAndWithAMaskWhereNamesAre) {
  EXPECT_EQ(Parsed({Owner(6), Group(4), Other(0)}), Code::kOk);
  EXPECT_EQ(Parsed({Owner(6), Group(4), Mask(4), Other(0)}), Code::kOk);
  EXPECT_EQ(
      Parsed({Owner(6), Named(9, 1), Named(8, 1), Group(4), NamedGroup(3, 1), Mask(4), Other(0)}),
      Code::kOk);
  EXPECT_EQ(Parsed({Owner(6), Named(9, 1), Group(4), Other(0)}), Code::kInvalidArgument);
  EXPECT_EQ(Parsed({Owner(6), Group(4), Named(9, 1), Mask(4), Other(0)}), Code::kInvalidArgument);
  EXPECT_EQ(Parsed({Owner(6), Owner(6), Group(4), Other(0)}), Code::kInvalidArgument);
  EXPECT_EQ(Parsed({Owner(6), Group(4)}), Code::kInvalidArgument);
  EXPECT_EQ(Parsed({Owner(8), Group(4), Other(0)}), Code::kInvalidArgument);
  EXPECT_EQ(Parsed({Owner(6), Named(kNoId, 1), Group(4), Mask(4), Other(0)}),
            Code::kInvalidArgument);
}

TEST(AclTest, OddBytesAreRefusedBeforeTheyAreRead) {
  const std::string good = AclBytes({Owner(6), Group(4), Other(0)});
  EXPECT_EQ(ParseAcl("\2").error().code(), Code::kInvalidArgument);
  EXPECT_EQ(ParseAcl(good + "x").error().code(), Code::kInvalidArgument);
  EXPECT_EQ(ParseAcl("\1" + good.substr(1)).error().code(), Code::kNotSupported);
  EXPECT_EQ(ParseAcl(std::string(kMaxAclBytes + 1, '\0')).error().code(), Code::kTooLarge);
  EXPECT_TRUE(ParseAcl("")->empty());
  EXPECT_TRUE(ParseAcl(good.substr(0, 4))->empty());  // how one is taken away
}

TEST(AclTest, TheMaskBoundsNamedUsersAndAllGroups) {
  const v1::Attributes file =
      FileWith({Owner(6), Named(8, 7), Group(6), NamedGroup(90, 5), Mask(4), Other(2)});
  EXPECT_TRUE(May(file, User(7, 1), kMayRead | kMayWrite));  // the owner's are the mode's
  EXPECT_TRUE(May(file, User(8, 1), kMayRead));
  EXPECT_FALSE(May(file, User(8, 1), kMayWrite));
  EXPECT_FALSE(May(file, User(9, 70), kMayWrite));
  EXPECT_TRUE(May(file, User(9, 1, {90}), kMayRead));
  EXPECT_FALSE(May(file, User(9, 1, {90}), kMayExecute));
  EXPECT_FALSE(May(file, User(9, 90), kMayWrite));  // in a group: others' rights are not for it
  EXPECT_TRUE(May(file, User(9, 1), kMayWrite));
  EXPECT_FALSE(May(file, User(9, 1), kMayRead));
}

TEST(AclTest, OneGroupMustHaveAllThatIsAskedFor) {
  const v1::Attributes file = FileWith({Owner(6), Group(4), NamedGroup(90, 2), Mask(7), Other(0)});
  EXPECT_TRUE(May(file, User(9, 70, {90}), kMayRead));
  EXPECT_TRUE(May(file, User(9, 70, {90}), kMayWrite));
  EXPECT_FALSE(May(file, User(9, 70, {90}), kMayRead | kMayWrite));
}

// Seen on ext4: with no rights left in the group class Linux does not look at the ACL.
TEST(AclTest, AnEmptyMaskLeavesTheModeBitsAlone) {
  const v1::Attributes file = FileWith({Owner(6), Named(8, 7), Group(4), Mask(0), Other(7)});
  EXPECT_EQ(file.mode() & 0777, 0607u);
  EXPECT_TRUE(May(file, User(8, 1), kMayRead));
  EXPECT_FALSE(May(file, User(9, 70), kMayRead));
}

TEST(AclTest, OneThatSaysNoMoreThanTheModeIsNotKept) {
  const v1::Attributes file = FileWith({Owner(7), Group(5), Other(1)});
  EXPECT_EQ(file.mode(), S_IFREG | 0751u);
  EXPECT_TRUE(file.access_acl().empty());
  EXPECT_FALSE(FileWith({Owner(7), Group(5), Mask(5), Other(1)}).access_acl().empty());
  EXPECT_EQ(FileWith({}, 0640).mode(), S_IFREG | 0640u);
}

TEST(AclTest, WhoIsNotInTheGroupLosesSetGroupId) {
  const Acl acl = {Owner(7), Group(7), Other(0)};
  v1::Attributes file = FileWith({}, 02755);
  SetAccessAcl(acl, User(7, 70), file);
  EXPECT_EQ(file.mode() & 07777, 02770u);
  SetAccessAcl(acl, User(7, 7), file);
  EXPECT_EQ(file.mode() & 07777, 0770u);
}

TEST(AclTest, ChmodChangesTheMaskAndNotTheGroup) {
  v1::Attributes file = FileWith({Owner(7), Named(8, 7), Group(5), Mask(7), Other(0)});
  file.set_mode(S_IFREG | 0641);
  FitAclToMode(file);
  EXPECT_EQ(file.access_acl(), AclBytes({Owner(6), Named(8, 7), Group(5), Mask(4), Other(1)}));
}

TEST(AclTest, WhatIsMadeGetsTheDefaultAclWithinTheWantedMode) {
  v1::Attributes directory;
  const Acl acl = {Owner(7), Named(8, 7), Group(5), Mask(7), Other(5)};
  directory.set_default_acl(AclBytes(acl));
  v1::Attributes file;
  file.set_mode(S_IFREG | 0664);
  InheritRights(directory, 0077, file);  // the umask does not count
  EXPECT_EQ(file.mode(), S_IFREG | 0664u);
  EXPECT_EQ(file.access_acl(), AclBytes({Owner(6), Named(8, 7), Group(5), Mask(6), Other(4)}));
  EXPECT_TRUE(file.default_acl().empty());
  v1::Attributes below;
  below.set_mode(S_IFDIR | 0777);
  InheritRights(directory, 0077, below);
  EXPECT_EQ(below.mode(), S_IFDIR | 0775u);
  EXPECT_EQ(below.default_acl(), directory.default_acl());
}

TEST(AclTest, WithoutADefaultAclTheUmaskApplies) {
  v1::Attributes file;
  file.set_mode(S_IFREG | 04666);
  InheritRights(v1::Attributes(), 0027, file);
  EXPECT_EQ(file.mode(), S_IFREG | 04640u);
  EXPECT_TRUE(file.access_acl().empty());
}

}  // namespace

}  // namespace cairn::testing
