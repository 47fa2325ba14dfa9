#include "client/read/read_order.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

namespace cairn::client {
namespace {

class ReadOrderTest : public ::testing::Test {
 protected:
  static constexpr size_t kFiles = 1000;

  // The three orders are unrelated, and the two pages overlap.
  std::vector<DirectoryItem> List(uint64_t directory) {
    std::vector<DirectoryItem> items(kFiles);
    for (size_t i = 0; i < kFiles; ++i) {
      items[i].cookie = i + 3;
      items[i].name = std::to_string(i * 377 % kFiles);
      items[i].attributes.st_ino = directory * kFiles + i * 613 % kFiles;
      items[i].attributes.st_mode = S_IFREG;
    }
    items.back().last = true;
    order_.OnListed(InodeId(directory), 0, std::span(items).first(600));
    order_.OnListed(InodeId(directory), items[499].cookie, std::span(items).subspan(500));
    return items;
  }
  std::vector<ListedFile> Read(const DirectoryItem& item, uint32_t uid = 0) {
    return order_.OnRead(uid, InodeId(item.attributes.st_ino));
  }
  // Returns the number of predictions, all of which must come true.
  size_t CountPredicted(const std::vector<DirectoryItem>& items) {
    std::set<std::string> ahead;
    size_t predicted = 0;
    for (const DirectoryItem& item : items) {
      predicted += ahead.erase(item.name);
      for (const ListedFile& file : Read(item)) EXPECT_TRUE(ahead.insert(file.name).second);
      EXPECT_LE(ahead.size(), ReadOrder::kMaxFilesAhead);
    }
    EXPECT_TRUE(ahead.empty());
    return predicted;
  }

  ReadOrder order_{400'000};  // Two listings fit.
};

TEST_F(ReadOrderTest, ListingOrderIsPredictedInEveryPass) {
  const auto items = List(1);
  EXPECT_EQ(CountPredicted(items), kFiles - 2);
  EXPECT_EQ(CountPredicted(items), kFiles - 3);
}

TEST_F(ReadOrderTest, NameOrderIsPredicted) {
  auto items = List(1);
  std::ranges::sort(items, {}, &DirectoryItem::name);
  EXPECT_EQ(CountPredicted(items), kFiles - 2);
}

TEST_F(ReadOrderTest, InodeOrderIsPredicted) {
  auto items = List(1);
  std::ranges::sort(items, {}, [](const DirectoryItem& item) { return item.attributes.st_ino; });
  EXPECT_EQ(CountPredicted(items), kFiles - 2);
}

TEST_F(ReadOrderTest, ShuffledAndSparseReadsPrefetchNothing) {
  auto items = List(1);
  for (size_t i = 0; i < kFiles; i += 2) EXPECT_TRUE(Read(items[i]).empty());
  std::shuffle(items.begin(), items.end(), std::mt19937(1));
  EXPECT_EQ(CountPredicted(items), 0U);
}

TEST_F(ReadOrderTest, ASequenceSurvivesAGapAndAnotherUser) {
  const auto items = List(1);
  for (size_t i = 0; i < 50; ++i) Read(items[i]);
  EXPECT_TRUE(Read(items[700], /*uid=*/7).empty());
  EXPECT_EQ(Read(items[52]).size(), 3U);
}

TEST_F(ReadOrderTest, TheLeastRecentlyUsedListingIsDropped) {
  const auto first = List(1);
  const auto second = List(2);
  Read(first[0]);
  List(3);
  EXPECT_EQ(CountPredicted(second), 0U);
  EXPECT_EQ(CountPredicted(first), kFiles - 2);
}

}  // namespace
}  // namespace cairn::client
