#include "metaserver/leader/proposals/delegation_grants.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/hash.h"
#include "namespace/rows/schema.h"
#include "tests/metaserver/api/metadata/delegation_test.h"

namespace cairn::testing {
namespace {

class DelegationGrantsTest : public DelegationServiceTest {
 protected:
  static constexpr int kFiles = 40;

  explicit DelegationGrantsTest(uint32_t cluster_version = kMaxClusterVersion)
      : DelegationServiceTest(cluster_version), other_(OpenWithLeases("other")) {
    const uint64_t maker = OpenSession("maker");
    for (int i = 0; i < kFiles; ++i) {
      EXPECT_EQ(Close(Create(std::to_string(i), maker).attributes().inode(), maker), Code::kOk);
    }
  }

  v1::CommitChangesRequest AcquisitionOfLarge(uint32_t max_hashes = 1000) {
    v1::CommitChangesRequest request = Acquisition(kRootInode.value, /*max_names=*/10);
    request.mutable_acquire()->set_most_names(10);
    request.mutable_acquire()->set_max_hashes(max_hashes);
    return request;
  }
  // It asks for more of a directory that the mount has.
  v1::CommitChangesRequest FollowUp() {
    v1::CommitChangesRequest request = Acquisition(kRootInode.value, /*max_names=*/0);
    request.clear_reserve_inodes();
    return request;
  }
  // Returns how many recalls it has answered.
  int AnswerRecalls(uint64_t session) {
    v1::ListenRequest request;
    request.set_session(session);
    const v1::ListenResponse news = *Ask<v1::ListenResponse>(v1::METADATA_LISTEN, request);
    for (const v1::Recall& recall : news.recalls()) {
      request.add_answers()->set_number(recall.number());
    }
    EXPECT_EQ(CodeOf(Ask<v1::ListenResponse>(v1::METADATA_LISTEN, request)), Code::kOk);
    return news.recalls_size();
  }
  // The other mount keeps leases on the files, and none on their directory.
  void ReadAllFiles() {
    for (int i = 0; i < kFiles; ++i) {
      v1::GetAttributesRequest request;
      request.set_inode(Lookup(std::to_string(i))->attributes().inode());
      request.set_session(other_);
      ASSERT_EQ(Ask<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request)->lease(),
                v1::LEASE_READ);
    }
  }

  const uint64_t other_;
};

class DelegationGrantsAtVersion2Test : public DelegationGrantsTest {
 protected:
  DelegationGrantsAtVersion2Test() : DelegationGrantsTest(/*cluster_version=*/2) {}
};

TEST_F(DelegationGrantsAtVersion2Test, ALargeDirectoryNeedsVersion3AndAMountThatTakesItsHashes) {
  EXPECT_TRUE(Submit(AcquisitionOfLarge())->too_many_names());
  Finalize(3);
  EXPECT_TRUE(Submit(AcquisitionOfLarge(/*max_hashes=*/11))->too_many_names());
  const v1::CommitChangesResponse grant = *Submit(AcquisitionOfLarge());
  EXPECT_TRUE(grant.withholds_names());
  EXPECT_EQ(grant.rows_size(), 1);
}

TEST_F(DelegationGrantsTest, HashesAndFilesOfALargeDirectoryComeWithoutTheLog) {
  ASSERT_TRUE(Submit(AcquisitionOfLarge())->withholds_names());
  const size_t entries = entries_.size();
  std::vector<uint64_t> hashes;
  for (std::optional<uint64_t> next = 0; next;) {
    v1::CommitChangesRequest request = FollowUp();
    request.mutable_acquire()->mutable_hash_page()->set_first(*next);
    request.mutable_acquire()->mutable_hash_page()->set_count(16);
    const v1::CommitChangesResponse page = *Submit(request);
    ASSERT_LE(page.name_hashes_size(), 16);
    hashes.insert(hashes.end(), page.name_hashes().begin(), page.name_hashes().end());
    next = page.has_next_hash() ? std::optional(page.next_hash()) : std::nullopt;
  }
  std::vector<uint64_t> expected(kFiles);
  for (size_t i = 0; i < expected.size(); ++i) expected[i] = NameHash(std::to_string(i));
  std::ranges::sort(expected);
  EXPECT_EQ(hashes, expected);

  v1::CommitChangesRequest request = FollowUp();
  request.mutable_acquire()->set_wants_names(true);
  request.mutable_acquire()->set_cookie(NameHash("7"));
  request.mutable_acquire()->set_max_file_bytes(1);
  EXPECT_EQ(Submit(request)->rows(0).key(), schema::DentryKey(kRootInode, "7"));
  EXPECT_EQ(entries_.size(), entries);
}

TEST_F(DelegationGrantsTest, ReadersAreRecalledForTheNextGrantAndNoMoreThanAskedFor) {
  ReadAllFiles();
  v1::CommitChangesRequest request = Acquisition(kRootInode.value);
  request.mutable_acquire()->set_recall_files(30);
  EXPECT_EQ(Submit(request)->granted_size(), 1);
  EXPECT_EQ(AnswerRecalls(other_), 30);
  EXPECT_EQ(Submit(FollowUp())->granted_size(), 30);
  EXPECT_EQ(AnswerRecalls(other_), 0);
}

TEST_F(DelegationGrantsTest, RuleL12ANewLeaderThatCannotListTheFilesTakesAllForDelegated) {
  ASSERT_TRUE(Submit(AcquisitionOfLarge())->withholds_names());
  EXPECT_THAT(LoadDelegated(*state_->View())->with_unlisted_files, ::testing::IsEmpty());
  EXPECT_THAT(LoadDelegated(*state_->View(), kFiles - 1)->with_unlisted_files,
              ::testing::ElementsAre(SessionId(mount_)));

  leases_->RestoreUnlistedFiles(SessionId(mount_));
  v1::GetAttributesRequest request;
  request.set_inode(123456);
  const auto call = Send(v1::METADATA_GET_ATTRIBUTES, request);
  EXPECT_FALSE(call->answered());
  v1::CommitChangesRequest release = Batch();
  release.set_release(true);
  ASSERT_EQ(CodeOf(Submit(release)), Code::kOk);
  EXPECT_TRUE(call->answered());
}

}  // namespace
}  // namespace cairn::testing
