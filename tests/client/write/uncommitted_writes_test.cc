// What was written and is not told yet, when something else comes between.
#include <thread>

#include "client/write/write_intent.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class UntoldWritesTest : public MountTest {
 protected:
  // The chunkserver has stored a frame that reaches past the size, and its answer is held.
  OpenFilePtr FileWithAFrameInFlight() {
    OpenFilePtr file = Create("a");
    EXPECT_TRUE(Write(file, 0, Pattern(8192)).ok());
    EXPECT_TRUE(mount_->Fsync(file).ok());
    cluster_.script().Add({v1::CHUNK_WRITE, OkStatus(), /*run_first=*/true, /*hold=*/true, 1});
    EXPECT_TRUE(Write(file, 4096, Pattern(8192, 2)).ok());
    EXPECT_TRUE(mount_->Flush(file).ok());
    EXPECT_TRUE(cluster_.script().AwaitHeld(1));
    return file;
  }
};

TEST_F(UntoldWritesTest, RuleC9AFrameSentBeforeACutDoesNotBringTheSizeBack) {
  OpenFilePtr file = FileWithAFrameInFlight();
  std::thread chunkserver([&] {
    EXPECT_TRUE(
        Within(std::chrono::seconds(20), [&] { return cluster_.metadata().IsRecalling(); }));
    cluster_.script().LetGo();
  });
  EXPECT_NO_THROW(cluster_.metadata().TruncateByOther(inode_, 10));
  chunkserver.join();
  EXPECT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(SizeAtServer(), 10u);
  Close(file);
}

TEST_F(UntoldWritesTest, RuleC9AFrameSentBeforeACutWithoutARecallDoesNotBringTheSizeBack) {
  OpenFilePtr file = FileWithAFrameInFlight();
  cluster_.metadata().TruncateSilently(inode_, 10);
  AttributeChanges change;
  change.mode = 0600;
  EXPECT_TRUE(mount_->SetAttributesOf(who_, inode_, change));  // Its reply tells of the cut.
  cluster_.script().LetGo();
  EXPECT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(SizeAtServer(), 10u);
  Close(file);
}

TEST(UntoldExtension, RuleL5NoCommitEndsWhatIsJustBeingAnnounced) {
  constexpr uint32_t kChunkSize = 1u << 20;
  client::WriteIntent intent;
  intent.BeginWithNewFile();
  client::Segment frame;
  frame.offset = uint64_t{100} * kChunkSize;
  frame.length = 10;
  intent.Wait(frame);
  ASSERT_TRUE(intent.BeginReserve(kChunkSize).has_value());
  EXPECT_FALSE(intent.EndWithCommit());
  intent.Reserved();
  EXPECT_TRUE(intent.EndWithCommit());
}

}  // namespace
}  // namespace cairn::testing
