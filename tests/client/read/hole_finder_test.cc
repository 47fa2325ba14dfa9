// Data and holes: what is buffered, what was written, what a chunk holds.
#include "client/read/hole_finder.h"

#include <unistd.h>

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kNothing = ~uint64_t{0};

class DataMapTest : public MountTest {
 protected:
  uint64_t Find(const OpenFilePtr& file, uint64_t offset, int whence) {
    const Result<uint64_t> found = mount_->Seek(file, offset, whence);
    if (found.has_value()) return *found;
    ExpectCode(found.error(), ErrorCode::kBeyondEnd);
    return kNothing;
  }
};

TEST_F(DataMapTest, SeesWhatIsOnlyBufferedHere) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 10 * kBlockSize + 5, "data").ok());
  EXPECT_EQ(Find(file, 0, SEEK_DATA), 10u * kBlockSize);
  EXPECT_EQ(Find(file, 0, SEEK_HOLE), 0u);
  EXPECT_EQ(Find(file, 10 * kBlockSize, SEEK_HOLE), 10u * kBlockSize + 9);
  Close(file);
}

TEST_F(DataMapTest, FindsHolesInsideAChunkAndBetweenChunks) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, std::string(kBlockSize, 'x')).ok());
  ASSERT_TRUE(Write(file, 8 * kBlockSize, "y").ok());
  ASSERT_TRUE(Write(file, 9u << 20, "z").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Find(file, 0, SEEK_DATA), 0u);
  EXPECT_EQ(Find(file, 0, SEEK_HOLE), kBlockSize);
  EXPECT_EQ(Find(file, kBlockSize + 1, SEEK_HOLE), kBlockSize + 1);
  EXPECT_EQ(Find(file, kBlockSize, SEEK_DATA), 8u * kBlockSize);
  EXPECT_EQ(Find(file, 9 * kBlockSize, SEEK_DATA), 9u << 20);
  EXPECT_EQ(Find(file, 9u << 20, SEEK_HOLE), (9u << 20) + 1) << "there is one at the end";
  Close(file);
}

TEST_F(DataMapTest, NothingIsFoundBehindTheEnd) {
  OpenFilePtr file = Create("a");
  EXPECT_EQ(Find(file, 0, SEEK_DATA), kNothing);
  EXPECT_EQ(Find(file, 0, SEEK_HOLE), kNothing);
  ASSERT_TRUE(Write(file, 0, "x").ok());
  EXPECT_EQ(Find(file, 1, SEEK_DATA), kNothing);
  EXPECT_EQ(Find(file, 1, SEEK_HOLE), kNothing);
  Close(file);
}

TEST_F(DataMapTest, ChunksThatWereNeverWrittenAreNotAskedFor) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 900u << 20, "x").ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(Find(file, 0, SEEK_DATA), 900u << 20);
  EXPECT_EQ(Find(file, 0, SEEK_HOLE), 0u);
  EXPECT_EQ(cluster_.script().Count(v1::CHUNK_MAP), 1u);
  Close(file);
}

}  // namespace
}  // namespace cairn::testing
