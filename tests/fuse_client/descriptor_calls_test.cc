#include "fuse_client/descriptor_calls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::fuse {
namespace {

MountCall PartOfCall(std::string_view bytes, uint32_t left) {
  MountCall call;
  call.size = static_cast<uint32_t>(bytes.copy(call.bytes.data(), call.bytes.size()));
  call.left = left;
  return call;
}

TEST(DescriptorCallsTest, PartsAreJoinedAndNoSizeIsTrusted) {
  DescriptorCalls calls;
  EXPECT_EQ(calls.AddPart(PartOfCall("ab", 1)).value(), std::nullopt);
  EXPECT_EQ(calls.AddPart(PartOfCall("c", 0)).value(), "abc");
  EXPECT_EQ(calls.AddPart(PartOfCall("a", UINT32_MAX)).error().code(), ErrorCode::kTooLarge);
  MountCall oversized;
  oversized.size = oversized.bytes.size() + 1;
  EXPECT_EQ(calls.AddPart(oversized).error().code(), ErrorCode::kTooLarge);

  EXPECT_EQ(calls.AddPart(PartOfCall("given up", 20'000)).value(), std::nullopt);
  EXPECT_EQ(calls.AddPart(PartOfCall("next", 0)).value(), "next");
}

TEST(DescriptorCallsTest, AKeyServesOnceAndOnlyItsDirectory) {
  ChangeKeys keys;
  const std::string key(kChangesKeyBytes, 'k');
  EXPECT_FALSE(keys.Add(InodeId(5), "short").ok());
  ASSERT_TRUE(keys.Add(InodeId(5), key).ok());
  EXPECT_FALSE(keys.Take(InodeId(6), key));
  EXPECT_TRUE(keys.Take(InodeId(5), key));
  EXPECT_FALSE(keys.Take(InodeId(5), key));
}

TEST(DescriptorCallsTest, MountsOnOursCoverTheirPlaces) {
  const std::vector<MountEntry> mounts = ParseMountInfo(
      "1 0 8:1 / / rw - ext4 /dev/a rw\n"
      "2 1 0:57 / /mnt rw - fuse.cairn m rw\n"
      "3 2 0:60 / /mnt/a/hidden rw - tmpfs t rw\n"
      "4 1 0:57 /team /data rw - fuse.cairn m rw\n"
      "5 4 0:57 /team/in\\040put /data/in\\040put ro - fuse.cairn m rw\n"
      "6 2 0:57 / /mnt ro - fuse.cairn m rw\n"
      "7 1 0:61 / /tmp rw - tmpfs t rw\n");
  EXPECT_THAT(CoveredPaths(mounts, "0:57"), ::testing::ElementsAre("/a/hidden", "/team/in put"));
}

}  // namespace
}  // namespace cairn::fuse
