#include "metaserver/placement/id_table.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

#include "common/ids.h"
#include "tests/common/test_seed.h"

namespace cairn {
namespace {

using NumberTable = IdTable<PgId, int>;

std::map<PgId, int> RowsOf(const NumberTable& table) {
  return {table.begin(), table.end()};
}

TEST(IdTable, BehavesLikeAMapAndNoCopyChangesWithIt) {
  std::mt19937 random(TestSeed());
  NumberTable table;
  std::map<PgId, int> model;
  std::vector<std::pair<NumberTable, std::map<PgId, int>>> copies;
  for (int step = 0; step < 3000; ++step) {
    const auto near = static_cast<uint32_t>(random() % 700);
    const PgId id(random() % 8 == 0 ? UINT32_MAX - near : near);
    if (step % 3 == 0) table[id] = model[id] = step;
    if (step % 3 == 1) table.Put(id, model[id] = step);
    if (step % 3 == 2) table.erase(id);
    if (step % 3 == 2) model.erase(id);
    ASSERT_EQ(table.size(), model.size());
    ASSERT_EQ(table.find(id) != table.end(), model.contains(id));
    if (step % 200 == 0) copies.emplace_back(table, model);
  }
  for (auto& [id, row] : table) row = -1;
  for (const auto& [copy, rows] : copies) EXPECT_EQ(RowsOf(copy), rows);
}

TEST(IdTable, ACopySharesTheRowsThatHaveNotChanged) {
  NumberTable table;
  for (uint32_t id = 1; id <= 1000; ++id) table[PgId(id)] = 1;
  NumberTable copy = table;
  copy[PgId(500)] = 2;
  EXPECT_NE(copy.Find(PgId(500)), table.Find(PgId(500)));
  EXPECT_EQ(copy.Find(PgId(501)), table.Find(PgId(501)));
}

TEST(IdTable, VisitsTheNewerRowsBehindAnId) {
  NumberTable table;
  for (uint32_t id = 1; id <= 1000; ++id) {
    table[PgId(id)] = 0;
    table.SetVersion(PgId(id), id % 300 == 0 ? 7 : 3);
  }
  const auto newer = [&](uint64_t since, uint32_t after, size_t most) {
    std::vector<uint32_t> ids;
    table.VisitNewer(since, PgId(after), [&](PgId id, int) {
      ids.push_back(id.value);
      return ids.size() < most;
    });
    return ids;
  };
  EXPECT_EQ(newer(3, 0, 9), (std::vector<uint32_t>{300, 600, 900}));
  EXPECT_EQ(newer(3, 300, 1), (std::vector<uint32_t>{600}));
  EXPECT_TRUE(newer(7, 0, 9).empty());
}

}  // namespace
}  // namespace cairn
