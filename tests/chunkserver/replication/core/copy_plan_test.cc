#include "chunkserver/replication/core/copy_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "chunkserver/replication/core/copy_cost.h"

namespace cairn {
namespace {

// Plans for the chunks 1, 2 ... with so many blocks each. A batch is shown in brackets.
std::string JobsFor(const std::vector<uint32_t>& blocks, const ChunkListing& listing = {},
                    uint32_t version = kSharedBackfillClusterVersion) {
  std::vector<ChunkInfo> differing(blocks.size());
  for (size_t i = 0; i < blocks.size(); ++i) {
    differing[i].id = {InodeId(i + 1), 0};
    differing[i].present_blocks = blocks[i];
  }
  std::string text;
  for (const CopyJob& job : PlanCopyJobs(differing, listing, version)) {
    text += job.is_batch ? "[" : "";
    for (const ChunkInfo& info : job.chunks) text += std::to_string(info.id.inode.value);
    text += job.is_batch ? "]" : "";
  }
  return text;
}

// The servers 1 to `count` are active.
std::string SourcesFor(uint32_t count, const std::vector<ServerId>& ailing = {},
                       uint32_t version = kSharedBackfillClusterVersion) {
  GroupRow row;
  row.members.resize(count + 1);
  for (uint32_t i = 0; i <= count; ++i) {
    row.members[i].server = ServerId(i + 1);
    row.members[i].active = i < count;
  }
  std::string text;
  for (const ServerId source : ChooseCopySources(row, ailing, version)) {
    text += std::to_string(source.value);
  }
  return text;
}

TEST(CopyPlanTest, SmallChunksFillBatchesOfOnePiece) {
  EXPECT_EQ(JobsFor({2, 65, 60, 2, 1}), "[134]2[5]");
}

TEST(CopyPlanTest, ABatchHasALimitedNumberOfChunks) {
  const std::string jobs = JobsFor(std::vector<uint32_t>(kMostChunksPerBatch + 1, 0));
  EXPECT_THAT(jobs, testing::EndsWith("32][33]"));
}

TEST(CopyPlanTest, AChunkThatTheMemberHasIsInNoBatch) {
  EXPECT_EQ(JobsFor({1, 1, 1}, {{ChunkId{InodeId(2), 0}, v1::ChunkSummary()}}), "[13]2");
}

TEST(CopyPlanTest, EachSoundActiveMemberIsTheSourceOfALane) {
  EXPECT_EQ(SourcesFor(1), "11");
  EXPECT_EQ(SourcesFor(2), "122");
  EXPECT_EQ(SourcesFor(3), "1232");
  EXPECT_EQ(SourcesFor(6), "1234");
  EXPECT_EQ(SourcesFor(3, {ServerId(2)}), "133");
}

TEST(CopyPlanTest, AnOlderClusterHasNeitherBatchesNorOtherSources) {
  EXPECT_EQ(JobsFor({1, 1}, {}, 2), "12");
  EXPECT_EQ(SourcesFor(3, {}, 2), "11");
}

}  // namespace
}  // namespace cairn
