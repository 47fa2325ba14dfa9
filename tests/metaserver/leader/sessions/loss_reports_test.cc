#include "metaserver/leader/sessions/loss_reports.h"

#include <chrono>
#include <string>

#include "common/cluster_version.h"
#include "tests/metaserver/api/metadata/service_test.h"

namespace cairn::testing {
namespace {

class LossReportsTest : public ServiceTest {
 protected:
  using Verdict = LossReports::Verdict;

  LossReportsTest() {
    loss_.set_number(1);
    loss_.set_files(2);
    loss_.add_causes(v1::MountLoss::CAUSE_NO_SPACE);
    loss_.add_paths("/secret\x1b[2J\xff");
  }
  bool Report(uint64_t session) {
    v1::RenewSessionRequest request;
    request.set_session(session);
    *request.mutable_loss() = loss_;
    return Ask<v1::RenewSessionResponse>(v1::METADATA_RENEW_SESSION, request)->loss_recorded();
  }
  uint64_t Events() { return LoadState(*state_->View())->next_event(); }

  v1::MountLoss loss_;
};

TEST_F(LossReportsTest, AReportBecomesOneEventHoweverOftenItIsSent) {
  const uint64_t session = OpenSession("mount");
  const uint64_t before = Events();
  EXPECT_TRUE(Report(session));
  EXPECT_TRUE(Report(session));
  EXPECT_EQ(Events(), before + 1);
  loss_.set_number(2);
  EXPECT_TRUE(Report(session));
  EXPECT_EQ(Events(), before + 2);
}

TEST_F(LossReportsTest, PathsAreHarmlessAndBoundedAndStayOutOfTheText) {
  for (int i = 0; i < 100; ++i) loss_.add_paths(std::string(4000, 'x') + "/name");
  const v1::EventRecord event = DescribeMountLoss(loss_, {}, kFaultRecordsClusterVersion);
  EXPECT_EQ(event.text(), "it lost writes or changes of 2 files: a disk was full");
  EXPECT_EQ(event.paths(0), "/secret?[2J?");
  EXPECT_TRUE(event.paths(1).ends_with("/name"));
  EXPECT_LT(event.ByteSizeLong(), 3000U);
}

TEST_F(LossReportsTest, AClusterThatMayGoBackToAnOlderReleaseStoresNoPaths) {
  EXPECT_EQ(DescribeMountLoss(loss_, {}, kFaultRecordsClusterVersion - 1).paths_size(), 0);
}

TEST_F(LossReportsTest, AnOrdinaryUserCannotFloodTheEventsWithNewSessions) {
  LossReports reports;
  const BootTime now{std::chrono::hours(1)};
  EXPECT_EQ(reports.Admit(SessionId(1), 1000, 1, now), Verdict::kRecord);
  EXPECT_EQ(reports.Admit(SessionId(2), 1000, 1, now), Verdict::kLater);
  EXPECT_EQ(reports.Admit(SessionId(3), std::nullopt, 1, now), Verdict::kRecord);
  EXPECT_EQ(reports.Admit(SessionId(2), 1000, 1, now + std::chrono::minutes(1)), Verdict::kRecord);
}

TEST_F(LossReportsTest, AReportThatWasNotCommittedIsAdmittedAgain) {
  LossReports reports;
  EXPECT_EQ(reports.Admit(SessionId(1), std::nullopt, 1, {}), Verdict::kRecord);
  EXPECT_EQ(reports.Admit(SessionId(1), std::nullopt, 1, {}), Verdict::kLater);
  reports.OnOutcome(SessionId(1), /*recorded=*/false);
  EXPECT_EQ(reports.Admit(SessionId(1), std::nullopt, 1, {}), Verdict::kRecord);
}

}  // namespace
}  // namespace cairn::testing
