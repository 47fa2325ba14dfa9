#include "chunkserver/replication/group/group_registry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/chunkserver/replication/group/registry_fixture.h"

namespace cairn::rows {
namespace {

using GroupRegistryTest = RegistryFixture;

TEST_F(GroupRegistryTest, NeitherUnknownGroupsNorThoseOfOthersTakeMemory) {
  EXPECT_EQ(groups_.BeginOperation(PgId(77), Epoch(1)).error().code(), ErrorCode::kStaleEpoch);
  Follow(1, "-aa");
  EXPECT_THAT(groups_.List(), testing::IsEmpty());
  Follow(2, "saa");
  EXPECT_THAT(groups_.List(), testing::ElementsAre(groups_.Find(kId)));
}

TEST_F(GroupRegistryTest, RuleC6ALaterEpochWaitsForAnOperationAndRefusesFurtherOnes) {
  Follow(1, "aa");
  {
    const Result<EpochOperation> operation = groups_.BeginOperation(kId, Epoch(1));
    ASSERT_TRUE(operation.has_value());
    Follow(2, "aa");
    EXPECT_FALSE(group().barrier().WaitForOlder(Epoch(2), Now()));
  }
  EXPECT_FALSE(groups_.BeginOperation(kId, Epoch(1)).has_value());
  EXPECT_TRUE(group().barrier().WaitForOlder(Epoch(2), Now()));
}

TEST_F(GroupRegistryTest, RuleC1NoOperationBeginsWithoutALease) {
  Follow(1, "aa");
  table_.Revoke("a test");
  EXPECT_EQ(groups_.BeginOperation(kId, Epoch(1)).error().code(), ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace cairn::rows
