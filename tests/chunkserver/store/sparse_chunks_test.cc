#include "chunkserver/store/sparse_chunks.h"

#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

class SparseChunksTest : public StoreTest {
 protected:
  static constexpr uint32_t kBlocks = 64;

  // Only the third block has data.
  Status Install(bool is_sparse) {
    std::vector<std::byte> data = Filled(size_t{kBlocks} * kBlockSize, '\0');
    data[size_t{2} * kBlockSize] = std::byte{'x'};
    const std::vector<uint32_t> crcs = PieceCrcs(0, data);
    BlockInstall install;
    install.info.id = kChunk;
    install.info.version = {Epoch(1), ++version_};
    install.info.is_sparse = is_sparse;
    install.group = kGroup;
    install.chunk_size = file_.chunk_size;
    install.data = data;
    install.crcs = crcs;
    return store_->InstallBlocks(install);
  }
  ChunkInfo InfoOfCopy() { return store_->Blocks(kChunk).value().value_or(ChunkBlocks()).info; }
  uint64_t AllocatedBlocks() {
    return PosixFiles().AllocatedBytes(PathOf(kChunk)).value_or(0) / kBlockSize;
  }
};

TEST_F(SparseChunksTest, TheZerosOfASparseChunkArePresentAndTakeNoSpace) {
  ASSERT_OK(Fill(0, size_t{8} * kBlockSize, 'a'));
  ASSERT_OK(Install(/*is_sparse=*/true));
  KillAndOpen();
  EXPECT_EQ(AllocatedBlocks(), 1u);
  EXPECT_EQ(InfoOfCopy().present_blocks, kBlocks);
  EXPECT_TRUE(InfoOfCopy().is_sparse);
  std::string expected(size_t{kBlocks} * kBlockSize, '\0');
  expected[size_t{2} * kBlockSize] = 'x';
  EXPECT_TRUE(ReadText(0, kBlocks * kBlockSize) == expected);
}

TEST_F(SparseChunksTest, OtherZerosKeepTheirSpace) {
  ASSERT_OK(Install(/*is_sparse=*/false));
  EXPECT_GE(AllocatedBlocks(), kBlocks);
  EXPECT_FALSE(InfoOfCopy().is_sparse);
}

}  // namespace
}  // namespace cairn
