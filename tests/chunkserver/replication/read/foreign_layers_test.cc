#include "chunkserver/replication/read/foreign_layers.h"

#include "tests/chunkserver/replication/move_fixture.h"

namespace cairn {
namespace {

class ForeignLayersTest : public MovesTest, public testing::WithParamInterface<uint32_t> {
 protected:
  static constexpr uint64_t kTop = 30;

  v1::BaseLayer PutBase(const std::string& bytes) {
    if (GetParam() == kCodedPool) return cluster_.PutCoded(kLayer, bytes);
    cluster_.Put(kLayer, GetParam(), 0, bytes);
    return Layer(kLayer, GetParam());
  }
};

TEST_P(ForeignLayersTest, APartialWriteToTheTopIsCompletedFromTheBase) {
  MoveCluster::Route route = cluster_.ToTop(kTop, {PutBase(bytes_)});
  route.must_exist = true;
  std::string shown = bytes_;
  EXPECT_TRUE(Shows(route, shown));
  for (const auto& [offset, size] : std::vector<std::pair<uint32_t, uint32_t>>{
           {10, 5}, {12, kBlockSize}, {kCellBytes - 1, 2}, {kMiB, kBlockSize}, {90'000, 50'000}}) {
    const std::string patch = Noise(size, offset);
    ASSERT_THAT(cluster_.Write(route, offset, patch), IsOk());
    EXPECT_TRUE(Shows(route, shown.replace(offset, size, patch))) << offset;
  }
  EXPECT_EQ(ValueOf(cluster_.store(kB).PresentBlocks(ChunkOf(kTop))), 19u);
}

TEST_P(ForeignLayersTest, TheBlockMapJoinsTheLayers) {
  const v1::BaseLayer base = PutBase(Block('a') + Block('\0') + Block('a') + Block('a'));
  EXPECT_EQ(ValueOf(cluster_.MapBlocks(cluster_.ToFrozen({base}), 7)), "x.xx...");
  const MoveCluster::Route route = cluster_.ToTop(kTop, {base});
  ASSERT_THAT(cluster_.Write(route, 2 * kBlockSize, Block('\0')), IsOk());
  ASSERT_THAT(cluster_.Write(route, 5 * kBlockSize, "b"), IsOk());
  EXPECT_EQ(ValueOf(cluster_.MapBlocks(route, 7)), "x..x.x.");
}

TEST_P(ForeignLayersTest, ALengthOrACursorHidesTheBase) {
  v1::BaseLayer base = PutBase(bytes_);
  base.set_length(MoveCluster::kChunkStart + kBlockSize + 9);
  std::string shown = bytes_.substr(0, kBlockSize + 9);
  shown.resize(size_t{3} * kBlockSize);
  EXPECT_TRUE(Shows(cluster_.ToTop(kTop, {base}), shown));
  EXPECT_TRUE(Shows(cluster_.ToFrozen({base}), shown));
  base.set_end_chunk(MoveCluster::kIndex);
  EXPECT_EQ(ValueOf(cluster_.Read(cluster_.ToTop(kTop, {base}), kBlockSize)), "");
}

TEST_P(ForeignLayersTest, RuleE8ASilentBaseIsAnErrorUnlessTheTopHasTheBlocks) {
  const v1::BaseLayer base = PutBase(bytes_);
  cluster_.Put(kTop, kFirstPool, 0, Block('t'));
  for (uint32_t server = 4; server <= 6; ++server) cluster_.SetReachable(ServerId(server), false);
  const MoveCluster::Route route = cluster_.ToTop(kTop, {base});
  EXPECT_TRUE(Shows(route, Block('t')));
  EXPECT_THAT(cluster_.Read(route, kMiB), StatusIs(ErrorCode::kUnavailable));
}

TEST_P(ForeignLayersTest, ATokenOfAnEarlierEraIsRefused) {
  const v1::BaseLayer base = PutBase(bytes_);
  cluster_.TellEra(1, 1);
  for (const auto& route : {cluster_.ToTop(kTop, {base}), cluster_.ToFrozen({base})}) {
    EXPECT_THAT(cluster_.Read(route, kBlockSize), StatusIs(ErrorCode::kTokenRefused));
  }
}

INSTANTIATE_TEST_SUITE_P(Base, ForeignLayersTest,
                         testing::Values(MoveCluster::kSecondPool, MoveCluster::kCodedPool));

}  // namespace
}  // namespace cairn
