// What the books should say, found by walking the names.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "metaserver/machine/feed/feed_reader.h"
#include "metaserver/machine/usage/sum_check.h"
#include "metaserver/machine/usage/sums.h"
#include "metaserver/machine/usage/usage.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/runs.h"

namespace cairn::testing {

using PathTree = std::map<std::string, uint64_t>;  // It has the inode of each path.

// Takes the path and all below it out of the tree. The keys of the result follow the path.
inline PathTree CutOut(const std::string& path, PathTree& tree) {
  PathTree below;
  std::erase_if(tree, [&](const auto& entry) {
    const bool is_below = entry.first == path || entry.first.starts_with(path + "/");
    if (is_below) below[entry.first.substr(path.size())] = entry.second;
    return is_below;
  });
  return below;
}

// Returns false if the change names an inode that does not have its path.
inline bool Replay(const v1::Change& change, PathTree& tree) {
  const std::string path = "/" + change.path();
  const std::string from = "/" + change.from();
  if (change.kind() > v1::CHANGE_EXCHANGED) {
    return (change.path() == "." ? kRootInode.value : tree[path]) == change.inode();
  }
  const PathTree former = CutOut(path, tree);
  if (change.kind() == v1::CHANGE_CREATED) tree[path] = change.inode();
  if (change.from().empty()) return true;
  for (const auto& [rest, inode] : CutOut(from, tree)) tree[path + rest] = inode;
  if (change.kind() != v1::CHANGE_EXCHANGED) return true;
  for (const auto& [rest, inode] : former) tree[from + rest] = inode;
  return true;
}

// The same for all changes after a revision.
inline bool ReplayFeed(const ReadView& view, uint64_t after, PathTree& tree) {
  v1::ReadChangesRequest request;
  request.set_inode(kRootInode.value);
  request.set_after(after);
  while (true) {
    const v1::ReadChangesResponse page = ReadFeed(view, request).value();
    for (const v1::Change& change : page.changes()) {
      if (!Replay(change, tree)) return false;
    }
    if (page.through() >= page.newest()) return true;
    request.set_after(page.through());
  }
}

class BooksWalk {
 public:
  // Returns what is wrong with the sums or with the names of inodes, or nothing.
  static std::string FindFault(const ReadView& view) {
    BooksWalk walk(view);
    const Amount all = walk.Visit(kRootInode, "");
    if (all.files != walk.files_.size()) walk.fault_ = "a file counts nowhere";
    std::set<std::string> name_rows;
    const auto add = [&](std::string_view key, std::string_view) {
      return name_rows.emplace(key).second;
    };
    CAIRN_CHECK(view.Scan("N", "N", add).ok());
    if (name_rows != walk.name_rows_) walk.fault_ = "the rows of names are not the names";
    const WrongSums wrong = CheckSums(view).value();
    return wrong.count > 0 ? wrong.examples[0] : walk.fault_;
  }
  static PathTree FindPaths(const ReadView& view) {
    BooksWalk walk(view);
    (void)walk.Visit(kRootInode, "");
    return walk.paths_;
  }

 private:
  explicit BooksWalk(const ReadView& view) : view_(view) {}

  // NOLINTNEXTLINE(misc-no-recursion): the trees of tests are shallow.
  Amount Visit(InodeId directory, const std::string& path) {
    Amount sum{.directories = 1};
    std::map<std::string, InodeId> entries;
    const std::string prefix = schema::DentryPrefix(directory);
    const auto add = [&](std::string_view, const v1::DentryRecord& entry) {
      return entries.emplace(entry.name(), InodeId(entry.inode())).second;
    };
    CAIRN_CHECK(ScanRows<v1::DentryRecord>(view_, prefix, prefix, add).ok());
    std::set<InodeId> counted;
    for (const auto& [name, id] : entries) {
      const v1::InodeRecord inode = LoadInode(view_, id).value();
      const std::string below = fmt::format("{}/{}", path, name);
      paths_[below] = id.value;
      const bool is_parent = inode.parent() == directory.value;
      if (!is_parent || inode.name() != name) {
        name_rows_.insert(schema::NameKey(id, directory, name));
      }
      if (IsDirectory(inode)) {
        sum += Visit(id, below);
        continue;
      }
      files_.insert(id);
      if (!is_parent || !counted.insert(id).second) continue;
      const uint64_t size = IsRegularFile(inode) ? inode.attributes().size() : 0;
      sum += {size, inode.has_file() ? AllocatedBytes(inode.file(), size) : 0, 1, 0};
    }
    v1::GetUsageRequest request;
    request.set_inode(directory.value);
    if (Amount::From(ReadUsage(view_, request, true).value().total()) != sum) {
      fault_ = fmt::format("the sums of directory {} are not those of a walk", directory);
    }
    return sum;
  }

  const ReadView& view_;
  PathTree paths_;
  std::set<InodeId> files_;
  std::set<std::string> name_rows_;
  std::string fault_;
};

}  // namespace cairn::testing
