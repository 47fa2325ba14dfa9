#include "permissions/acl.h"
#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {

namespace {

class MetadataXattrsTest : public ServiceTest {
 protected:
  MetadataXattrsTest() : session_(OpenSession("mount")) {}

  Code Set(uint64_t inode, const std::string& name, const std::string& value) {
    v1::SetXattrRequest request;
    *request.mutable_id() = NextId(session_);
    request.set_inode(inode);
    request.set_name(name);
    request.set_value(value);
    return CodeOf(Ask<v1::EntryResponse>(v1::METADATA_SET_XATTR, request));
  }
  Result<v1::GetXattrResponse> Get(uint64_t inode, const std::string& name, uint32_t uid = 0) {
    v1::GetXattrRequest request;
    request.mutable_caller()->set_uid(uid);
    request.set_inode(inode);
    request.set_name(name);
    return Ask<v1::GetXattrResponse>(v1::METADATA_GET_XATTR, request);
  }
  std::vector<std::string> List(uint64_t inode, uint32_t uid = 0) {
    v1::ListXattrsRequest request;
    request.mutable_caller()->set_uid(uid);
    request.set_inode(inode);
    const auto response = Ask<v1::ListXattrsResponse>(v1::METADATA_LIST_XATTRS, request);
    return {response->names().begin(), response->names().end()};
  }
  const uint64_t session_;
};

TEST_F(MetadataXattrsTest, ValuesAndNamesAreAnsweredToWhoMayHaveThem) {
  const uint64_t inode = Create("x", session_).attributes().inode();
  EXPECT_EQ(Set(inode, "user.a", "one"), Code::kOk);
  EXPECT_EQ(Set(inode, "user.empty", ""), Code::kOk);
  EXPECT_EQ(Set(inode, "trusted.b", "two"), Code::kOk);
  EXPECT_EQ(Get(inode, "user.a")->value(), "one");
  EXPECT_EQ(Get(inode, "user.empty")->value(), "");
  EXPECT_EQ(CodeOf(Get(inode, "user.c")), Code::kNoData);
  EXPECT_EQ(CodeOf(Get(inode, "trusted.b", 7)), Code::kNoData);
  EXPECT_THAT(List(inode), ::testing::UnorderedElementsAre("user.a", "user.empty", "trusted.b"));
  EXPECT_THAT(List(inode, 7), ::testing::UnorderedElementsAre("user.a", "user.empty"));
}

TEST_F(MetadataXattrsTest, AclsAreAnsweredFromTheInode) {
  const uint64_t inode = Create("x", session_).attributes().inode();
  const std::string name(kAccessAclName);
  EXPECT_EQ(CodeOf(Get(inode, name)), Code::kNoData);
  const std::string acl = AclBytes({{AclEntry::kOwner, 6, ~0u},
                                    {AclEntry::kOwningGroup, 4, ~0u},
                                    {AclEntry::kMask, 4, ~0u},
                                    {AclEntry::kOther, 0, ~0u}});
  EXPECT_EQ(Set(inode, name, acl), Code::kOk);
  EXPECT_EQ(Get(inode, name, 7)->value(), acl);
  EXPECT_THAT(List(inode), ::testing::ElementsAre(name));
}

}  // namespace

}  // namespace cairn::testing
