#include "chunkserver/replication/core/member_failures.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

class MemberFailuresTest : public testing::Test {
 protected:
  bool IsReported(ErrorCode code, int milliseconds) {
    return failures_.NoteFailure(kSecond, Status(code, ""),
                                 BootTime{std::chrono::milliseconds(milliseconds)});
  }
  MemberFailures failures_;
};

TEST_F(MemberFailuresTest, AFailureThatCannotPassIsReportedAtOnceAndThenOnceASecond) {
  EXPECT_TRUE(IsReported(ErrorCode::kCorruption, 0));
  EXPECT_FALSE(IsReported(ErrorCode::kCorruption, 999));
  EXPECT_TRUE(IsReported(ErrorCode::kCorruption, 1000));
}

TEST_F(MemberFailuresTest, AFailureThatMayPassIsReportedAfterTwoSecondsWithoutAnAnswer) {
  for (const ErrorCode code : {ErrorCode::kUnavailable, ErrorCode::kBusy, ErrorCode::kNoSpace}) {
    failures_.NoteAnswer(kSecond);
    EXPECT_FALSE(IsReported(code, 0));
    EXPECT_FALSE(IsReported(code, 1999));
    EXPECT_TRUE(IsReported(code, 2000));
  }
}

TEST(MemberExcuseTest, RuleC7BeingBusyIsNoExcuseForEver) {
  MemberFailures failures;
  const ServerId member(2);
  const BootTime start{std::chrono::hours(1)};
  failures.NoteFailure(member, Status(ErrorCode::kDeadlineExceeded, ""), start);
  EXPECT_FALSE(failures.IsPastExcuse(member, start + MemberFailures::kExcusedFor / 2));
  EXPECT_TRUE(failures.IsPastExcuse(member, start + MemberFailures::kExcusedFor));
  failures.NoteAnswer(member);
  EXPECT_FALSE(failures.IsPastExcuse(member, start + MemberFailures::kExcusedFor));
}

}  // namespace
}  // namespace cairn::rows
