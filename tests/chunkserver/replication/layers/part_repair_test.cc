#include "chunkserver/replication/layers/part_repair.h"

#include "chunkserver/replication/core/chunk_difference.h"
#include "common/crc32c.h"
#include "tests/chunkserver/replication/move_fixture.h"

namespace cairn {
namespace {

class PartRepairTest : public MovesTest {
 protected:
  PartRepairTest() { ListChunks(); }

  PartRepair& RepairOf(uint32_t part) {
    return cluster_.replication(cluster_.ServerOfPart(part)).repair().part_repair();
  }
  GroupRowPtr RowOf(uint32_t part) { return cluster_.row(cluster_.GroupOf(kCodedPool, part)); }
  void Corrupt(uint32_t part) {
    cluster_.FlipByte(cluster_.ServerOfPart(part), MoveCluster::PartId(kLayer, part), 3);
  }
};

TEST_F(PartRepairTest, AReadOfACorruptBlockIsDecodedAndHasThePartRepaired) {
  MoveCluster::Route route = cluster_.ToFrozen({cluster_.PutCoded(kLayer, bytes_)});
  for (const uint32_t part : {0U, 2U}) {
    const std::string digest = cluster_.DigestOfPart(kLayer, part);
    Corrupt(part);
    ASSERT_EQ(cluster_.DigestOfPart(kLayer, part), "");
    if (part == 2) route.server = cluster_.ServerOfPart(part);
    const uint32_t offset = part * kCellBytes;
    EXPECT_TRUE(Shows(route, bytes_.substr(offset, kCellBytes), offset));
    EXPECT_TRUE(Eventually([&] { return cluster_.DigestOfPart(kLayer, part) == digest; }));
  }
}

TEST_F(PartRepairTest, EveryPartOfADenseOrSparseChunkComesBackAsItWas) {
  cluster_.PutCoded(kLayer, Noise(MoveCluster::kChunkBytes));
  cluster_.PutCoded(kLayer + 1, Block('a'));
  cluster_.PutCoded(kLayer + 2, Block('a') + std::string(size_t{5} * kMiB, '\0') + Block('b'));
  for (uint32_t part = 0; part < kParts; ++part) {
    std::map<uint64_t, std::string> digests;
    for (uint64_t layer = kLayer; layer < kLayer + 3; ++layer) {
      ASSERT_NE(digests[layer] = cluster_.DigestOfPart(layer, part), "");
      cluster_.DropPart(layer, part);
    }
    EXPECT_EQ(ValueOf(RepairOf(part).RestoreMissing(*RowOf(part))), 3u);
    for (const auto& [layer, digest] : digests) {
      EXPECT_EQ(cluster_.DigestOfPart(layer, part), digest) << layer << " " << part;
    }
  }
}

TEST_F(PartRepairTest, RuleE4APartThatCannotBeDecodedStaysCorrupt) {
  cluster_.PutCoded(kLayer, bytes_);
  for (const uint32_t part : {0U, 1U, 5U}) Corrupt(part);
  EXPECT_THAT(RepairOf(0).Repair(*RowOf(0), MoveCluster::PartId(kLayer, 0)),
              StatusIs(ErrorCode::kIoError));
  EXPECT_EQ(cluster_.DigestOfPart(kLayer, 0), "");
}

TEST_F(PartRepairTest, APartThatNoFileNeedsIsNotRestored) {
  cluster_.PutCoded(kLayer, bytes_);
  cluster_.DropPart(kLayer, 0);
  cluster_.SetUse({});
  EXPECT_EQ(ValueOf(RepairOf(0).RestoreMissing(*RowOf(0))), 0u);
}

TEST_F(PartRepairTest, AReaderThatBypassesAGroupLearnsOfItsNewMember) {
  MoveCluster::Route route = cluster_.ToFrozen({cluster_.PutCoded(kLayer, bytes_)});
  route.server = cluster_.ServerOfPart(5);
  cluster_.Deactivate(1);
  EXPECT_TRUE(Shows(route, bytes_));
  cluster_.Heartbeat();
  cluster_.RebuildOnSpare(1);
  const GroupTable& table = cluster_.replication(route.server).parts().table;
  EXPECT_TRUE(Eventually([&] {
    EXPECT_TRUE(Shows(route, bytes_));
    cluster_.Heartbeat();
    return table.Current(RowOf(1)->id).row->activated;
  }));
}

class PartRebuildTest : public PartRepairTest, public testing::WithParamInterface<uint32_t> {};

TEST_P(PartRebuildTest, ANewMemberDecodesItsPartsFromFourOthersBeforeItServes) {
  const uint32_t part = GetParam();
  MoveCluster::Route route = cluster_.ToFrozen({cluster_.PutCoded(kLayer, bytes_)});
  cluster_.PutCoded(kLayer + 1, Block('a'));
  const auto digests = [&] {
    return cluster_.DigestOfPart(kLayer, part) + cluster_.DigestOfPart(kLayer + 1, part);
  };
  const std::string before = digests();
  for (const uint32_t lost : {part, 3U}) cluster_.SetReachable(cluster_.ServerOfPart(lost), false);
  cluster_.RebuildOnSpare(part);
  route.server = cluster_.ServerOfPart(0);
  EXPECT_TRUE(Shows(route, bytes_));
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActivated(RowOf(part)->id); }));

  // This reader has an outdated row, and now needs the new member.
  cluster_.SetReachable(cluster_.ServerOfPart(2), false);
  EXPECT_TRUE(Eventually([&] {
    cluster_.Heartbeat();
    return static_cast<bool>(Shows(route, bytes_));
  }));
  cluster_.CutPower(MoveCluster::kSpare);
  EXPECT_EQ(digests(), before);
}

// Peering drops a part that is marked as half a copy, so the rebuild must not keep the mark.
TEST_P(PartRebuildTest, APartThatAnInterruptedMoveHasLeftBecomesWhole) {
  const uint32_t part = GetParam();
  const ChunkId id = MoveCluster::PartId(kLayer, part);
  cluster_.PutCoded(kLayer, bytes_);
  const std::string before = cluster_.DigestOfPart(kLayer, part);
  const std::string block = Block('a');
  BlockInstall half;
  half.info = *ValueOf(cluster_.store(cluster_.ServerOfPart(part)).Info(id));
  half.info.version = {};
  half.chunk_size = half.info.chunk_size;
  half.group = RowOf(part)->id;
  half.data = std::as_bytes(std::span(block));
  const std::vector<uint32_t> crcs{Crc32c(half.data)};
  half.crcs = crcs;
  ChunkStore& spare = cluster_.store(MoveCluster::kSpare);
  ASSERT_TRUE(spare.InstallBlocks(half).ok());

  cluster_.RebuildOnSpare(part);
  ASSERT_TRUE(Eventually([&] { return cluster_.IsActivated(RowOf(part)->id); }));
  EXPECT_EQ(cluster_.DigestOfPart(kLayer, part), before);
  EXPECT_FALSE(IsHalfCopy(*ValueOf(spare.Info(id))));
}

INSTANTIATE_TEST_SUITE_P(DataAndParity, PartRebuildTest, testing::Values(1U, 4U));

}  // namespace
}  // namespace cairn
