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
      return entry;
    }
  };

  void LookUp(EarlierOutputs& outputs, uint64_t inode) {
    outputs.OnLookedUp(files_.GetAttributes(InodeId(inode)).value());
  }
  static uint64_t CountSkipped(EarlierOutputs& outputs, uint64_t files_written) {
    outputs.Finish(files_written);
    return outputs.FindSkipped().value().count;
  }

  Files files_;
};

TEST_F(EarlierOutputsTest, OnlyListedFilesThatAreLookedUpAndLeftUnchangedCount) {
  EarlierOutputs outputs(files_, 0, {2, /*repeats_work=*/true, "1 3 11 12 13"});
  for (const uint64_t inode : {11U, 12U, 15U}) LookUp(outputs, inode);
  EXPECT_EQ(CountSkipped(outputs, 0), 1U);
  EXPECT_EQ(outputs.Describe({}), "1 3 11 13");
  outputs.OnModified(InodeId(11));
  EXPECT_EQ(CountSkipped(outputs, 0), 0U);
  EXPECT_EQ(outputs.Describe({}), "1 3 13");
}

TEST_F(EarlierOutputsTest, ARepeatedJobThatWritesHalfAsManyFilesReliesOnAll) {
  EarlierOutputs outputs(files_, 0, {1, /*repeats_work=*/true, "1 3 11 13"});
  EXPECT_EQ(CountSkipped(outputs, 2), 0U);
  EXPECT_EQ(CountSkipped(outputs, 1), 2U);
}

TEST_F(EarlierOutputsTest, AnOverlongHistoryStandsForAllFilesOfTheUser) {
  std::vector<InodeId> many;
  for (uint64_t inode = UINT64_MAX; many.size() < 1000; --inode) many.emplace_back(inode);
  const std::string history = EarlierOutputs(files_, 0, {UINT64_MAX}).Describe(many);
  EXPECT_LT(history.size(), sizeof(JobHistory));
  for (const uint32_t uid : {0U, 1U}) {
    EarlierOutputs outputs(files_, uid, {.history = history});
    LookUp(outputs, 15);
    EXPECT_EQ(CountSkipped(outputs, 0), uid == 0 ? 1U : 0U);
  }
}

}  // namespace
}  // namespace cairn::fuse
