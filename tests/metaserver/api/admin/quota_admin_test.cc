#include "metaserver/api/admin/quota_admin.h"

#include "cairn/v1/quotas.pb.h"
#include "tests/metaserver/api/metadata/delegation_test.h"

namespace cairn::testing {
namespace {

using QuotaAdminTest = DelegationServiceTest;

TEST_F(QuotaAdminTest, QuotasAreListedInPagesAndNoSubjectPassesForAnother) {
  RegisterQuotaAdmin(*dispatcher_, {.state = state_.get(),
                                    .proposer = &service_->proposer(),
                                    .leases = leases_.get(),
                                    .notices = notices_.get()});
  const auto set = [&](v1::QuotaSubject::Kind kind, uint64_t id) {
    v1::SetQuotaRequest request;
    request.mutable_subject()->set_kind(kind);
    request.mutable_subject()->set_id(id);
    request.mutable_change()->set_inodes(10);
    return CodeOf(Ask<v1::SetQuotaResponse>(v1::ADMIN_SET_QUOTA, request));
  };
  for (const auto kind : {v1::QuotaSubject::GROUP, v1::QuotaSubject::USER}) {
    EXPECT_EQ(set(kind, 1), Code::kOk);
    EXPECT_EQ(set(kind, uint64_t{1} << 32), Code::kInvalidArgument);
  }
  EXPECT_EQ(set(v1::QuotaSubject::DIRECTORY, QuotaId::OfUser(2).value), Code::kInvalidArgument);
  EXPECT_EQ(set(v1::QuotaSubject::DIRECTORY, kRootInode.value), Code::kOk);

  v1::ListQuotasRequest list;
  list.set_limit(2);
  const auto first = *Ask<v1::ListQuotasResponse>(v1::ADMIN_LIST_QUOTAS, list);
  ASSERT_EQ(first.quotas_size(), 2);
  EXPECT_EQ(first.quotas(0).subject().path(), "/");
  list.set_first(first.next());
  const auto last = *Ask<v1::ListQuotasResponse>(v1::ADMIN_LIST_QUOTAS, list);
  ASSERT_EQ(last.quotas_size(), 1);
  EXPECT_EQ(last.quotas(0).subject().kind(), v1::QuotaSubject::GROUP);
  EXPECT_FALSE(last.has_next());
}

}  // namespace
}  // namespace cairn::testing
