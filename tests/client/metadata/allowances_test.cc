#include "client/metadata/allowances.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

using namespace std::chrono_literals;

class AllowancesTest : public ::testing::Test {
 protected:
  AllowancesTest() {
    allowances_.BeginSession(kSession);
    Hear(1, 1);
  }

  void Hear(uint64_t epoch, uint64_t count) {
    v1::QuotaSummary summary;
    summary.set_epoch(epoch);
    summary.set_limits_epoch(epoch);
    summary.set_count(count);
    allowances_.Hear(kSession, summary);
  }
  std::optional<Charge> Spend(uint64_t bytes) {
    return allowances_.TrySpend(Need(bytes), {kQuota});
  }
  // The mount asks for one byte, and the reply has these counts.
  std::optional<Charge> Grant(uint64_t ticket, uint64_t granted, uint64_t released = 0,
                              std::optional<uint32_t> life_ms = std::nullopt) {
    v1::AllowancesResponse reply;
    v1::Allowance& allowance = *reply.add_allowances();
    allowance.set_quota(kQuota.value);
    allowance.mutable_granted()->set_bytes(granted);
    allowance.mutable_released()->set_bytes(released);
    if (life_ms) allowance.set_life_ms(*life_ms);
    QuotaIds quotas{kQuota};
    return allowances_.OnGrant(ticket, clock_.Now(), allowances_.RequestFor(Need(1), quotas), reply,
                               Need(1), quotas);
  }
  uint64_t Returned() {
    (void)allowances_.OnRecall(kQuota);
    return allowances_.TakeReturns().allowances(0).released().bytes();
  }
  static QuotaNeed Need(uint64_t bytes) {
    return {kSession, InodeId(9), kRootInode, 0, 0, {bytes}};
  }

  static constexpr SessionId kSession{5};
  static constexpr QuotaId kQuota = QuotaId::OfUser(0);
  ManualClock clock_;
  Allowances allowances_{clock_};
};

TEST_F(AllowancesTest, RuleQ1ARecallReturnsAllButWhatIsUncommitted) {
  EXPECT_FALSE(Spend(1));
  ASSERT_TRUE(Grant(allowances_.Ticket(), 100));
  std::optional<Charge> charge = Spend(30);
  EXPECT_FALSE(Spend(70));
  EXPECT_EQ(Returned(), 70u);
  EXPECT_FALSE(Spend(1));
  charge.reset();
  EXPECT_EQ(Returned(), 100u);
}

TEST_F(AllowancesTest, NothingIsSpentOfAGrantFromBeforeANewEpochOrAGracesEnd) {
  const uint64_t ticket = allowances_.Ticket();
  ASSERT_TRUE(Grant(ticket, 100));
  Hear(3, 1);
  Hear(2, 0);  // This one is late.
  EXPECT_TRUE(allowances_.any());
  EXPECT_FALSE(Spend(1));
  ASSERT_TRUE(Grant(ticket, 200));
  EXPECT_FALSE(Spend(1));
  ASSERT_TRUE(Grant(allowances_.Ticket(), 300, 0, 1000));
  EXPECT_TRUE(Spend(1));
  clock_.Advance(1s);
  EXPECT_FALSE(Spend(1));
}

TEST_F(AllowancesTest, ARestThatWasGivenUpIsReleasedAndNotSpent) {
  v1::FindQuotasRequest asked;
  asked.add_owners(kQuota.value);
  asked.add_owners(QuotaId::OfGroup(0).value);
  v1::FindQuotasResponse found;
  found.mutable_quotas()->set_epoch(1);
  found.set_directory(kRootInode.value);
  found.add_owners(kQuota.value);
  allowances_.Learn(allowances_.Ticket(), asked, found);
  ASSERT_TRUE(Grant(allowances_.Ticket(), 100));
  ASSERT_TRUE(allowances_.TrySpend(Need(1)));

  allowances_.GiveUpRest(Need(1000));
  EXPECT_FALSE(Spend(1));
  EXPECT_EQ(allowances_.RequestFor(Need(1), {kQuota}).allowances(0).released().bytes(), 100u);
}

TEST_F(AllowancesTest, WhatAnEarlierProcessOrSessionHadIsNotSpentAgain) {
  ASSERT_TRUE(Grant(allowances_.Ticket(), 1010, 1000));
  EXPECT_FALSE(Spend(10));
  EXPECT_TRUE(Spend(5));
  allowances_.BeginSession(SessionId(6));
  EXPECT_FALSE(Spend(1));
}

}  // namespace
}  // namespace cairn::client
