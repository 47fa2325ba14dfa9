#include "namespace/rows/ancestor_walk.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

#include "metaserver/store/kv_store.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::testing {
namespace {

using WalkedIds = std::vector<uint64_t>;

WalkedIds WalkUp(uint64_t start, const std::map<uint64_t, uint64_t>& parents,
                 std::set<InodeId>* visited = nullptr) {
  RowChanges rows;
  for (const auto& [inode, parent] : parents) {
    v1::InodeRecord record;
    record.set_parent(parent);
    rows[schema::InodeKey(InodeId(inode))] = record.SerializeAsString();
  }
  const auto store = MakeMemoryStore();
  EXPECT_TRUE(store->Write(rows, false).ok());
  const auto view = store->View();
  WalkedIds ids;
  for (AncestorWalk at(*view, InodeId{start}, visited); at; at.Up()) {
    EXPECT_TRUE(at.FindInode().has_value());
    ids.push_back(at.id().value);
  }
  return ids;
}

TEST(AncestorWalkTest, EndsAfterTheRootAMissingRowOrADetachedTop) {
  EXPECT_EQ(WalkUp(3, {{3, 2}, {2, 1}, {1, 1}}), (WalkedIds{3, 2, 1}));
  EXPECT_EQ(WalkUp(3, {{3, 2}}), (WalkedIds{3, 2}));
  EXPECT_EQ(WalkUp(3, {{3, 0}}), WalkedIds{3});
}

TEST(AncestorWalkTest, EndsAtAVisitedDirectory) {
  std::set<InodeId> visited;
  EXPECT_EQ(WalkUp(3, {{3, 2}, {2, 3}}, &visited), (WalkedIds{3, 2}));
  EXPECT_EQ(WalkUp(4, {{4, 2}, {2, 3}}, &visited), WalkedIds{4});
}

}  // namespace
}  // namespace cairn::testing
