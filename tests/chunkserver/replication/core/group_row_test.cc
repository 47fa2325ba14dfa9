#include "chunkserver/replication/core/group_row.h"

#include <gtest/gtest.h>

#include "tests/chunkserver/replication/core/rows.h"

namespace cairn::rows {
namespace {

TEST(GroupRowTest, TheFirstActiveMemberIsThePrimaryAndTheOtherActiveOnesAreReplicas) {
  const GroupRow row = Row(1, "saal");
  EXPECT_EQ(RoleIn(row, ServerId(1), kStart), OwnRole::kSyncing);
  EXPECT_EQ(RoleIn(row, ServerId(2), kStart), OwnRole::kPrimary);
  EXPECT_EQ(RoleIn(row, ServerId(3), kStart), OwnRole::kReplica);
  EXPECT_EQ(RoleIn(row, ServerId(4), kStart), OwnRole::kNone);
  EXPECT_EQ(RoleIn(row, ServerId(5), kStart), OwnRole::kNone);
}

TEST(GroupRowTest, RuleC2ARestartedServerHasNoRoleUnderItsOldIncarnation) {
  EXPECT_EQ(RoleIn(Row(1, "aa"), kSelf, Incarnation(2)), OwnRole::kNone);
  EXPECT_EQ(RoleIn(Row(1, "aa"), kSecond, Incarnation(2)), OwnRole::kNone);
}

TEST(GroupRowTest, OnlyALaterEpochOrALaterChangeOfTheSameOneReplacesARow) {
  EXPECT_TRUE(Supersedes(Message(2, "a?"), Row(1, "a")));
  EXPECT_TRUE(Supersedes(Message(2, "a"), Row(2, "a?")));
  EXPECT_FALSE(Supersedes(Message(2, "a?"), Row(2, "a")));
  EXPECT_FALSE(Supersedes(Message(2, "a"), Row(2, "a")));
  EXPECT_FALSE(Supersedes(Message(1, "a"), Row(2, "a?")));
}

TEST(GroupRowTest, AMemberObeysOnlyItsPrimary) {
  EXPECT_TRUE(CheckSentByPrimary(Assigned(1, "saa"), kSecond).ok());
  EXPECT_EQ(CheckSentByPrimary(Assigned(1, "saa"), kThird).code(), ErrorCode::kNotPrimary);
  EXPECT_EQ(CheckSentByPrimary(Assigned(1, "sss"), kSecond).code(), ErrorCode::kNotPrimary);
  EXPECT_EQ(CheckSentByPrimary(Assigned(1, "laa"), kSecond).code(), ErrorCode::kStaleEpoch);
}

TEST(GroupRowTest, OnlyMembersAskEachOther) {
  EXPECT_TRUE(CheckSentByMember(Row(1, "as"), kSelf, kSecond).ok());
  EXPECT_FALSE(CheckSentByMember(Row(1, "as"), kSelf, kThird).ok());
  EXPECT_FALSE(CheckSentByMember(Row(1, "-a"), kSelf, kSecond).ok());
}

}  // namespace
}  // namespace cairn::rows
