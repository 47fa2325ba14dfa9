// Extended attributes through a mount: what they cost, and their order with writes.
#include "permissions/xattr_rules.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class XattrOperationsTest : public MountTest {
 protected:
  ErrorCode CodeOf(std::string_view name) {
    auto value = mount_->GetXattr(who_, inode_, name);
    return value.has_value() ? ErrorCode::kOk : value.error().code();
  }
};

TEST_F(XattrOperationsTest, SetListGetAndRemove) {
  OpenFilePtr file = Create("a");
  EXPECT_TRUE(mount_->SetXattr(who_, inode_, "user.a", "value", 0).ok());
  EXPECT_EQ(*mount_->GetXattr(who_, inode_, "user.a"), "value");
  EXPECT_THAT(*mount_->ListXattrs(who_, inode_), ::testing::ElementsAre("user.a"));
  EXPECT_TRUE(mount_->RemoveXattr(who_, inode_, "user.a").ok());
  EXPECT_EQ(CodeOf("user.a"), ErrorCode::kNoData);
}

// The kernel asks before each write.
TEST_F(XattrOperationsTest, AnOpenFileWithoutAnyIsNotAskedForItsCapability) {
  OpenFilePtr file = Create("a");
  cluster_.script().ForgetEvents();
  EXPECT_EQ(CodeOf(kCapabilityName), ErrorCode::kNoData);
  EXPECT_EQ(cluster_.script().Count(v1::METADATA_GET_XATTR), 0u);
  EXPECT_TRUE(mount_->SetXattr(who_, inode_, kCapabilityName, "net_raw", 0).ok());
  EXPECT_EQ(CodeOf(kCapabilityName), ErrorCode::kOk);
}

// Its commit would take the capability away.
TEST_F(XattrOperationsTest, ACapabilityIsSetAfterWhatWasWrittenBefore) {
  OpenFilePtr file = Create("a");
  EXPECT_TRUE(Write(file, 0, "program").ok());
  EXPECT_TRUE(mount_->SetXattr(who_, inode_, kCapabilityName, "net_raw", 0).ok());
  const std::vector<v1::Method> events = cluster_.script().events();
  const auto place = [&](v1::Method method) { return std::ranges::find(events, method); };
  EXPECT_LT(place(v1::METADATA_COMMIT_WRITE), place(v1::METADATA_SET_XATTR));
}

TEST_F(XattrOperationsTest, AReadOnlyMountChangesNone) {
  OpenFilePtr file = Create("a");
  MountOptions options = cluster_.Options();
  options.read_only = true;
  Mount(options);
  ExpectCode(mount_->SetXattr(who_, inode_, "user.a", "1", 0), ErrorCode::kReadOnly);
  ExpectCode(mount_->RemoveXattr(who_, inode_, "user.a"), ErrorCode::kReadOnly);
}

}  // namespace
}  // namespace cairn::testing
