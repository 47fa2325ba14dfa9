#include <set>

#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {

namespace {

class MetadataDirectoriesTest : public ServiceTest {
 protected:
  v1::ReadDirectoryResponse Read(uint64_t cookie, uint32_t limit, bool attributes = false) {
    v1::ReadDirectoryRequest request;
    request.set_inode(1);
    request.set_cookie(cookie);
    request.set_limit(limit);
    request.set_attributes(attributes);
    return *Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, request);
  }
};

TEST_F(MetadataDirectoriesTest, EveryEntryComesOnceWhateverTheLimit) {
  for (int i = 0; i < 50; ++i) Create("file" + std::to_string(i), 0);
  for (uint32_t limit : {1u, 7u, 50u, 1000u}) {
    std::set<std::string> names;
    uint64_t cookie = 0;
    for (bool end = false; !end;) {
      const v1::ReadDirectoryResponse part = Read(cookie, limit);
      for (const auto& entry : part.entries()) EXPECT_TRUE(names.insert(entry.name()).second);
      ASSERT_LE(part.entries_size(), static_cast<int>(limit));
      end = part.end();
      if (!end) cookie = part.entries().rbegin()->cookie();
    }
    EXPECT_EQ(names.size(), 50u);
  }
}

TEST_F(MetadataDirectoriesTest, EntriesBringTheirAttributes) {
  const v1::EntryResponse created = Create("x", 0);
  const v1::ReadDirectoryResponse all = Read(0, 0, true);
  ASSERT_EQ(all.entries_size(), 1);
  EXPECT_TRUE(all.end());
  EXPECT_EQ(all.parent(), 1u);
  EXPECT_EQ(all.entries(0).entry().attributes().SerializeAsString(),
            created.attributes().SerializeAsString());
  EXPECT_TRUE(all.entries(0).entry().has_file());
}

TEST_F(MetadataDirectoriesTest, ARemovedDirectoryIsEmptyAndAFileIsNone) {
  v1::ReadDirectoryRequest request;
  request.set_inode(4711);
  auto gone = Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, request);
  EXPECT_TRUE(gone->end());
  EXPECT_EQ(gone->entries_size(), 0);
  request.set_inode(Create("x", 0).attributes().inode());
  EXPECT_EQ(CodeOf(Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, request)),
            Code::kNotDirectory);
  request.set_inode(1);
  request.set_cookie(UINT64_MAX);
  EXPECT_EQ(CodeOf(Ask<v1::ReadDirectoryResponse>(v1::METADATA_READ_DIRECTORY, request)),
            Code::kInvalidArgument);
}

TEST_F(MetadataDirectoriesTest, OneThatWasRemovedIsThereForWhoeverHasItOpen) {
  v1::MakeDirectoryRequest make;
  make.set_parent(1);
  make.set_name("d");
  make.set_mode(0700);
  const auto made = Ask<v1::EntryResponse>(v1::METADATA_MAKE_DIRECTORY, make);
  v1::RemoveDirectoryRequest remove;
  remove.set_parent(1);
  remove.set_name("d");
  ASSERT_TRUE(Ask<v1::RemovedResponse>(v1::METADATA_REMOVE_DIRECTORY, remove).has_value());
  v1::GetAttributesRequest request;
  request.set_inode(made->attributes().inode());
  const auto found = Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request);
  ASSERT_TRUE(found.has_value()) << found.error().ToString();
  EXPECT_EQ(found->attributes().mode(), made->attributes().mode());
  EXPECT_EQ(found->attributes().links(), 0u);
  v1::CheckAccessRequest access;
  access.set_inode(request.inode());
  access.set_mask(4);
  EXPECT_EQ(CodeOf(Ask<v1::CheckAccessResponse>(v1::METADATA_CHECK_ACCESS, access)), Code::kOk);
  peer_.kind = PeerIdentity::Kind::kUnixSocket;
  peer_.uid = 54321;
  EXPECT_EQ(CodeOf(Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request)),
            Code::kStaleHandle);
}

}  // namespace

}  // namespace cairn::testing
