#include "client/inode_pins.h"

#include <gtest/gtest.h>

#include "tests/fuse_client/fake_file_system.h"

namespace cairn::client {
namespace {

class InodePinsTest : public ::testing::Test {
 protected:
  using Held = Result<std::shared_ptr<void>>;

  Result<PinnedInodePtr> Pin(mode_t type, const std::function<Held(InodeId, int)>& hold = nullptr,
                             Duration timeout = timing::kMountTimeout) {
    const auto lookup = [this, type] {
      Entry entry;
      entry.attributes.st_ino = named_;
      entry.attributes.st_mode = type | 0644;
      entry.attributes.st_nlink = 1;
      return entry;
    };
    return PinByName(files_, {}, {lookup, hold}, Deadline::After(timeout));
  }
  static Held Gone() { return Fail(ErrorCode::kStaleHandle, "gone"); }

  fuse::FakeFileSystem files_;
  uint64_t named_ = 10;
};

TEST_F(InodePinsTest, FollowsReplacementsUntilItHoldsAFileOrTimesOut) {
  const auto hold = [&](InodeId, int) {
    return ++named_ > 20 ? Held(std::make_shared<int>()) : Gone();
  };
  EXPECT_EQ(internal::StatusOf(Pin(S_IFREG, hold, -std::chrono::seconds(1))).code(),
            ErrorCode::kDeadlineExceeded);
  EXPECT_EQ(Pin(S_IFREG, hold).value()->entry().attributes.st_ino, 20U);
}

TEST_F(InodePinsTest, GivesUpIfTheNameKeepsAStaleInode) {
  const auto pin = Pin(S_IFREG, [](InodeId, int) { return Gone(); });
  EXPECT_EQ(internal::StatusOf(pin).code(), ErrorCode::kStaleHandle);
}

TEST_F(InodePinsTest, AcceptsOnlyAPermittedChangeOfARemovedInode) {
  const PinnedInodePtr pin = Pin(S_IFIFO).value();
  AttributeChanges change;
  change.mode = 0600;
  EXPECT_EQ(internal::StatusOf(pin->SetAttributes({}, change)).code(), ErrorCode::kStaleHandle);
  ++named_;
  EXPECT_TRUE(pin->SetAttributes({}, change).has_value());
  EXPECT_EQ(internal::StatusOf(pin->SetAttributes({1, 1, {}}, change)).code(),
            ErrorCode::kPermission);
}

}  // namespace
}  // namespace cairn::client
