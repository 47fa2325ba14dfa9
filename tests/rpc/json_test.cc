#include "rpc/json.h"

#include <gtest/gtest.h>

#include "cairn/v1/monitoring.pb.h"

namespace cairn {
namespace {

TEST(JsonTest, HasEveryFieldUnderItsProtoNameAndLargeNumbersAsStrings) {
  v1::ActivityCounts counts;
  counts.set_read_bytes(5);
  EXPECT_EQ(JsonOf(counts).value(), R"({"operations":"0","read_bytes":"5","written_bytes":"0"})");
}

}  // namespace
}  // namespace cairn
