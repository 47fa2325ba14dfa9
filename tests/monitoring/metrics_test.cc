#include "monitoring/metrics.h"

#include <gmock/gmock.h>

namespace cairn {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(MetricsTest, AnOperationAppearsWithItsDurationsAndErrorsOnceItHasRun) {
  OperationMetrics operations("cairn_test", "tests", "name", {"read", "write", ""});
  operations.Record(0, std::chrono::milliseconds(2), false);
  operations.Record(0, std::chrono::seconds(2), true);
  operations.Record(2, Duration(1), false);
  operations.Record(99, Duration(1), false);
  Scrape scrape;
  scrape.Add(operations);
  const std::string text = scrape.Text();
  EXPECT_THAT(text, HasSubstr("cairn_test_duration_seconds_count{name=\"read\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("cairn_test_duration_seconds_bucket{name=\"read\",le=\"1\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("cairn_test_errors_total{name=\"read\"} 1\n"));
  EXPECT_THAT(text, Not(HasSubstr("name=\"write\"")));
  EXPECT_THAT(text, Not(HasSubstr("name=\"\"")));
}

TEST(MetricsTest, SeriesOfOneNameShareAHeaderAndLabelsAreEscaped) {
  Scrape scrape;
  scrape.AddGauge("cairn_x", "Help.", 1, {{"host", "a"}});
  scrape.AddGauge("cairn_x", "Help.", 2, {{"host", "\"}\n"}});
  EXPECT_THAT(scrape.Text(), HasSubstr("# TYPE cairn_x gauge\ncairn_x{host=\"a\"} 1\n"
                                       "cairn_x{host=\"\\\"}\\n\"} 2\n"));
}

}  // namespace
}  // namespace cairn
