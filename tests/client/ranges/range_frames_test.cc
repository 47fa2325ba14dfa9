// Frames that change one range, of which some fail.
#include "client/ranges/range_frames.h"

#include "tests/client/mount_fixture.h"

namespace cairn::testing {
namespace {

class RangeFramesTest : public MountTest {};

TEST_F(RangeFramesTest, AFailureEndsTheWorkAndIsTold) {
  OpenFilePtr file = Create("a");
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kNoSpace, "full"), false, false, 1});
  ExpectCode(mount_->Allocate(0, file, 0, 0, 100 << 20), ErrorCode::kNoSpace);
  EXPECT_LT(cluster_.script().Count(v1::CHUNK_WRITE), 40u);
  EXPECT_EQ(SizeAtServer(), 0u);
  ASSERT_TRUE(mount_->Allocate(0, file, 0, 0, 100 << 20).ok());
  EXPECT_EQ(SizeAtServer(), 100u << 20);
  Close(file);
}

TEST_F(RangeFramesTest, ACopyTellsHowFarItCameBeforeAFailure) {
  OpenFilePtr source = Create("source");
  ASSERT_TRUE(Write(source, 0, Pattern(3 << 20)).ok());
  ASSERT_TRUE(mount_->Fsync(source).ok());
  OpenFilePtr target = Create("target");
  cluster_.script().Add({v1::CHUNK_WRITE, Status(ErrorCode::kNoSpace, "full"), false, false, 0});
  const auto copied = mount_->CopyRange(0, {source, 0, 3 << 20}, target, 0);
  if (copied.has_value()) {
    EXPECT_LT(*copied, 3u << 20);
    EXPECT_EQ(SizeAtServer(), *copied);
  } else {
    ExpectCode(copied.error(), ErrorCode::kNoSpace);
  }
  Close(source);
  Close(target);
}

}  // namespace
}  // namespace cairn::testing
