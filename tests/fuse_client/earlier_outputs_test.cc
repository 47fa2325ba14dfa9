#include "fuse_client/earlier_outputs.h"

#include <gtest/gtest.h>

#include "common/mount_request.h"
#include "tests/fuse_client/fake_file_system.h"

namespace cairn::fuse {
namespace {

// Files with odd numbers are incomplete.
class EarlierOutputsTest : public ::testing::Test {
 protected:
  struct Files : FakeFileSystem {
    Result<Entry> GetAttributes(InodeId inode) override {
      Entry entry{.is_incomplete = inode.value % 2 == 1};
      entry.attributes.st_ino = inode.value;
      entry.attributes.st_mode = S_IFREG;
      entry.attributes.st_nlink = 1;
      entry.attributes.st_mtim.tv_sec = modified;
      return entry;
    }
    time_t modified = 1;
  };

  void LookUp(EarlierOutputs& outputs, uint64_t inode) {
    const Entry entry = files_.GetAttributes(InodeId(inode)).value();
    if (outputs.MayInclude(entry)) outputs.OnLookedUp(entry);
  }
  static uint64_t CountSkipped(EarlierOutputs& outputs, uint64_t files_written) {
    outputs.Finish(files_written);
    return outputs.FindSkipped().value().count;
  }

  Files files_;
};

TEST_F(EarlierOutputsTest, OnlyListedFilesThatAreLookedUpAndLeftUnchangedCount) {
  EarlierOutputs outputs(files_, 0, "3 11 12 13", /*is_queued=*/false);
  for (const uint64_t inode : {11U, 12U, 15U}) LookUp(outputs, inode);
  EXPECT_EQ(CountSkipped(outputs, 0), 1U);
  EXPECT_EQ(outputs.Describe({}), "3 11 13");
  ++files_.modified;
  EXPECT_EQ(CountSkipped(outputs, 0), 0U);
  EXPECT_EQ(outputs.Describe({}), "");
}

TEST_F(EarlierOutputsTest, AQueuedJobThatWritesFewerFilesReliesOnAll) {
  EarlierOutputs outputs(files_, 0, "3 11 13", /*is_queued=*/true);
  EXPECT_EQ(CountSkipped(outputs, 3), 0U);
  EXPECT_EQ(CountSkipped(outputs, 2), 2U);
}

TEST_F(EarlierOutputsTest, AnOverlongHistoryStandsForAllFilesOfTheUser) {
  std::vector<InodeId> many;
  for (uint64_t inode = UINT64_MAX; many.size() < 1000; --inode) many.emplace_back(inode);
  const std::string history = EarlierOutputs(files_, 0, "", false).Describe(many);
  EXPECT_LT(history.size(), sizeof(JobHistory));
  for (const uint32_t uid : {0U, 1U}) {
    EarlierOutputs outputs(files_, uid, history, /*is_queued=*/false);
    LookUp(outputs, 15);
    EXPECT_EQ(CountSkipped(outputs, 0), uid == 0 ? 1U : 0U);
  }
}

}  // namespace
}  // namespace cairn::fuse
