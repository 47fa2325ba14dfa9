#include "cli/files/frozen_trees.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "cairn/v1/files.pb.h"
#include "cli/files/mount_caller.h"
#include "cli/files/owner_names.h"

namespace cairn {
namespace {

using ListedFreeze = v1::ListFrozenTreesResponse::Tree;

Result<std::vector<ListedFreeze>> FetchFrozenTrees(const std::string& path, const LocalFile& file,
                                                   bool only_containing) {
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::Open(path, file));
  v1::ListFrozenTreesRequest request;
  request.set_only_containing(only_containing);
  std::vector<ListedFreeze> trees;
  do {
    v1::ListFrozenTreesResponse page;
    RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_FROZEN_TREES, request, page));
    trees.insert(trees.end(), page.trees().begin(), page.trees().end());
    request.set_first(page.next());
  } while (request.first() != 0);
  return trees;
}

std::string PlaceOfFreeze(const ListedFreeze& tree) {
  return tree.path().empty() ? "(a directory that you cannot access)" : tree.path();
}

}  // namespace

Status PrintFrozenTrees(const std::string& path, bool json, const Console& console) {
  ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(path));
  ASSIGN_OR_RETURN(const auto trees, FetchFrozenTrees(path, file, /*only_containing=*/false));
  Table table({"STATE", "BY", "NOTICE", "PATH IN THE CLUSTER"});
  Json listed = Json::array();
  for (const ListedFreeze& tree : trees) {
    table.Add({tree.is_thawing() ? "thawing" : "frozen", OwnerName(tree.uid(), /*is_user=*/true),
               fmt::format("{} s", tree.notice_seconds()), PlaceOfFreeze(tree)});
    listed.push_back({{"path", tree.path()},
                      {"uid", tree.uid()},
                      {"thawing", tree.is_thawing()},
                      {"notice_seconds", tree.notice_seconds()}});
  }
  json ? PrintJson({{"trees", listed}}, console) : table.Print(console);
  return OkStatus();
}

void PrintContainingFrozenTrees(const std::string& path, const LocalFile& file,
                                const Console& console) {
  const auto trees = FetchFrozenTrees(path, file, /*only_containing=*/true);
  if (!trees) return;
  for (const ListedFreeze& tree : *trees) {
    console.out << fmt::format("frozen by user {} as part of {}\n",
                               OwnerName(tree.uid(), /*is_user=*/true), PlaceOfFreeze(tree));
  }
}

}  // namespace cairn
