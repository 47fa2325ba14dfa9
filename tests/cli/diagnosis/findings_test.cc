#include "cli/diagnosis/findings.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

namespace cairn {
namespace {

std::string DiagnosedCodes(const std::string& fields) {
  v1::MountReport report;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(
      "interval_ms: 1000 leader: 'm' " + fields, &report));
  ExplainWaitingCalls(report);
  std::string codes;
  for (const DoctorFinding& finding : DiagnoseMount(report, 1000)) codes += finding.code + " ";
  return codes;
}

TEST(DoctorFindingsTest, AnUnreachableServerComesFirstOnlyIfRequestsWaitForIt) {
  const std::string lock = "waiting { cause: LOCK waited_us: 2000000 } ";
  EXPECT_EQ(DiagnosedCodes(lock + "servers { error: 'refused' }"), "LOCK_HELD SERVER_UNREACHABLE ");
  EXPECT_EQ(DiagnosedCodes(lock + "servers { error: 'refused' waiting_share: 1 }"),
            "SERVER_UNREACHABLE LOCK_HELD ");
}

TEST(DoctorFindingsTest, ASaturatedFastLinkIsOnlyBusy) {
  EXPECT_EQ(DiagnosedCodes("transfer_share: 1 servers { sent_bytes: 115000000 }"), "");
  EXPECT_EQ(DiagnosedCodes("transfer_share: 1 servers { sent_bytes: 11500000 }"), "SLOW_LINK ");
}

TEST(DoctorFindingsTest, SlowSyncsBlameTheMetaserverOnlyWhileChunkserversAreIdle) {
  const std::string slow =
      "operations { operation: 'fsync' stats { p50_us: 900000 } } "
      "servers { address: 'm' is_metaserver: true waiting_share: 1 } ";
  EXPECT_EQ(DiagnosedCodes(slow), "SLOW_METASERVER ");
  EXPECT_EQ(DiagnosedCodes(slow + "servers { waiting_share: 0.9 }"), "");
  EXPECT_EQ(DiagnosedCodes("operations { stats { requests: 3 p50_us: 900000 } } "
                           "servers { waiting_share: 0.9 }"),
            "SLOW_CHUNKSERVER ");
}

TEST(DoctorFindingsTest, AnExpiredCertificateExplainsAMissingLeader) {
  EXPECT_EQ(DiagnosedCodes("leader_error: 'x' certificate { not_after: 9 }"),
            "CERTIFICATE NO_LEADER ");
}

}  // namespace
}  // namespace cairn
