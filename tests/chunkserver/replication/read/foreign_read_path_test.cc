#include "chunkserver/replication/read/foreign_read_path.h"

#include "tests/chunkserver/replication/move_fixture.h"

namespace cairn {
namespace {

using ForeignReadPathTest = MovesTest;

TEST_F(ForeignReadPathTest, EveryDiskAnswersForEveryCell) {
  MoveCluster::Route route = cluster_.ToFrozen({cluster_.PutCoded(kLayer, bytes_)});
  const uint32_t offset = kCellBytes - kBlockSize;
  for (uint32_t part = 0; part < kParts; ++part) {
    route.server = cluster_.ServerOfPart(part);
    EXPECT_TRUE(Shows(route, bytes_.substr(offset) + Block('\0'), offset)) << part;
  }
}

TEST_F(ForeignReadPathTest, TheDiskWithTheCellNeedsNoOther) {
  MoveCluster::Route route = cluster_.ToFrozen({cluster_.PutCoded(kLayer, bytes_)});
  const std::string padded = bytes_ + std::string(kMiB, '\0');
  for (uint32_t cell = 0; cell < 6; ++cell) {
    const uint32_t offset = cell * kCellBytes;
    route.group = cluster_.GroupOf(kCodedPool, cell % 4);
    route.server = cluster_.PrimaryOf(route.group);
    cluster_.SetReachable(route.server, false);
    EXPECT_TRUE(Shows(route, padded.substr(offset, kCellBytes), offset)) << cell;
  }
}

TEST_F(ForeignReadPathTest, AnAbsentChunkIsAHoleUnlessItMustExist) {
  MoveCluster::Route route = cluster_.ToFrozen({Layer(kLayer, kCodedPool)});
  EXPECT_EQ(ValueOf(cluster_.Read(route, kBlockSize)), "");
  route.must_exist = true;
  EXPECT_THAT(cluster_.Read(route, kBlockSize), StatusIs(ErrorCode::kIoError));
}

}  // namespace
}  // namespace cairn
