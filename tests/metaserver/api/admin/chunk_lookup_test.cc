#include "metaserver/api/admin/chunk_lookup.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "namespace/rows/schema.h"
#include "tests/metaserver/leader/disks/fake_state.h"

namespace cairn {
namespace {

class ChunkLookupTest : public ::testing::Test {
 protected:
  // The file has generation 7 and lists the chunks 2 and 3.
  void PutFile(uint64_t inode, uint32_t links) {
    v1::InodeRecord record;
    record.mutable_attributes()->set_mode(S_IFREG);
    record.mutable_attributes()->set_links(links);
    record.mutable_file()->set_generation(7);
    v1::ChunkRun& run = *record.mutable_file()->add_runs();
    run.set_first(2);
    run.set_count(2);
    state_.Put(schema::InodeKey(InodeId(inode)), record);
  }
  void Ask(uint64_t inode, uint32_t index) {
    v1::LookUpChunksRequest::Chunk& chunk = *request_.add_chunks();
    chunk.set_inode(inode);
    chunk.set_index(index);
  }
  Result<v1::LookUpChunksResponse> Answer() { return LookUpChunks(*state_.View(), request_); }

  FakeState state_;
  v1::LookUpChunksRequest request_;
};

TEST_F(ChunkLookupTest, OnlyChunksInsideTheRunsAreListed) {
  PutFile(5, 1);
  for (const uint32_t index : {1, 2, 3, 4}) Ask(5, index);
  const v1::LookUpChunksResponse response = Answer().value();
  std::vector<bool> listed;
  for (const v1::ChunkUse& use : response.uses()) listed.push_back(use.listed());
  EXPECT_EQ(listed, (std::vector<bool>{false, true, true, false}));
  EXPECT_TRUE(response.uses(0).file_exists());
  EXPECT_FALSE(response.uses(0).unlinked());
  EXPECT_EQ(response.uses(0).generation(), 7U);
}

TEST_F(ChunkLookupTest, AFileWithoutANameIsToldFromOneThatIsGone) {
  PutFile(5, 0);
  Ask(6, 2);
  Ask(5, 2);
  const v1::LookUpChunksResponse response = Answer().value();
  EXPECT_FALSE(response.uses(0).file_exists());
  EXPECT_TRUE(response.uses(1).file_exists() && response.uses(1).unlinked());
}

TEST_F(ChunkLookupTest, MoreThanAThousandChunksAreRefused) {
  for (uint32_t index = 0; index < 1000; ++index) Ask(5, index);
  EXPECT_TRUE(Answer().has_value());
  Ask(5, 1000);
  EXPECT_EQ(Answer().error().code(), ErrorCode::kTooLarge);
}

}  // namespace
}  // namespace cairn
