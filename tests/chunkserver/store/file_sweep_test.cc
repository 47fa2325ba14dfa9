#include "chunkserver/store/file_sweep.h"

#include <filesystem>
#include <fstream>

#include "tests/chunkserver/store/store_fixture.h"

namespace cairn {
namespace {

// A kill has left a file of kChunk without a row.
class FileSweepTest : public StoreTest {
 protected:
  static constexpr ChunkId kOther{InodeId(7), 0};

  void SetUp() override {
    ASSERT_OK(Fill(0, kBlockSize, 'k', kOther));
    ASSERT_OK(SealAll());
    std::ofstream(PathOf(kChunk)) << std::string(size_t{2} * kBlockSize, 'x');
    KillAndOpen();
  }
  bool HasFileOf(ChunkId id) const { return std::filesystem::exists(PathOf(id)); }
  size_t CountAside() { return PosixFiles().List(directory_ + "/" + kAsideFolder)->size(); }
};

TEST_F(FileSweepTest, TheFileIsSetAsideAfterTheStart) {
  EXPECT_TRUE(HasFileOf(kChunk));
  EXPECT_EQ(ReadText(0, 1), "absent");
  ASSERT_OK(store_->SealIdle());
  EXPECT_FALSE(HasFileOf(kChunk));
  EXPECT_EQ(CountAside(), 1u);
  EXPECT_EQ(ReadText(0, 1, kOther), "k");
}

TEST_F(FileSweepTest, ASweepOutlivesACleanStopUntilItHasEnded) {
  CloseAndOpen();
  ASSERT_OK(store_->SealIdle());
  EXPECT_FALSE(HasFileOf(kChunk));
  CloseAndOpen();
  EXPECT_EQ(store_->Counters().unswept_folders, 0u);
}

TEST_F(FileSweepTest, ANewChunkOfThatNameDoesNotTakeTheFileOver) {
  ASSERT_OK(Fill(kBlockSize, 1, 'n'));
  EXPECT_EQ(RawText(0, 1), std::string(1, '\0'));
  EXPECT_EQ(CountAside(), 1u);
  ASSERT_OK(store_->SealIdle());
  EXPECT_EQ(ReadText(kBlockSize, 2), std::string("n\0", 2));
}

TEST_F(FileSweepTest, TheOldNameIsGoneFromTheDiskBeforeTheNewFileIsMade) {
  std::vector<std::string> steps;
  watcher_ = [&](const DiskOperation& operation, bool after) {
    if (after && operation.path.find("/index") == std::string::npos)
      steps.push_back(operation.name);
  };
  ASSERT_OK(Fill(0, 1, 'n'));
  watcher_ = nullptr;
  EXPECT_THAT(steps, testing::ElementsAre("rename", "syncdir", "create", "write"));
}

}  // namespace
}  // namespace cairn
