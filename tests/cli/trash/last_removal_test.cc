#include "cli/trash/last_removal.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

v1::TrashItem RemovedItem(const std::string& path, uint32_t remover, uint64_t began_seconds,
                          uint64_t seconds) {
  v1::TrashItem item;
  item.set_id(seconds);
  item.set_path(path);
  item.set_remover(remover);
  item.set_began_ms(began_seconds * 1000);
  item.set_removed_ms(seconds * 1000);
  return item;
}

TEST(LastRemovalTest, ItReachesBackToAPauseOfTheSameUser) {
  const std::vector<v1::TrashItem> items = {
      RemovedItem("old/f", 7, 10, 10), RemovedItem("a/b/f", 7, 100, 100),
      RemovedItem("foreign/f", 8, 500, 500), RemovedItem("large", 7, 150, 900)};
  const LastRemoval last = FindLastRemoval(items, std::nullopt);
  EXPECT_EQ(last.since_ms, 100'000u);
  EXPECT_EQ(last.directories, (std::set<std::string>{"", "a/b"}));
  EXPECT_EQ(FindLastRemoval(items, 101'000).directories, (std::set<std::string>{"", "foreign"}));
  EXPECT_EQ(FindLastRemoval(items, 901'000).newest_id, 0u);
}

}  // namespace
}  // namespace cairn
