#include "metaserver/reports/health/certificate_health.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

std::vector<v1::HealthItem> JudgedWithDaysLeft(int64_t days, size_t count = 1) {
  v1::CertificateExpiry expiry;
  expiry.set_file("/tls/a.crt");
  expiry.set_not_after(2'000'000'000);
  const std::vector<CertificateInUse> all(count, CertificateInUse{"metaserver 1", expiry});
  return DiagnoseCertificates(all, {expiry.not_after() - days * 24 * 3600, 0});
}

TEST(CertificateHealthTest, WarnsFourWeeksAheadAndIsAnErrorAfterTheEnd) {
  EXPECT_TRUE(JudgedWithDaysLeft(29).empty());
  const v1::HealthItem item = JudgedWithDaysLeft(28).at(0);
  EXPECT_EQ(item.code(), "CERT_EXPIRING");
  EXPECT_EQ(item.severity(), "warning");
  EXPECT_EQ(item.subject(), "metaserver 1");
  EXPECT_THAT(item.text(), ::testing::StartsWith("/tls/a.crt expires on 2033-05-18 03:33 UTC"));
  EXPECT_EQ(JudgedWithDaysLeft(-1).at(0).severity(), "error");
}

TEST(CertificateHealthTest, AnOlderServerThatReportsNothingIsNotListed) {
  EXPECT_TRUE(DiagnoseCertificates({CertificateInUse()}, {1000, 0}).empty());
}

TEST(CertificateHealthTest, ALongListEndsWithACount) {
  EXPECT_EQ(JudgedWithDaysLeft(1, 130).at(100).text(), "30 more not shown");
}

}  // namespace
}  // namespace cairn
