// What was written and is not told yet, when something else comes between.
#include "client/write/write_intent.h"
#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class UntoldWritesTest : public MountTest {
 protected:
  UntoldWritesTest() { cluster_.metadata().KeepNothingInInodes(); }
};

TEST_F(UntoldWritesTest, RuleC9AFrameSentBeforeACutDoesNotBringTheSizeBack) {
  OpenFilePtr file = Create("a");
  ASSERT_TRUE(Write(file, 0, Pattern(8192)).ok());
  ASSERT_TRUE(mount_->Fsync(file).ok());
  cluster_.script().Add({v1::CHUNK_WRITE, OkStatus(), /*run_first=*/true, /*hold=*/true, 1});
  ASSERT_TRUE(Write(file, 4096, Pattern(8192, 2)).ok());
  ASSERT_TRUE(cluster_.script().AwaitHeld(1));
  cluster_.metadata().TruncateByOther(inode_.value, 10);
  OpenFilePtr other = Open(inode_).file;  // which tells this mount of the cut
  cluster_.script().LetGo();
  EXPECT_TRUE(mount_->Fsync(file).ok());
  EXPECT_EQ(SizeAtServer(), 10u);
  Close(file);
  Close(other);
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
