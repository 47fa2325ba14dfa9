#include "metaserver/runtime/map_cache.h"

#include "tests/metaserver/leader/disks/cluster_fixture.h"

namespace cairn {
namespace {

using MapCacheTest = ClusterFixture;

TEST_F(MapCacheTest, KeptUpRowByRowItEqualsOneThatIsLoaded) {
  Build(4, 3);
  Kill(2);
  Pass(35s);
  ASSERT_THAT(Restart(3), IsOk());
  Pass(1s);
  const auto kept = Map();
  const auto loaded = *MapCache(state_).Get();
  EXPECT_EQ(kept->version, loaded->version);
  ASSERT_EQ(kept->groups.size(), loaded->groups.size());
  for (const auto& [id, group] : loaded->groups) {
    EXPECT_EQ(kept->groups.at(id).SerializeAsString(), group.SerializeAsString());
    EXPECT_EQ(kept->groups.VersionOf(id), group.changed_at());
  }
  for (const auto& [id, server] : loaded->servers) {
    EXPECT_EQ(kept->servers.at(id).SerializeAsString(), server.SerializeAsString());
    EXPECT_EQ(kept->groups_by_disk.at(id), loaded->groups_by_disk.at(id));
  }
}

TEST_F(MapCacheTest, AChangeParsesNoOtherRow) {
  Build(3, 3);
  const auto before = Map();
  ASSERT_THAT(Restart(1), IsOk());
  EXPECT_EQ(Map()->FindGroup(PgId(1)), before->FindGroup(PgId(1)));
  EXPECT_EQ(Map()->FindServer(ServerId(2)), before->FindServer(ServerId(2)));
}

TEST_F(MapCacheTest, ReadsAgainOnlyAfterAChange) {
  Build(3, 3);
  const auto before = Map();
  EXPECT_EQ(Map(), before);
  ASSERT_THAT(Restart(1), IsOk());
  EXPECT_NE(Map(), before);
  EXPECT_EQ(before->FindServer(ServerId(1))->incarnation(), 1u);  // a snapshot stays as it is
  EXPECT_EQ(Map()->FindServer(ServerId(1))->incarnation(), 2u);
}

TEST_F(MapCacheTest, FindsWhatIsThereAndNothingElse) {
  Build(3, 3);
  EXPECT_NE(Map()->FindPool(PoolId(0)), nullptr);
  EXPECT_EQ(Map()->FindPool(PoolId(9)), nullptr);
  EXPECT_EQ(Map()->FindGroup(PgId(100000)), nullptr);
  EXPECT_EQ(Map()->FindServer(ServerId(9)), nullptr);
}

}  // namespace
}  // namespace cairn
