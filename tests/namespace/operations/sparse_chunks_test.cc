#include "namespace/operations/sparse_chunks.h"

#include "tests/metaserver/machine/apply/namespace.h"

namespace cairn::testing {

namespace {

constexpr uint64_t kChunk = 1 << 20;
constexpr uint32_t kAll = 256;      // its blocks

class SparseChunksTest : public NamespaceTest {
 protected:
  struct Present {
    uint32_t index;
    uint32_t blocks;
  };
  Code Commit(uint64_t end, std::initializer_list<Present> present, bool shared = false) {
    v1::Command command;
    v1::CommitWriteRequest& request = *command.mutable_commit_write();
    request.set_inode(fs_.Resolve("/x").value);
    request.set_end(end);
    request.set_generation(fs_.Inode("/x").file().generation());
    request.set_shared(shared);
    for (const Present& chunk : present) {
      request.add_runs()->set_first(chunk.index);
      request.mutable_runs()->rbegin()->set_count(1);
      request.add_present()->set_index(chunk.index);
      request.mutable_present()->rbegin()->set_blocks(chunk.blocks);
    }
    return fs_.Run(command);
  }
  std::string Sparse() {  // "0:5 2:256"
    std::string text;
    const v1::InodeRecord inode = fs_.Inode("/x");
    for (const v1::SparseChunk& chunk : inode.file().sparse()) {
      text += fmt::format("{}{}:{}", text.empty() ? "" : " ", chunk.index(), chunk.blocks());
    }
    return text;
  }
};
CAIRN_OVER_BOTH_STORES(SparseChunksTest);

TEST_P(SparseChunksTest, AFileWrittenFromStartToEndListsNothing) {
  fs_.MakeFile("/x");
  Commit(kChunk / 2, {{0, kAll / 2}});
  EXPECT_EQ(Sparse(), "");
  Commit(2 * kChunk + 5, {{0, kAll}, {1, kAll}, {2, 1}});
  EXPECT_EQ(Sparse(), "");
}

TEST_P(SparseChunksTest, WhatHoldsFewerBlocksIsListedUntilItIsFull) {
  fs_.MakeFile("/x");
  Commit(3 * kChunk, {{0, 1}, {2, 7}});
  EXPECT_EQ(Sparse(), "0:1 2:7");
  Commit(3 * kChunk, {{0, kAll}});
  EXPECT_EQ(Sparse(), "2:7");
}

TEST_P(SparseChunksTest, ALateCommitOfASharerLowersNoCount) {
  fs_.MakeFile("/x");
  Commit(3 * kChunk, {{0, kAll}, {2, 7}}, /*shared=*/true);
  Commit(3 * kChunk, {{0, 5}, {1, 4}, {2, 3}}, /*shared=*/true);
  EXPECT_EQ(Sparse(), "1:4 2:7");
}

TEST_P(SparseChunksTest, AFileMadeLongerByAHoleTakesNoMoreRoom) {
  fs_.MakeFile("/x");
  Commit(kChunk / 4, {{0, kAll / 4}});
  fs_.Truncate("/x", 100 * kChunk);
  EXPECT_EQ(Sparse(), "0:64");
}

TEST_P(SparseChunksTest, RoomBehindTheEndIsListedAndGoesWithTheNextTruncation) {
  fs_.MakeFile("/x");
  Commit(0, {{0, kAll}, {1, kAll}});
  EXPECT_EQ(Sparse(), "0:256 1:256");
  fs_.Truncate("/x", 0);
  EXPECT_EQ(Sparse(), "");
  EXPECT_EQ(fs_.Runs("/x"), "");
}

TEST_P(SparseChunksTest, ACutForgetsWhatLayBehindIt) {
  fs_.MakeFile("/x");
  Commit(4 * kChunk, {{0, 3}, {1, 200}, {3, 9}});
  fs_.Truncate("/x", kChunk + kChunk / 2);
  EXPECT_EQ(Sparse(), "0:3");
}

TEST_P(SparseChunksTest, OfAChunkThatNothingWasSaidAboutAllWasWritten) {
  fs_.MakeFile("/x");
  Commit(2 * kChunk, {{0, 3}});
  fs_.Commit("/x", 2 * kChunk, {{0, 1}}, fs_.Inode("/x").file().generation());
  EXPECT_EQ(Sparse(), "");
}

TEST_P(SparseChunksTest, NoMoreThanSoManyAreListed) {
  fs_.MakeFile("/x");
  for (uint32_t i = 0; i < kMaxSparseChunks + 20; i += 512) {
    v1::Command command;
    v1::CommitWriteRequest& request = *command.mutable_commit_write();
    request.set_inode(fs_.Resolve("/x").value);
    request.set_end(uint64_t{kMaxSparseChunks + 1000} * kChunk);
    for (uint32_t index = i; index < i + 512; ++index) {
      request.add_present()->set_index(index);
      request.mutable_present()->rbegin()->set_blocks(1);
    }
    request.add_runs()->set_first(i);
    request.mutable_runs(0)->set_count(512);
    ASSERT_EQ(fs_.Run(command), Code::kOk);
  }
  EXPECT_EQ(fs_.Inode("/x").file().sparse_size(), kMaxSparseChunks);
}

}  // namespace

}  // namespace cairn::testing
