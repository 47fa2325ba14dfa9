#include "client/chunks/read_balancer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace cairn::client {
namespace {

class ReadBalancerTest : public ::testing::Test {
 protected:
  using Outcome = ReadBalancer::Outcome;
  static constexpr uint32_t kMib = 1U << 20;
  static constexpr PgId kGroupId{7};

  ReadBalancerTest() {
    for (const uint32_t server : {1U, 2U, 3U}) {
      copies_.push_back({{kGroupId, Epoch(1), ServerId(server), {}}, Distance::kFar, server == 1});
    }
  }

  static ReadRange Mib(uint32_t number) { return {{InodeId(5), 0}, number * kMib, kMib}; }
  static ReadRange Small() { return {{InodeId(5), 0}, 0, 4096}; }
  static Duration Ms(int count) { return std::chrono::milliseconds(count); }
  Copy Best(const ReadRange& range) {
    std::vector<Copy> copies = copies_;
    balancer_.Rank(copies, range);
    return copies.front();
  }
  uint32_t Chosen() { return Best(Small()).route.server.value; }
  void Answer(const ReadRange& range, Duration time, int times) {
    for (int i = 0; i < times; ++i) {
      const ReadBalancer::Call call = balancer_.Begin(copies_[0], range);
      clock_.Advance(time);
      balancer_.End(call, Outcome::kAnswered);
    }
  }
  void FailAtPrimary() {
    clock_.Advance(Ms(1));
    balancer_.End(balancer_.Begin(copies_[0], Small()), Outcome::kUnreachable);
  }

  ManualClock clock_;
  ReadBalancer balancer_{clock_};
  std::vector<Copy> copies_;
};

TEST_F(ReadBalancerTest, TheOwnHostComesBeforeTheOwnRackAndThatBeforeThePrimary) {
  EXPECT_EQ(Chosen(), 1U);
  copies_[1].distance = Distance::kOwnRack;
  EXPECT_EQ(Chosen(), 2U);
  copies_[2].distance = Distance::kOwnHost;
  EXPECT_EQ(Chosen(), 3U);
  copies_[2].is_slow = true;
  EXPECT_EQ(Chosen(), 2U);
}

TEST_F(ReadBalancerTest, ALongReadIsSpreadInStripesAndAShortOneIsNot) {
  std::string servers;
  for (uint32_t number = 0; number < 12; ++number) {
    const Copy best = Best(Mib(number));
    balancer_.Begin(best, Mib(number));
    servers += std::to_string(best.route.server.value);
  }
  EXPECT_THAT(servers,
              ::testing::AnyOf("111122332233", "111133223322", "111122333322", "111133222233"));
}

TEST_F(ReadBalancerTest, CopiesOnTheOwnHostAreNotSpread) {
  for (Copy& copy : copies_) copy.distance = Distance::kOwnHost;
  for (uint32_t number = 0; number < 12; ++number) balancer_.Begin(copies_[0], Mib(number));
  EXPECT_EQ(Chosen(), 1U);
}

TEST_F(ReadBalancerTest, AGroupThatIsBeingWrittenIsReadAtItsPrimary) {
  copies_[2].distance = Distance::kOwnHost;
  balancer_.PreferPrimary(kGroupId);
  EXPECT_EQ(Chosen(), 1U);
  clock_.Advance(ReadBalancer::kCommitMarkDelay);
  EXPECT_EQ(Chosen(), 3U);
}

TEST_F(ReadBalancerTest, ADiskThatKeepsFailingIsAvoidedForLongerEachTime) {
  FailAtPrimary();
  EXPECT_NE(Chosen(), 1U);
  clock_.Advance(ReadBalancer::kFirstPenalty);
  EXPECT_EQ(Chosen(), 1U);
  FailAtPrimary();
  clock_.Advance(ReadBalancer::kFirstPenalty);
  EXPECT_NE(Chosen(), 1U);
  clock_.Advance(3 * ReadBalancer::kMaxPenalty);
  FailAtPrimary();
  clock_.Advance(ReadBalancer::kFirstPenalty);
  EXPECT_EQ(Chosen(), 1U);
}

TEST_F(ReadBalancerTest, AQueueThatMovesIsNotLateAndOneThatStandsIs) {
  Answer(Mib(0), Ms(40), 30);
  std::vector<ReadBalancer::Call> calls;
  calls.reserve(16);
  for (uint32_t number = 0; number < 16; ++number) {
    calls.push_back(balancer_.Begin(copies_[0], Mib(number)));
  }
  for (size_t number = 0; number < 14; ++number) {
    clock_.Advance(Ms(40));
    EXPECT_GT(balancer_.Patience(calls.back()), Duration::zero());
    balancer_.End(calls[number], Outcome::kAnswered);
  }
  clock_.Advance(Ms(150));
  EXPECT_EQ(balancer_.Patience(calls.back()), Duration::zero());
}

TEST_F(ReadBalancerTest, AReadIsNotLateWhileOtherDisksKeepTheLinkBusy) {
  const ReadBalancer::Call stuck = balancer_.Begin(copies_[0], Mib(0));
  for (uint32_t number = 1; number < 100; ++number) balancer_.Begin(copies_[1], Mib(number));
  clock_.Advance(ReadBalancer::kMaxExtraPatience);
  EXPECT_GT(balancer_.Patience(stuck), Duration::zero());
  clock_.Advance(ReadBalancer::kMaxExtraPatience);
  EXPECT_EQ(balancer_.Patience(stuck), Duration::zero());
}

TEST_F(ReadBalancerTest, ACellIsDecodedBeforeItsDiskCountsAsLate) {
  Answer(Mib(0), Ms(40), 60);
  const ReadBalancer::Call stuck = balancer_.Begin(copies_[0], {Mib(0).chunk, 0, 256U << 10});
  for (uint32_t number = 1; number < 30; ++number) balancer_.Begin(copies_[1], Mib(number));
  EXPECT_GT(balancer_.PatienceForCell(stuck), Duration::zero());
  clock_.Advance(Ms(100));
  EXPECT_EQ(balancer_.PatienceForCell(stuck), Duration::zero());
  EXPECT_GT(balancer_.Patience(stuck), Duration::zero());
}

TEST_F(ReadBalancerTest, WhereAllDisksAreSlowASlowAnswerIsNotLate) {
  Answer(Small(), Ms(300), 30);
  EXPECT_GT(balancer_.Patience(balancer_.Begin(copies_[1], Small())), Ms(900));
  Answer(Small(), Ms(1), 60);
  EXPECT_EQ(balancer_.Patience(balancer_.Begin(copies_[1], Small())), ReadBalancer::kMinPatience);
}

TEST_F(ReadBalancerTest, AnOvertakenDiskIsAvoidedUntilItsLateReadsHaveEnded) {
  const ReadBalancer::Call first = balancer_.Begin(copies_[0], Mib(0));
  const ReadBalancer::Call second = balancer_.Begin(copies_[0], Mib(1));
  balancer_.NoteOvertaken(first);
  clock_.Advance(2 * ReadBalancer::kFirstPenalty);
  EXPECT_NE(Chosen(), 1U);
  balancer_.End(first, Outcome::kAnswered);
  balancer_.End(second, Outcome::kAnswered);
  EXPECT_NE(Chosen(), 1U);
  clock_.Advance(ReadBalancer::kFirstPenalty);
  EXPECT_EQ(Chosen(), 1U);
}

TEST_F(ReadBalancerTest, ReadaheadGrowsWithTheRateOfOtherHosts) {
  Answer(Mib(0), Ms(100), 30);
  EXPECT_EQ(balancer_.ReadAheadBytes(), ReadBalancer::kMinReadAheadBytes);
  Answer(Mib(0), Ms(1), 60);
  EXPECT_EQ(balancer_.ReadAheadBytes(), ReadBalancer::kMaxReadAheadBytes);
}

TEST_F(ReadBalancerTest, AReportHasTheTimeOfUnansweredReadsAndEachReadOnce) {
  Answer(Mib(0), Ms(40), 2);
  balancer_.Begin(copies_[0], Small());
  clock_.Advance(Ms(500));
  v1::ActivityReport report;
  balancer_.Report(report);
  ASSERT_EQ(report.disks_size(), 1);
  EXPECT_EQ(report.disks(0).large().bytes(), 2 * kMib);
  EXPECT_EQ(report.disks(0).large().wait_us(), 80'000U);
  EXPECT_EQ(report.disks(0).small().busy_us(), 500'000U);
  report.Clear();
  balancer_.Report(report);
  EXPECT_EQ(report.disks_size(), 0);
}

TEST_F(ReadBalancerTest, ReadaheadOfAllFilesIsLimitedByTheMeasuredRate) {
  const auto prefetch_all = [&] {
    std::vector<ReadBalancer::Call> calls;
    while (balancer_.MayPrefetch()) calls.push_back(balancer_.Begin(copies_[0], Mib(0)));
    for (const ReadBalancer::Call& call : calls) balancer_.End(call, Outcome::kRefused);
    return calls.size();
  };
  Answer(Mib(0), Ms(1000), 10);
  EXPECT_EQ(prefetch_all(), 4U);
  Answer(Mib(0), Ms(20), 400);
  EXPECT_EQ(prefetch_all(), 100U);
}

TEST_F(ReadBalancerTest, OnASlowLinkFewReadsAskASecondCopyAtATime) {
  Answer(Mib(0), Ms(1000), 10);
  for (uint64_t i = 0; i < ReadBalancer::kMinHedges; ++i) EXPECT_TRUE(balancer_.TryBeginHedge());
  EXPECT_FALSE(balancer_.TryBeginHedge());
  balancer_.EndHedge();
  EXPECT_TRUE(balancer_.TryBeginHedge());
}

}  // namespace
}  // namespace cairn::client
