// Which renewals of tokens prepare a file for writing.
#include "tests/metaserver/api/metadata/snapshot_service_test.h"

namespace cairn::testing {
namespace {

class TokenHandlersTest : public SnapshotServiceTest {
 protected:
  Call SendRenewal(const std::string& token) {
    v1::RenewTokensRequest request;
    request.set_session(mount_);
    request.add_tokens(token);
    return Send(v1::METADATA_RENEW_TOKENS, request);
  }
  std::string Renew(const std::string& token) {
    return Await<v1::RenewTokensResponse>(SendRenewal(token))->tokens(0);
  }
};

TEST_F(TokenHandlersTest, AWriterOutsideTheSnapshotKeepsItsLayerAndItsVersion) {
  const v1::EntryResponse file = Create("f", mount_);
  ASSERT_EQ(Take("a"), Code::kOk);
  const v1::TokenClaims claims = ClaimsIn(Renew(file.token()));
  EXPECT_EQ(claims.era(), 1u);
  EXPECT_FALSE(claims.has_top());
  EXPECT_EQ(LoadInode(*state_->View(), InodeId(claims.inode()))->attributes().version(),
            file.attributes().version());
}

TEST_F(TokenHandlersTest, RuleS3AnIdleFileIsPreparedOnlyIfItsNewTokenComesBackAtOnce) {
  const v1::EntryResponse file = Write("f");
  ASSERT_EQ(Take("a"), Code::kOk);
  Pass(std::chrono::seconds(20));
  const std::string idle = Renew(file.token());
  EXPECT_EQ(ClaimsIn(idle).era(), 0u);
  ASSERT_EQ(Find(tree_, "f", other_)->lease(), v1::LEASE_READ);
  const Call again = SendRenewal(idle);
  EXPECT_FALSE(again->answered());
  const v1::TokenClaims claims = ClaimsIn(Await<v1::RenewTokensResponse>(again)->tokens(0));
  EXPECT_EQ(claims.era(), 1u);
  EXPECT_EQ(claims.generation(), 1u);
  EXPECT_EQ(leases_->ModeOf(SessionId(other_), InodeId(claims.inode())), v1::LEASE_NONE);
}

TEST_F(TokenHandlersTest, RuleS3NotEvenTheAskerIsADelegateWhileItsFileGetsANewTop) {
  const uint64_t top = std::exchange(tree_, MakeDirectory("inner", tree_));
  const v1::EntryResponse file = Write("f");
  const uint64_t inner = std::exchange(tree_, top);
  ASSERT_EQ(Take("a"), Code::kOk);
  ASSERT_EQ(Submit(Acquisition(inner))->granted_size(), 2);
  const Call renewal = SendRenewal(file.token());
  EXPECT_FALSE(renewal->answered());
  log_->Hold();
  leases_->EndDelegation(SessionId(mount_));
  EXPECT_EQ(leases_->TryDelegate(SessionId(mount_), InodeId(file.attributes().inode())),
            v1::LEASE_NONE);
  log_->Release();
  EXPECT_EQ(ClaimsIn(renewal->Answer<v1::RenewTokensResponse>()->tokens(0)).generation(), 1u);
}

}  // namespace
}  // namespace cairn::testing
