#include "common/shown_inode.h"

#include <gtest/gtest.h>

#include <set>

namespace cairn {
namespace {

TEST(ShownInodeTest, NumbersOfAllSlotsStayDistinctAsDoublesAndLeadBack) {
  std::set<double> seen;
  for (const uint64_t slot : {0U, 1U, 255U, 256U, 511U, 512U, 1360U, (1U << 19) - 1}) {
    for (const uint64_t live : {1ULL, 2ULL, 3ULL, (1ULL << 33) - 1, 1ULL << 33, (1ULL << 44) - 1}) {
      const uint64_t id = slot << 44 | live;
      EXPECT_EQ(FromShownInode(ToShownInode(id)), id);
      if (live >> 33 != 0) continue;
      EXPECT_LT(ToShownInode(id), uint64_t{1} << 53);
      EXPECT_TRUE(seen.insert(static_cast<double>(ToShownInode(id))).second) << id;
    }
  }
}

}  // namespace

}  // namespace cairn
