#include "rpc/rights.h"

#include <gmock/gmock.h>

#include "rpc/method_table.h"

namespace cairn {
namespace {

std::vector<v1::Method> MethodsCalled(std::string_view prefix) {
  std::vector<v1::Method> methods;
  for (int number = 1; number <= v1::Method_MAX; ++number) {
    if (!v1::Method_IsValid(number) || !v1::Method_Name(number).starts_with(prefix)) continue;
    methods.push_back(static_cast<v1::Method>(number));
  }
  return methods;
}

std::vector<v1::Method> AllowedTo(v1::Role role, std::string_view prefix) {
  std::vector<v1::Method> methods = MethodsCalled(prefix);
  std::erase_if(methods, [role](v1::Method method) { return !RoleMayCall(role, method); });
  return methods;
}

TEST(RightsTest, EveryMethodHasARow) {
  for (const v1::Method method : MethodsCalled("")) {
    EXPECT_TRUE(RoleMayCall(v1::ROLE_METASERVER, method) ||
                RoleMayCall(v1::ROLE_CHUNKSERVER, method) || RoleMayCall(v1::ROLE_ADMIN, method))
        << v1::Method_Name(method) << " is missing in rpc/method_table.cc";
  }
}

TEST(RightsTest, LocalUsersReachOnlyTheNamespaceOfAMetaserver) {
  for (const v1::Method method : MethodsCalled("")) {
    const std::string& name = v1::Method_Name(method);
    const bool allowed = name.starts_with("METADATA_") || name.starts_with("FILES_");
    EXPECT_EQ(TraitsOf(method).Allows(MethodTraits::kLocalUsers), allowed) << name;
  }
}

TEST(RightsTest, RuleM6OnlyTheLeaderAnswersMountsAndChunkservers) {
  for (const char* service : {"METADATA_", "CLUSTER_"}) {
    for (const v1::Method method : MethodsCalled(service)) {
      // A Peek tells how old its answer is (rule F3).
      EXPECT_EQ(TraitsOf(method).served_by == MethodTraits::ServedBy::kLeader,
                method != v1::METADATA_FIND_LEADER && method != v1::METADATA_PEEK)
          << v1::Method_Name(method);
    }
  }
}

TEST(RightsTest, ACertificateWithoutARoleCallsEverything) {
  EXPECT_EQ(AllowedTo(v1::ROLE_NONE, ""), MethodsCalled(""));
}

TEST(RightsTest, AClientOnlyLooksAtTheCluster) {
  EXPECT_THAT(AllowedTo(v1::ROLE_CLIENT, "ADMIN_"),
              testing::ElementsAre(v1::ADMIN_GET_STATUS, v1::ADMIN_GET_HEALTH,
                                   v1::ADMIN_LIST_METASERVERS, v1::ADMIN_GET_REPAIR));
  EXPECT_EQ(AllowedTo(v1::ROLE_ADMIN, "ADMIN_"), MethodsCalled("ADMIN_"));
}

TEST(RightsTest, MountsUseFilesButDoNotSpeakAsServers) {
  for (const v1::Role role : {v1::ROLE_CLIENT, v1::ROLE_ADMIN}) {
    EXPECT_EQ(AllowedTo(role, "METADATA_"), MethodsCalled("METADATA_"));
    EXPECT_THAT(AllowedTo(role, "CHUNK_"), testing::ElementsAre(v1::CHUNK_READ, v1::CHUNK_WRITE,
                                                                v1::CHUNK_SYNC, v1::CHUNK_MAP));
    EXPECT_THAT(AllowedTo(role, "CLUSTER_"), testing::IsEmpty());
    EXPECT_THAT(AllowedTo(role, "RAFT_"), testing::IsEmpty());
  }
}

TEST(RightsTest, AChunkserverNeitherVotesNorMounts) {
  EXPECT_THAT(AllowedTo(v1::ROLE_CHUNKSERVER, "RAFT_"), testing::IsEmpty());
  EXPECT_THAT(AllowedTo(v1::ROLE_CHUNKSERVER, "METADATA_"), testing::IsEmpty());
}

}  // namespace
}  // namespace cairn
