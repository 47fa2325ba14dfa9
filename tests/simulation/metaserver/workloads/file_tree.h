// A full copy of a directory tree with its data, to compare the cluster with.
#pragma once

#include <map>
#include <string>

#include "namespace/quota_id.h"
#include "tests/simulation/metaserver/cluster/world.h"

namespace cairn::testing {

struct FileCopy {
  uint64_t inode = 0;  // In an expected tree it only says which names are hard links of one file.
  bool is_directory = false;
  uint64_t size = 0;
  Blocks blocks{};
  uint64_t allocated_bytes = 0;  // Not compared.
};
using FileTree = std::map<std::string, FileCopy>;  // The top is "", and its entries are "/name".

// These read the committed rows and the model disk. `top` may lie in a snapshot.
FileTree ReadTree(World& world, uint64_t top);
Blocks ReadBlocks(World& world, const v1::InodeRecord& file);

FileTree Subtree(const FileTree& tree, const std::string& path);
FileTree Without(FileTree tree, const std::string& path);
// Replaces whatever is at `path`.
FileTree With(FileTree tree, const std::string& path, const FileTree& subtree);
// The same contents and internal hard links, in other inodes.
FileTree Cloned(FileTree tree);
FileTree WithoutHardLinks(FileTree tree);
Room CountUsage(const FileTree& tree);
// Describes the first difference. Empty if there is none.
std::string FindDifference(const FileTree& expected, const FileTree& actual);

}  // namespace cairn::testing
