#include "metaserver/leader/group/metaserver_findings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace cairn {
namespace {

std::vector<std::string> CodesOfFindings(const RaftNodeStatus& status) {
  std::vector<std::string> codes;
  for (const v1::HealthItem& item : FindingsOf(status)) codes.push_back(item.code());
  return codes;
}

TEST(MetaserverFindingsTest, LostEntriesAreReportedOnceTheyAreBack) {
  RaftNodeStatus status;
  EXPECT_THAT(CodesOfFindings(status), ::testing::IsEmpty());
  status.core.has_lost_entries = status.core.recovering = true;
  EXPECT_THAT(CodesOfFindings(status), ::testing::IsEmpty());
  status.core.recovering = false;
  EXPECT_THAT(CodesOfFindings(status), ::testing::ElementsAre("META_DAMAGED"));
}

TEST(MetaserverFindingsTest, DamagedFilesAreReportedAndUnreadableRowsAskForAReplacement) {
  FoundDamage found;
  EXPECT_THAT(FindingsOf({}, &found), ::testing::IsEmpty());
  const auto said = [&] {
    const std::vector<v1::HealthItem> items = FindingsOf({}, &found);
    return items.size() == 1 ? items[0].code() + " " + items[0].text() : "";
  };
  found.lost_records = true;
  EXPECT_THAT(said(), ::testing::ContainsRegex("META_DAMAGED .*was resynchronized"));
  found.unreadable_rows = true;
  EXPECT_THAT(said(), ::testing::ContainsRegex("META_DAMAGED .*replace this metaserver"));
}

TEST(MetaserverFindingsTest, AConflictIsAnErrorThatSaysWhy) {
  RaftNodeStatus status;
  status.core.conflict = raft::Conflict{raft::Conflict::Kind::kDiverged, ServerId(2)};
  status.trouble = "why";
  const std::vector<v1::HealthItem> items = FindingsOf(status);
  ASSERT_EQ(items.size(), 1U);
  EXPECT_EQ(items[0].code() + " " + items[0].severity() + " " + items[0].text(),
            "META_CONFLICT error why");
}

TEST(MetaserverFindingsTest, TheOriginalReportsItsClone) {
  RaftNodeStatus status;
  status.hears_clone = true;
  EXPECT_THAT(CodesOfFindings(status), ::testing::ElementsAre("META_CLONED"));
}

}  // namespace
}  // namespace cairn
