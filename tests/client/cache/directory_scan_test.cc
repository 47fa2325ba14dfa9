#include "client/cache/directory_scan.h"

#include <gtest/gtest.h>

namespace cairn::client {
namespace {

// Returns how many entries are fetched for so many misses in a directory of this size.
uint64_t CountScanned(uint64_t size, int misses, uint64_t max_entries = UINT64_MAX) {
  const uint64_t step = INT64_MAX / size;
  DirectoryScan scan;
  uint64_t fetched = 0;
  for (int i = 0; i < misses; ++i) {
    const std::optional<ListingPage> page = scan.OnMiss(max_entries);
    if (!page) continue;
    EXPECT_EQ(page->cookie, fetched * step);
    v1::ReadDirectoryResponse reply;
    for (uint32_t n = 0; n < page->entries && fetched < size; ++n) {
      reply.add_entries()->set_cookie(++fetched * step);
    }
    reply.set_end(fetched == size);
    scan.OnFetched(reply);
  }
  return fetched;
}

TEST(DirectoryScanTest, AFewMissesFetchNothing) {
  EXPECT_EQ(CountScanned(100, 15), 0U);
  EXPECT_EQ(CountScanned(100, 16), 100U);
}

TEST(DirectoryScanTest, ALargeDirectoryNeedsProportionallyMoreMisses) {
  EXPECT_EQ(CountScanned(1'000'000, 30'000), 128U);
  EXPECT_EQ(CountScanned(10'000, 300), 128U);
  EXPECT_EQ(CountScanned(10'000, 330), 10'000U);
}

TEST(DirectoryScanTest, ADirectoryThatWouldOverflowTheCacheIsNotFetched) {
  EXPECT_EQ(CountScanned(10'000, 10'000, /*max_entries=*/5000), 128U);
  EXPECT_EQ(CountScanned(10'000, 10'000, /*max_entries=*/100), 0U);
}

TEST(DirectoryScanTest, AnUnansweredPageEndsTheScan) {
  DirectoryScan scan;
  int pages = 0;
  for (int i = 0; i < 1000; ++i) pages += scan.OnMiss(UINT64_MAX) ? 1 : 0;
  EXPECT_EQ(pages, 1);
}

}  // namespace
}  // namespace cairn::client
