#include "chunkserver/replication/write/move_path.h"

#include "tests/chunkserver/replication/move_fixture.h"
#include "tests/common/equal_crcs.h"

namespace cairn {
namespace {

class MovePathTest : public MovesTest {
 protected:
  v1::BaseLayer Move(uint64_t id, uint32_t pool, const std::vector<v1::BaseLayer>& sources,
                     bool is_lowest = true) {
    v1::FoldChunksRequest request = cluster_.MakeMove(id, pool, sources);
    request.mutable_move()->set_is_lowest(is_lowest);
    moved_blocks_ = ValueOf(cluster_.Run(request)).moved_blocks();
    v1::BaseLayer layer = Layer(id, pool);
    layer.set_generation(request.move().generation());
    return layer;
  }

  uint32_t moved_blocks_ = 0;
  const v1::BaseLayer source_ = Layer(10, kFirstPool);
};

TEST_F(MovePathTest, GivesEveryReplicaOfAnotherPoolTheChunk) {
  cluster_.Put(10, kFirstPool, 0, bytes_);
  MoveCluster::Route route = cluster_.ToFrozen({Move(kLayer, kSecondPool, {source_})});
  EXPECT_EQ(moved_blocks_, bytes_.size() / kBlockSize);
  EXPECT_TRUE(Shows(route, bytes_));
  for (const ServerId server : {ServerId(4), ServerId(5), ServerId(6)}) {
    cluster_.CutPower(server);
    const auto read = cluster_.store(server).FetchBlocks(ChunkOf(kLayer), 0, kMiB / kBlockSize);
    EXPECT_TRUE(ValueOf(read).data.view() == bytes_.substr(0, kMiB));
  }
}

TEST_F(MovePathTest, CodesAWholeChunkAndCopiesItBackAndCanBeRepeated) {
  const std::string whole = Noise(MoveCluster::kChunkBytes);
  cluster_.Put(10, kFirstPool, 0, whole);
  for (int round = 0; round < 2; ++round) {
    const v1::BaseLayer coded = Move(kLayer, kCodedPool, {source_});
    EXPECT_TRUE(Shows(cluster_.ToFrozen({coded}), whole));
    EXPECT_TRUE(Shows(cluster_.ToFrozen({Move(30, kSecondPool, {coded})}), whole));
  }
  const auto blocks =
      cluster_.store(cluster_.ServerOfPart(1)).PresentBlocks(MoveCluster::PartId(kLayer, 1));
  EXPECT_EQ(ValueOf(blocks), whole.size() / kBlockSize / 4);
}

TEST_F(MovePathTest, MergesTwoSourcesAndAppliesTheirCuts) {
  const v1::BaseLayer lower = CutAt(cluster_.PutCoded(9, bytes_), kCellBytes + 100);
  const std::string patch = Noise(size_t{3} * kBlockSize, 2);
  for (const uint32_t offset : {kBlockSize, 5 * kMiB}) cluster_.Put(10, kFirstPool, offset, patch);
  const v1::BaseLayer upper = CutAt(source_, (5 * kMiB) + kBlockSize + 7);

  std::string merged = bytes_.substr(0, kCellBytes + 100);
  merged.resize(size_t{6} * kMiB);
  merged.replace(kBlockSize, patch.size(), patch);
  merged.replace(size_t{5} * kMiB, kBlockSize + 7, patch.substr(0, kBlockSize + 7));
  EXPECT_TRUE(Shows(cluster_.ToFrozen({upper, lower}), merged));
  for (const uint32_t pool : {kCodedPool, kSecondPool}) {
    EXPECT_TRUE(Shows(cluster_.ToFrozen({Move(kLayer + pool, pool, {upper, lower})}), merged));
    EXPECT_EQ(moved_blocks_, kCellBlocks + 3);
  }
}

TEST_F(MovePathTest, KeepsZerosThatHideALowerLayerAndDataWithTheCrcOfZeros) {
  cluster_.Put(9, kFirstPool, 0, bytes_);
  const std::string odd = EqualCrcBlock('z', CrcPattern::kCrcOfZeros);
  const std::string patch = Block('\0') + odd + std::string(kCellBytes, '\0');
  cluster_.Put(10, kFirstPool, kBlockSize, patch);
  const std::string shown = std::string(bytes_).replace(kBlockSize, patch.size(), patch);
  for (const uint32_t pool : {kCodedPool, kSecondPool}) {
    const v1::BaseLayer moved = Move(kLayer + pool, pool, {source_}, /*is_lowest=*/false);
    const MoveCluster::Route route = cluster_.ToFrozen({moved, Layer(9, kFirstPool)});
    EXPECT_TRUE(Shows(route, shown));
    EXPECT_EQ(ValueOf(cluster_.MapBlocks(route, 4)), "x.x.");
  }
}

TEST_F(MovePathTest, AChunkWithOnlyZerosStillExists) {
  cluster_.Put(10, kFirstPool, kMiB, Block('\0'));
  for (const uint32_t pool : {kCodedPool, kSecondPool}) {
    MoveCluster::Route route = cluster_.ToFrozen({Move(kLayer + pool, pool, {source_})});
    route.must_exist = true;
    EXPECT_TRUE(Shows(route, std::string(size_t{2} * kMiB, '\0')));
  }
}

TEST_F(MovePathTest, StoresNothingForAnAbsentChunk) {
  const auto moved = cluster_.Run(cluster_.MakeMove(kLayer, kCodedPool, {source_}));
  EXPECT_FALSE(ValueOf(moved).has_moved_blocks());
  EXPECT_EQ(cluster_.DigestOfPart(kLayer, 0), "");
}

TEST_F(MovePathTest, RepairsACorruptSourceButStopsAtReplicasThatDiffer) {
  cluster_.Put(10, kFirstPool, 0, bytes_);
  cluster_.FlipByte(kA, ChunkOf(10), 2);
  EXPECT_TRUE(Shows(cluster_.ToFrozen({Move(kLayer, kCodedPool, {source_})}), bytes_));
  cluster_.Falsify(kB, cluster_.GroupOf(kFirstPool), ChunkOf(10), 3);
  EXPECT_THAT(cluster_.Run(cluster_.MakeMove(30, kCodedPool, {source_})),
              StatusIs(ErrorCode::kIoError));
}

TEST_F(MovePathTest, RuleE2GoesOnInANewEraOnlyIfTheLeaderStillWantsIt) {
  cluster_.Put(10, kFirstPool, 0, bytes_);
  cluster_.TellEra(4);
  const v1::FoldChunksRequest request = cluster_.MakeMove(kLayer, kCodedPool, {source_});
  EXPECT_THAT(cluster_.Run(request), StatusIs(ErrorCode::kTokenRefused));
  v1::ChunkUse use;
  use.set_move_era(4);
  cluster_.SetUse(use);
  EXPECT_THAT(cluster_.Run(request), IsOk());
}

TEST_F(MovePathTest, RuleE3NeedsEveryTargetInTheEpochOfTheOrder) {
  cluster_.Put(10, kFirstPool, 0, bytes_);
  v1::FoldChunksRequest request = cluster_.MakeMove(kLayer, kCodedPool, {source_});
  cluster_.SetReachable(cluster_.ServerOfPart(0) == ServerId(6) ? ServerId(5) : ServerId(6), false);
  EXPECT_THAT(cluster_.Run(request), StatusIs(ErrorCode::kUnavailable));
  for (const ServerId server : {ServerId(5), ServerId(6)}) cluster_.SetReachable(server, true);
  request.mutable_move()->set_epochs(2, 0);
  EXPECT_THAT(cluster_.Run(request), StatusIs(ErrorCode::kStaleEpoch));
  request.mutable_move()->mutable_epochs()->RemoveLast();
  EXPECT_THAT(cluster_.Run(request), StatusIs(ErrorCode::kInvalidArgument));
}

TEST_F(MovePathTest, CountsTheBlocksOfACodedLayerThatAnotherHides) {
  cluster_.PutCoded(kLayer, bytes_);
  cluster_.Put(10, kFirstPool, kMiB, Noise(size_t{9} * kBlockSize));
  v1::FoldChunksRequest request;
  request.set_only_count(true);
  v1::FoldChunksRequest::Fold& fold = *request.add_folds();
  *fold.mutable_layout() = cluster_.MakeMove(kLayer, kCodedPool, {}).move().layout();
  *fold.mutable_upper() = source_;
  fold.mutable_chunk()->set_inode(kLayer);
  fold.mutable_chunk()->set_index(MoveCluster::kIndex);
  fold.mutable_chunk()->set_chunk_size(MoveCluster::kChunkBytes);
  const v1::FoldChunksResponse counted = ValueOf(cluster_.Run(request));
  EXPECT_EQ(counted.lower_blocks(), bytes_.size() / kBlockSize);
  EXPECT_EQ(counted.hidden_blocks(), 5u);
}

}  // namespace
}  // namespace cairn
