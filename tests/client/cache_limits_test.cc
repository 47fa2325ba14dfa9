#include "client/cache_limits.h"

#include <gtest/gtest.h>

#include "client/page_versions.h"

namespace cairn::client {
namespace {

constexpr uint64_t kGibibyte = uint64_t{1} << 30;

TEST(CacheLimitsTest, AHostOf16GiBKeepsAMillionFiles) {
  const CacheLimits limits = DivideCacheMemory(DefaultCacheMemory(16 * kGibibyte));
  EXPECT_GE(limits.metadata_bytes, 1'000'000U * 600);
  EXPECT_GE(limits.page_versions, 1'000'000U);
}

TEST(CacheLimitsTest, ASmallHostKeepsThePagesOfAMillionFiles) {
  EXPECT_GE(DivideCacheMemory(DefaultCacheMemory(kGibibyte)).page_versions, 1'000'000U);
}

TEST(CacheLimitsTest, ASmallHostKeepsAllIdleAndUnsyncedFiles) {
  const CacheLimits limits = DivideCacheMemory(DefaultCacheMemory(kGibibyte));
  EXPECT_EQ(limits.idle_files, 8192U);
  EXPECT_EQ(limits.unsynced_files, 65536U);
}

TEST(CacheLimitsTest, EveryPartShrinksWithTheBound) {
  const CacheLimits limits = DivideCacheMemory(32U << 20);
  EXPECT_LE(limits.metadata_bytes + limits.page_versions * PageVersions::kBytesPerFile, 8U << 20);
  EXPECT_LT(limits.idle_files + limits.closed_files + limits.unsynced_files, 5000U);
}

TEST(PageVersionsTest, TheNewestAreKeptAndEachIsTakenOnce) {
  constexpr SessionId kOnly{1};
  PageVersions versions(10);
  for (uint64_t inode = 1; inode <= 21; ++inode) versions.Put(kOnly, InodeId(inode), inode + 100);
  EXPECT_EQ(versions.Take(kOnly, InodeId(1)), 0U);
  for (uint64_t inode = 12; inode <= 21; ++inode) {
    EXPECT_EQ(versions.Take(kOnly, InodeId(inode)), inode + 100);
    EXPECT_EQ(versions.Take(kOnly, InodeId(inode)), 0U);
  }
}

TEST(PageVersionsTest, NoneOutlastsItsSession) {
  PageVersions versions(10);
  versions.Put(SessionId(1), InodeId(5), 7);
  versions.Put(SessionId(1), InodeId(6), 7);
  EXPECT_EQ(versions.Take(SessionId(2), InodeId(5)), 0U);
  versions.Put(SessionId(2), InodeId(5), 7);
  EXPECT_EQ(versions.Take(SessionId(2), InodeId(6)), 0U);
}

}  // namespace
}  // namespace cairn::client
