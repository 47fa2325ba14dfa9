#include "metaserver/reports/overview/tree_sums.h"

#include <gmock/gmock.h>

#include <array>
#include <map>

#include "tests/metaserver/reports/overview/tree_rows.h"

namespace cairn::testing {
namespace {

// Files, directories, bytes and names of linked files, by branch.
using BranchSums = std::map<std::string, std::array<uint64_t, 4>>;

BranchSums SumInPages(const TreeRows& tree, int page_entries) {
  BranchSums sums;
  v1::SumTreeRequest request;
  request.add_stack()->set_directory(kRootInode.value);
  while (!request.stack().empty()) {
    const v1::SumTreeResponse page = SumTree(*tree.View(), request, page_entries).value();
    for (const auto& branch : page.branches()) {
      auto& [files, directories, bytes, linked] = sums[branch.name()];
      files += branch.files();
      directories += branch.directories();
      bytes += branch.bytes();
      linked += static_cast<uint64_t>(branch.linked_size());
    }
    *request.mutable_stack() = page.stack();
  }
  return sums;
}

TEST(TreeSumsTest, EveryPageSizeGivesTheSameSumsByBranch) {
  TreeRows tree;
  tree.Add(kRootInode, "file", S_IFREG, 1);
  tree.Add(kRootInode, "symlink", S_IFLNK, 99);
  tree.Add(kRootInode, "empty", S_IFDIR);
  const InodeId a = tree.Add(kRootInode, "a", S_IFDIR);
  const InodeId deep = tree.Add(tree.Add(a, "b", S_IFDIR), "c", S_IFDIR);
  for (int i = 0; i < 5; ++i) tree.Add(i % 2 == 0 ? a : deep, std::to_string(i), S_IFREG, 10);
  tree.Link(kRootInode, "second", tree.Add(deep, "first", S_IFREG, 1000, 2));

  const BranchSums expected = {{"", {2, 0, 1, 1}}, {"a", {5, 3, 50, 1}}, {"empty", {0, 1, 0, 0}}};
  for (int entries = 1; entries < 20; ++entries) EXPECT_EQ(SumInPages(tree, entries), expected);
}

TEST(TreeSumsTest, ATopThatIsNoDirectoryIsRefused) {
  TreeRows tree;
  v1::SumTreeRequest request;
  EXPECT_EQ(SumTree(*tree.View(), request).error().code(), ErrorCode::kInvalidArgument);
  request.add_stack()->set_directory(tree.Add(kRootInode, "file", S_IFREG).value);
  EXPECT_EQ(SumTree(*tree.View(), request).error().code(), ErrorCode::kNotDirectory);
}

}  // namespace
}  // namespace cairn::testing
