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

}  // namespace
}  // namespace cairn
