#include <optional>
#include <string>

#include "tests/metaserver/leader/sessions/lease_table_fixture.h"

namespace cairn::testing {
namespace {

class LeaseRangesTest : public LeaseTableTest {
 protected:
  static v1::WriteRange Record(uint64_t number) {
    v1::WriteRange range;
    range.set_begin(number * 100);
    range.set_end(number * 100 + 100);
    return range;
  }
  // Asks as Extend does. The request ends as soon as it has begun.
  void Request(SessionId session, uint64_t record) {
    got_.erase(session);
    if (table_.TryAddRange(session, kThis, Record(record))) {
      got_[session] = "range at once";
      return;
    }
    table_.BeginWritingRange(session, kThis, Record(record), [=, this](const auto&, bool shares) {
      if (!shares) table_.MakeWriter(session, kThis);
      const bool has_range = shares && table_.MakeSharer(session, kThis, Record(record));
      const bool has_file = table_.ModeOf(session, kThis) == v1::LEASE_WRITE;
      got_[session] = std::string(has_range ? "range" : "") + (has_file ? "file" : "");
    });
  }
  std::string Got(SessionId session) { return got_.contains(session) ? got_[session] : "waits"; }
  // A and B get records 0 and 1.
  void Share() {
    Request(kA, 0);
    Request(kB, 1);
    Request(kA, 0);
    Answer(kA);
    ASSERT_EQ(Got(kA), "range");
    ASSERT_EQ(Got(kB), "range");
  }
  bool IsRecalled(SessionId session) { return !asked_[session.value].empty(); }

 private:
  std::map<SessionId, std::string> got_;
};

TEST_F(LeaseRangesTest, MountsThatHandAFileBackAndForthGetAllOfIt) {
  Request(kA, 0);
  EXPECT_EQ(Got(kA), "file");
  Request(kB, 1);
  Answer(kA);
  EXPECT_EQ(Got(kB), "file");
  Request(kA, 2);
  Answer(kB);
  EXPECT_EQ(Got(kA), "file");
  EXPECT_EQ(table_.ranges_granted(), 0u);
}

TEST_F(LeaseRangesTest, SharersWriteCommitAndJoinWithoutARecall) {
  Share();
  Request(kA, 2);
  EXPECT_EQ(Got(kA), "range at once");
  Commit("a", kA, kThis);
  Commit("b", kB, kThis);
  EXPECT_TRUE(Runs("a") && Runs("b"));
  Request(kC, 3);
  EXPECT_EQ(Got(kC), "range");
  EXPECT_FALSE(table_.IsWaiting());
}

TEST_F(LeaseRangesTest, RuleL15AnOverlapWaitsForItsHolderAlone) {
  Share();
  Request(kC, 1);
  EXPECT_EQ(Got(kC), "waits");
  EXPECT_FALSE(IsRecalled(kA));
  Request(kA, 2);
  EXPECT_EQ(Got(kA), "range at once");
  Commit("flush", kB, kThis);
  EXPECT_TRUE(Runs("flush"));
  End("flush");
  Request(kB, 3);
  EXPECT_EQ(Got(kB), "waits") << "its answer would end that range";
  Answer(kB);
  EXPECT_EQ(Got(kC), "range");
  EXPECT_EQ(Got(kB), "range");
}

TEST_F(LeaseRangesTest, RuleL15NobodyCachesASharedFile) {
  table_.Grant(kA, kThis);
  table_.Grant(kC, kThis);
  Request(kA, 0);
  Request(kB, 1);
  Answer(kC);
  EXPECT_EQ(Got(kA), "waits") << "for the recall of its own read lease";
  Answer(kA);
  EXPECT_EQ(Got(kA), "range");
  for (const SessionId session : {kA, kB, kC}) {
    EXPECT_EQ(table_.Grant(session, kThis), v1::LEASE_NONE);
    EXPECT_EQ(table_.TryDelegate(session, kThis), v1::LEASE_NONE);
  }
}

TEST_F(LeaseRangesTest, RuleL15AReadWaitsForEverySharerAndAlsoForItsOwnMount) {
  Share();
  bool settled = false;
  table_.AskWriter(kA, kThis, /*settle=*/true, [&](const auto&) { settled = true; });
  Answer(kB);
  EXPECT_FALSE(settled);
  Answer(kA);
  EXPECT_TRUE(settled);
  EXPECT_EQ(table_.Grant(kA, kThis), v1::LEASE_READ);
}

TEST_F(LeaseRangesTest, AStatGetsTheLargestSizeAndLeavesTheRanges) {
  Share();
  std::optional<uint64_t> size;
  table_.AskWriter(kC, kThis, /*settle=*/false, [&](const auto& told) { size = told.size(); });
  Answer(kB, 200);
  EXPECT_EQ(size, std::nullopt);
  Answer(kA, 100);
  EXPECT_EQ(size, 200u);
  EXPECT_EQ(table_.CountSharers(kThis), 2u);
}

TEST_F(LeaseRangesTest, RuleL7AnAppendingSharerWaitsForTheOthersAndGetsTheFile) {
  Share();
  Write("append", kA, kThis);
  EXPECT_FALSE(Runs("append"));
  EXPECT_FALSE(IsRecalled(kA));
  Answer(kB);
  EXPECT_EQ(table_.ModeOf(kA, kThis), v1::LEASE_WRITE);
  EXPECT_EQ(table_.CountSharers(kThis), 0u);
}

TEST_F(LeaseRangesTest, NobodyJoinsWhileASharerTruncates) {
  Share();
  Change("truncate", kA, {kThis});
  EXPECT_FALSE(Runs("truncate"));
  Answer(kB);
  EXPECT_TRUE(Runs("truncate"));
  Request(kB, 1);
  EXPECT_EQ(Got(kB), "waits");
  End("truncate");
  EXPECT_EQ(Got(kB), "range");
}

TEST_F(LeaseRangesTest, ASharerThatGoesOnAloneGetsTheFileBack) {
  Share();
  Request(kB, 1);
  for (uint64_t i = 1; i <= kRangesInARow; ++i) Request(kA, 2 * i);
  EXPECT_EQ(Got(kA), "range at once");
  Request(kA, 3);
  Answer(kB);
  EXPECT_EQ(Got(kA), "file");
}

TEST_F(LeaseRangesTest, SharersThatHaveUsedTheirSharesFlushSideBySide) {
  constexpr uint64_t kSharers = 256;
  Share();
  for (uint64_t id = 4; id < kSharers + 2; ++id) {
    table_.Admit(SessionId(id));
    Request(SessionId(id), id);
  }
  for (uint64_t i = 0; i <= kMaxRangesOfFile / kSharers; ++i) {
    Request(kA, 1000 + 2 * i);
    Request(kB, 1001 + 2 * i);
  }
  EXPECT_TRUE(IsRecalled(kA) && IsRecalled(kB));
  Answer(kB);
  Answer(kA);
  EXPECT_EQ(Got(kA), "range");
  EXPECT_EQ(Got(kB), "range");
}

TEST_F(LeaseRangesTest, ALastCommitFreesTheRangesUnlessTheyAreBeingRecalled) {
  Share();
  table_.StopWriting(kA, kThis);
  Request(kC, 0);
  EXPECT_EQ(Got(kC), "range");
  Request(kA, 1);
  table_.StopWriting(kB, kThis);
  EXPECT_EQ(Got(kA), "waits");
  Answer(kB);
  EXPECT_EQ(Got(kA), "range");
}

TEST_F(LeaseRangesTest, RuleL1TheRangesOfADeadSharerPassOnOnlyAfterItsFence) {
  Share();
  gone_ = kB;
  Request(kC, 1);
  EXPECT_THAT(TickAfter(timing::kRecallClosed), ::testing::ElementsAre(kB));
  EXPECT_EQ(Got(kC), "waits");
  table_.Drop(kB);
  EXPECT_EQ(Got(kC), "range");
}

TEST_F(LeaseRangesTest, RuleM8ANewLeaderGrantsNoRangeBesideThoseThatItDoesNotKnow) {
  table_.Restore(Term(7), {}, {{kC, kThis}}, {}, {{kA, kThis}, {kB, kThis}});
  EXPECT_EQ(table_.ModeOf(kA, kThis), v1::LEASE_NONE);
  Request(kA, 5);
  Answer(kB);
  EXPECT_EQ(table_.TryAddRange(kA, kThis, Record(5)), std::nullopt) << "C is not fenced yet";
  EXPECT_EQ(Got(kA), "waits");
  table_.Drop(kC);
  EXPECT_EQ(Got(kA), "file");
}

}  // namespace
}  // namespace cairn::testing
