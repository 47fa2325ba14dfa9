#include "metaserver/machine/layers/move_choice.h"

#include "metaserver/machine/snapshots/clone_file.h"
#include "tests/metaserver/machine/layers/moves_test.h"

namespace cairn::testing {
namespace {

constexpr int kChoiceRounds = 1000;

class MoveChoiceTest : public MovesTest {
 protected:
  // The code 4+2 stores 150 % of its blocks.
  void ExpectFewLayersAndLittleSpace() {
    ASSERT_EQ(BytesIn(kWritePool), 0U);
    ASSERT_LE(moves_.ListLayers(file_).size(), 9U);
    ASSERT_LE(BytesIn(kCodedPool) * 150, File().attributes().size() * 175);
  }

  InodeId CloneInto(const std::string& name, const v1::FilePlacement& placement) {
    const InodeId clone = Create(name);
    EXPECT_EQ(moves_.PlaceFile(clone, placement), ErrorCode::kOk);
    v1::Command command;
    command.mutable_clone_file()->set_synced_era(world_.books().era());
    v1::CloneFileRequest& request = *command.mutable_clone_file()->mutable_request();
    *request.mutable_id() = NextId();
    request.set_inode(clone.value);
    request.set_source(file_.value);
    request.set_length(File().attributes().size());
    Succeed(command);
    world_.contents[clone] = world_.contents[file_];
    return clone;
  }
};

TEST_F(MoveChoiceTest, AppendsLeaveFewLayers) {
  WriteAndCode(0, kChunk);
  for (int round = 0; round < kChoiceRounds; ++round) {
    WriteAndCode(File().attributes().size(), uint64_t{2} * kBlockSize);
    ASSERT_NO_FATAL_FAILURE(ExpectFewLayersAndLittleSpace()) << "round " << round;
  }
}

TEST_F(MoveChoiceTest, OverwritesTakeLittleSpace) {
  WriteAndCode(0, 2 * kChunk);
  for (int round = 0; round < kChoiceRounds; ++round) {
    const uint64_t length = (1 + world_.random.Below(8)) * kBlockSize;
    WriteAndCode(world_.random.Below((2 * kChunk - length) / kBlockSize) * kBlockSize, length);
    ASSERT_NO_FATAL_FAILURE(ExpectFewLayersAndLittleSpace()) << "round " << round;
  }
}

TEST_F(MoveChoiceTest, ASmallOverwriteRewritesNothingElse) {
  WriteAndCode(0, 2 * kChunk);
  WriteAndCode(0, kBlockSize);
  EXPECT_EQ(moves_.ListLayers(file_).back(), LayerAfterMoves(file_, 1));
  EXPECT_EQ(BytesIn(kCodedPool), 2 * kChunk + kBlockSize);
}

TEST_F(MoveChoiceTest, ATruncatedCodedFileIsTrimmed) {
  WriteAndCode(0, 8 * kChunk);
  Truncate(2 * kChunk + kBlockSize);
  moves_.Settle();
  EXPECT_EQ(BytesIn(kCodedPool), 2 * kChunk + kBlockSize);
}

TEST_F(MoveChoiceTest, ACodedFileThatBecomesSmallReturnsToReplicas) {
  WriteAndCode(0, 2 * kChunk);
  Truncate(kBlockSize);
  moves_.Settle();
  EXPECT_EQ(BytesIn(kCodedPool), 0U);
  EXPECT_EQ(BytesIn(kWritePool), kBlockSize);
  EXPECT_TRUE(moves_.ListLayers(file_).empty());
}

TEST_F(MoveChoiceTest, ATruncationAboveACodedLayerAlsoBringsItBack) {
  WriteAndCode(0, 2 * kChunk);
  Truncate(kBlockSize);
  Truncate(2 * kChunk);
  moves_.Settle();
  ASSERT_EQ(BytesIn(kCodedPool), kBlockSize);
  Truncate(kBlockSize);
  moves_.Settle();
  EXPECT_EQ(BytesIn(kCodedPool), 0U);
}

TEST_F(MoveChoiceTest, ACloneKeepsItsOwnPlacement) {
  WriteAndCode(0, 2 * kChunk);
  v1::FilePlacement replicas;
  *replicas.mutable_writes() = WritePlaceOf(File().file());
  const InodeId copy = Create("copy");
  ASSERT_EQ(moves_.PlaceFile(copy, replicas), ErrorCode::kOk);
  EXPECT_EQ(CheckCloneable(world_.rows, File(), world_.Inode(copy), kChunk).code(),
            ErrorCode::kNotSupported);
  const InodeId clone = CloneInto("clone", File().file().placement());
  ASSERT_EQ(moves_.PlaceFile(clone, replicas), ErrorCode::kOk);
  moves_.Settle();
  EXPECT_EQ(world_.Inode(clone).file().placement().later_pool(), 0U);
  EXPECT_EQ(File().file().placement().later_pool(), kCodedPool);
  EXPECT_EQ(BytesIn(kWritePool), 0U) << "a shared layer stays";

  Truncate(0);
  moves_.Settle();
  EXPECT_EQ(BytesIn(kCodedPool), 0U);
  EXPECT_EQ(BytesIn(kWritePool), 2 * kChunk);
}

TEST_F(MoveChoiceTest, WhatOnlyTheTrashHoldsStays) {
  Write(0, kChunk);
  ASSERT_EQ(FireTimer(), ErrorCode::kOk);
  Unlink();
  moves_.Settle();
  EXPECT_EQ(BytesIn(kWritePool), kChunk);
}

}  // namespace
}  // namespace cairn::testing
