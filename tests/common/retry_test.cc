#include "common/retry.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <set>

#include "common/exit_code.h"

namespace cairn {
namespace {

using CodeSet = std::set<ErrorCode>;

// Also tries numbers that no release has assigned.
CodeSet CodesWhere(bool (*question)(ErrorCode)) {
  CodeSet codes;
  for (uint16_t number = 0; number < 200; ++number) {
    if (const auto code = static_cast<ErrorCode>(number); question(code)) codes.insert(code);
  }
  return codes;
}

TEST(Retry, EachQuestionOfAMountExtendsThePreviousOne) {
  CodeSet codes = {ErrorCode::kUnavailable, ErrorCode::kDeadlineExceeded};
  EXPECT_EQ(CodesWhere(IsUnreachable), codes);
  codes.insert(ErrorCode::kNotLeader);
  EXPECT_EQ(CodesWhere(IsTransient), codes);
  codes.insert(ErrorCode::kBusy);
  EXPECT_EQ(CodesWhere(MayRetryUnchanged), codes);
  codes.insert({ErrorCode::kStaleEpoch, ErrorCode::kNotPrimary, ErrorCode::kBelowMinActive,
                ErrorCode::kUnknownSession, ErrorCode::kUnauthenticated});
  EXPECT_EQ(CodesWhere(IsOutage), codes);
  codes.insert({ErrorCode::kStaleGeneration, ErrorCode::kTokenRefused, ErrorCode::kFenced});
  EXPECT_EQ(CodesWhere(IsRetryable), codes);
}

TEST(Retry, AServerTreatsACancelledCallAsUnanswered) {
  CodeSet codes = {ErrorCode::kUnavailable, ErrorCode::kDeadlineExceeded, ErrorCode::kCancelled};
  EXPECT_EQ(CodesWhere(IsPeerUnreachable), codes);
  codes.insert(ErrorCode::kNotLeader);
  EXPECT_EQ(CodesWhere(IsPeerOutcomeUnknown), codes);
  codes.insert(ErrorCode::kBusy);
  EXPECT_EQ(CodesWhere(MayRetryPeerCall), codes);
}

TEST(Retry, APeerWithAnotherMapOrOlderWorkIsOnlyLagging) {
  EXPECT_EQ(CodesWhere(IsPeerLagging),
            (CodeSet{ErrorCode::kStaleEpoch, ErrorCode::kNotPrimary, ErrorCode::kBusy}));
}

TEST(Retry, AResourceInUseIsFinalButLooksLikeABusyServerToPrograms) {
  EXPECT_EQ(RetryClassOf(ErrorCode::kInUse), RetryClass::kFinal);
  EXPECT_EQ(static_cast<int>(ErrorCode::kBusy), 20);  // Every release retries this number.
  for (const ErrorCode code : {ErrorCode::kBusy, ErrorCode::kInUse}) {
    EXPECT_EQ(ErrnoFromCode(code), EBUSY);
    EXPECT_EQ(ExitCodeOf(Status(code, "")), ExitCode::kRefused);
  }
}

}  // namespace
}  // namespace cairn
