#include "tests/simulation/metaserver/workloads/file_tree.h"

#include <set>

#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "namespace/operations/queries.h"

namespace cairn::testing {
namespace {

bool IsWithin(const std::string& path, const std::string& top) {
  return path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/');
}

std::string DescribeCopy(const FileCopy& file) {
  std::string text = file.is_directory ? "a directory" : fmt::format("{} bytes", file.size);
  for (const auto& [offset, value] : file.blocks) text += fmt::format(" {}={}", offset, value);
  return text;
}

}  // namespace

Blocks ReadBlocks(World& world, const v1::InodeRecord& file) {
  v1::TokenClaims token;
  token.set_inode(file.attributes().inode());
  token.set_generation(file.file().generation());
  token.set_issued_era(LoadState(*world.View())->books().era());
  const Status described =
      DescribeLayers(*world.View(), InodeId(token.inode()), file.file(), token);
  world.Expect(described.ok(), described.message());
  const auto blocks =
      world.chunkserver().disks.Read(token, EntryOf(file).file(), file.attributes().size());
  world.Expect(blocks.has_value(), "rule S3: a new token is refused");
  return blocks.value_or(Blocks());
}

FileTree ReadTree(World& world, uint64_t top) {
  const PastView view(*world.View());
  FileTree tree{{"", {top}}};
  for (auto& [path, file] :
       tree) {  // Entries sort after their directory, so the loop reaches them.
    const InodeId inode(file.inode);
    const Result<v1::InodeRecord> record = LoadInode(view, inode);
    world.Expect(record.has_value(), "a name has no inode");
    if (!record) break;
    file.is_directory = IsDirectory(*record);
    if (file.is_directory) {
      for (const auto& entry : RowsOf<v1::DentryRecord>(view, schema::DentryPrefix(inode))) {
        tree[path + "/" + entry.name()].inode = entry.inode();
      }
    } else {
      file.size = record->attributes().size();
      if (file.size > 0) file.blocks = ReadBlocks(world, *record);
      file.allocated_bytes = AllocatedBytes(record->file(), file.size);
    }
  }
  return tree;
}

FileTree Subtree(const FileTree& tree, const std::string& path) {
  FileTree subtree;
  for (const auto& [each, file] : tree) {
    if (IsWithin(each, path)) subtree[each.substr(path.size())] = file;
  }
  return subtree;
}

FileTree Without(FileTree tree, const std::string& path) {
  std::erase_if(tree, [&](const auto& entry) { return IsWithin(entry.first, path); });
  return tree;
}

FileTree With(FileTree tree, const std::string& path, const FileTree& subtree) {
  tree = Without(std::move(tree), path);
  for (const auto& [rest, file] : subtree) tree[path + rest] = file;
  return tree;
}

FileTree Cloned(FileTree tree) {
  for (auto& [path, file] : tree) file.inode = ~file.inode;
  return tree;
}

FileTree WithoutHardLinks(FileTree tree) {
  uint64_t last = 0;
  for (auto& [path, file] : tree) file.inode = ++last;
  return tree;
}

Room CountUsage(const FileTree& tree) {
  std::set<uint64_t> seen;
  Room usage;
  for (const auto& [path, file] : tree) {
    if (seen.insert(file.inode).second) usage += {file.allocated_bytes, 1};
  }
  return usage;
}

std::string FindDifference(const FileTree& expected, const FileTree& actual) {
  std::map<uint64_t, uint64_t> to_actual;
  std::map<uint64_t, uint64_t> to_expected;
  for (const auto& [path, wanted] : expected) {
    if (!actual.contains(path)) return path + " is missing";
    const FileCopy& found = actual.at(path);
    if (found.is_directory != wanted.is_directory || found.size != wanted.size ||
        found.blocks != wanted.blocks) {
      return fmt::format("{} is {} instead of {}", path, DescribeCopy(found), DescribeCopy(wanted));
    }
    if (to_actual.try_emplace(wanted.inode, found.inode).first->second != found.inode ||
        to_expected.try_emplace(found.inode, wanted.inode).first->second != wanted.inode) {
      return path + " has other hard links";
    }
  }
  for (const auto& [path, file] : actual) {
    if (!expected.contains(path)) return path + " should not exist";
  }
  return "";
}

}  // namespace cairn::testing
