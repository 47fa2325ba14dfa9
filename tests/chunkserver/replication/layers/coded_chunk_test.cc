#include "chunkserver/replication/layers/coded_chunk.h"

#include <bit>

#include "tests/chunkserver/replication/move_fixture.h"

namespace cairn {
namespace {

class CodedChunkTest : public MovesTest {
 protected:
  // Returns each choice of so many parts.
  static std::vector<std::vector<uint32_t>> Choices(int count) {
    std::vector<std::vector<uint32_t>> choices;
    for (uint32_t mask = 0; mask < 1U << kParts; ++mask) {
      if (std::popcount(mask) != count) continue;
      choices.emplace_back();
      for (uint32_t part = 0; part < kParts; ++part) {
        if ((mask >> part & 1) != 0) choices.back().push_back(part);
      }
    }
    return choices;
  }
  // Each is a new layer, so that no server has cached anything of it.
  MoveCluster::Route PutNext() { return cluster_.ToFrozen({cluster_.PutCoded(++last_, bytes_)}); }
  void SetReachable(const std::vector<uint32_t>& parts, bool is_reachable) {
    for (const uint32_t part : parts) {
      cluster_.SetReachable(cluster_.ServerOfPart(part), is_reachable);
    }
  }

  uint64_t last_ = kLayer;
};

TEST_F(CodedChunkTest, RuleE7AnyTwoPartsMayBeGone) {
  for (const std::vector<uint32_t>& lost : Choices(2)) {
    MoveCluster::Route route = PutNext();
    for (const uint32_t part : lost) cluster_.DropPart(last_, part);
    EXPECT_TRUE(Shows(route, bytes_)) << testing::PrintToString(lost);
    route.server = cluster_.ServerOfPart(lost.front());
    EXPECT_TRUE(Shows(route, bytes_)) << testing::PrintToString(lost);
  }
}

TEST_F(CodedChunkTest, RuleE7AnyTwoDisksMayBeSilent) {
  for (const std::vector<uint32_t>& lost : Choices(2)) {
    const MoveCluster::Route route = PutNext();
    SetReachable(lost, false);
    EXPECT_TRUE(Shows(route, bytes_)) << testing::PrintToString(lost);
    SetReachable(lost, true);
  }
}

TEST_F(CodedChunkTest, RuleE8ThreeLostPartsAreAnErrorAndNeverOtherBytes) {
  for (const std::vector<uint32_t>& lost : Choices(3)) {
    const MoveCluster::Route route = PutNext();
    SetReachable(lost, false);
    EXPECT_THAT(cluster_.Read(route, kMiB), StatusIs(ErrorCode::kUnavailable));
    SetReachable(lost, true);
    for (const uint32_t part : lost) cluster_.DropPart(last_, part);
    EXPECT_THAT(cluster_.Read(route, kMiB), StatusIs(ErrorCode::kIoError));
  }
}

TEST_F(CodedChunkTest, RuleE8ItIsAbsentOnlyIfThreeGroupsSaySoAndNoneHasAPart) {
  SetReachable({0, 1, 4}, false);
  EXPECT_EQ(ValueOf(cluster_.Read(cluster_.ToFrozen({Layer(8, kCodedPool)}), kBlockSize)), "");
  SetReachable({2}, false);
  EXPECT_THAT(cluster_.Read(cluster_.ToFrozen({Layer(9, kCodedPool)}), kBlockSize),
              StatusIs(ErrorCode::kUnavailable));
  SetReachable({0, 1, 2, 4}, true);
  const MoveCluster::Route route = PutNext();
  for (uint32_t part = 1; part < kParts; ++part) cluster_.DropPart(last_, part);
  EXPECT_THAT(cluster_.Read(route, kMiB), StatusIs(ErrorCode::kIoError));
}

TEST_F(CodedChunkTest, ALostChunkFailsOnlyTheReadsThatReachIt) {
  const v1::BaseLayer lowest = cluster_.PutCoded(7, bytes_);
  const v1::BaseLayer lost = cluster_.PutCoded(8, Block('a'));
  const v1::BaseLayer newer = cluster_.PutCoded(9, Block('b'));
  for (const uint32_t part : {1U, 4U, 5U}) cluster_.DropPart(8, part);
  MoveCluster::Route route = cluster_.ToFrozen({newer, lost, lowest});
  EXPECT_TRUE(Shows(route, Block('b')));
  EXPECT_THAT(cluster_.Read(route, kBlockSize, kBlockSize), StatusIs(ErrorCode::kIoError));
  // This disk has the first part, whose absent blocks must not pass for zeros.
  route.server = cluster_.ServerOfPart(0);
  EXPECT_TRUE(Shows(route, bytes_.substr(kBlockSize, kBlockSize), kBlockSize));
  EXPECT_THAT(cluster_.Run(cluster_.MakeMove(30, kCodedPool, {newer, lost, lowest})),
              StatusIs(ErrorCode::kIoError));
}

TEST_F(CodedChunkTest, EveryPartMayBeCorruptInAnotherRow) {
  const MoveCluster::Route route = PutNext();
  for (uint32_t part = 0; part < kParts; ++part) {
    cluster_.FlipByte(cluster_.ServerOfPart(part), MoveCluster::PartId(last_, part), part * 7);
  }
  EXPECT_TRUE(Shows(route, bytes_));
}

TEST_F(CodedChunkTest, TheDataPartsStandInForCorruptManifests) {
  const MoveCluster::Route route = PutNext();
  for (const uint32_t part : {4U, 5U}) {
    cluster_.FlipByte(cluster_.ServerOfPart(part), MoveCluster::PartId(last_, part),
                      MoveCluster::kCode.CountRows(MoveCluster::kChunkBytes));
  }
  EXPECT_TRUE(Shows(route, bytes_));
}

}  // namespace
}  // namespace cairn
