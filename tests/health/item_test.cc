#include "health/item.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

using ::testing::HasSubstr;

TEST(HealthItemTest, AnItemHasTheNameAndTheSeverityOfItsCode) {
  const v1::HealthItem item = MakeHealthItem(HealthCode::kLastCopy, "subject", "text");
  EXPECT_EQ(item.code(), "LAST_COPY");
  EXPECT_EQ(item.severity(), "error");
  EXPECT_EQ(MakeHealthItem(HealthCode::kWritesLost, "", "").severity(), "warning");
}

TEST(HealthItemTest, ACodeWithTwoSeveritiesIsAWarningUntilItIsRaised) {
  const v1::HealthItem item = MakeHealthItem(HealthCode::kCertExpiring, "", "");
  EXPECT_EQ(item.severity(), "warning");
  EXPECT_EQ(AsError(item).severity(), "error");
}

TEST(HealthItemTest, AdviceIsPlainTextAndACodeOfANewerReleaseHasNone) {
  EXPECT_THAT(HealthAdvice("CERT_EXPIRING"), HasSubstr("Run 'cairn tls renew'"));
  EXPECT_THAT(HealthAdvice("CERT_EXPIRING"), HasSubstr("Manual: operations/certificates.md"));
  EXPECT_EQ(HealthAdvice("NEWER"), "");
}

TEST(HealthItemTest, TheWorstItemGivesTheHeadline) {
  HealthItems items;
  *items.Add() = MakeHealthItem(HealthCode::kClockSkew, "", "");
  EXPECT_EQ(HealthHeadline(items), "");
  *items.Add() = MakeHealthItem(HealthCode::kUnderReplicated, "", "");
  *items.Add() = MakeHealthItem(HealthCode::kLastCopy, "", "");
  EXPECT_EQ(HealthHeadline(items), "Some data is down to its last copy.");
}

TEST(HealthItemTest, UsersSeeTheWorstSeverityOfEachClusterProblemAndNoPath) {
  HealthItems items;
  *items.Add() = AsError(MakeHealthItem(HealthCode::kCertExpiring, "/secret", "/secret"));
  *items.Add() = MakeHealthItem(HealthCode::kCertExpiring, "", "");
  *items.Add() = MakeHealthItem(HealthCode::kQuotaFull, "/secret", "");
  const HealthItems shown = SummarizeForUsers(items);
  ASSERT_EQ(shown.size(), 1);
  EXPECT_EQ(shown[0].severity(), "error");
  EXPECT_THAT(shown[0].DebugString(), ::testing::Not(HasSubstr("secret")));
}

TEST(HealthItemTest, ACodeOfANewerReleaseConcernsTheClusterAndAQuotaDoesNot) {
  HealthItems items;
  *items.Add() = MakeHealthItem(HealthCode::kQuotaFull, "", "");
  items.Add()->set_code("NEWER");
  KeepClusterItems(items);
  ASSERT_EQ(items.size(), 1);
  EXPECT_EQ(items[0].code(), "NEWER");
}

}  // namespace
}  // namespace cairn
