#include "client/write/quota_charges.h"

#include <gtest/gtest.h>

#include "tests/client/write/writer_parts.h"

namespace cairn::client {
namespace {

class QuotaChargesTest : public WriterPartsTest {
 protected:
  QuotaChargesTest() {
    allowances_.BeginSession(kSession);
    v1::QuotaSummary summary;
    summary.set_epoch(1);
    summary.set_count(1);
    allowances_.Hear(kSession, summary);
  }
  std::optional<Charge> Prepay(ByteRange bytes) {
    const QuotaNeed need = charges_.NeedOf(bytes);
    v1::AllowancesResponse reply;
    v1::Allowance& allowance = *reply.add_allowances();
    allowance.set_quota(kQuota.value);
    allowance.mutable_granted()->set_bytes(need.room.bytes);
    QuotaIds quotas{kQuota};
    return allowances_.OnGrant(allowances_.Ticket(), clock_.Now(),
                               allowances_.RequestFor(need, quotas), reply, need, quotas);
  }

  static constexpr SessionId kSession{5};
  static constexpr QuotaId kQuota = QuotaId::OfUser(0);
  ManualClock clock_;
  Allowances allowances_{clock_};
  QuotaCharges charges_{contents_, rounds_, kSession, InodeId(9)};
};

TEST_F(QuotaChargesTest, ConsecutiveWritesPayForABlockOnce) {
  std::optional<Charge> prepaid = Prepay({0, 1});
  EXPECT_TRUE(charges_.TryCharge({0, 1}, allowances_, prepaid));
  EXPECT_FALSE(prepaid);
  EXPECT_TRUE(charges_.NeedOf({1, kBlockSize}).room.empty());
  EXPECT_EQ(charges_.NeedOf({1, kBlockSize + 1}).room.bytes, kBlockSize);
}

TEST_F(QuotaChargesTest, AChargeIsHeldUntilItsWriteIsCommitted) {
  std::optional<Charge> prepaid = Prepay({0, 1});
  ASSERT_TRUE(charges_.TryCharge({0, 1}, allowances_, prepaid));
  Acknowledge(Send(0));
  charges_.ReleaseCommitted();
  EXPECT_TRUE(allowances_.OnRecall(kQuota));
  Commit();
  charges_.ReleaseCommitted();
  EXPECT_FALSE(allowances_.OnRecall(kQuota));
}

}  // namespace
}  // namespace cairn::client
