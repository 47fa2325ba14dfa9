#include "metaserver/reports/search/file_paths.h"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/printable.h"
#include "metaserver/leader/retained/layer_holders.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr std::string_view kLost = "...";

class PathFinder {
 public:
  PathFinder(const ReadView& view, size_t most_entries) : view_(view), left_(most_entries) {}

  // Looks for names of `wanted` and of all directories above, from below.
  void Search(std::set<InodeId> wanted);
  std::string PathOf(InodeId file) const;

 private:
  struct Entry {
    InodeId parent;
    std::string name;
  };
  void SearchIn(InodeId directory, std::set<InodeId> wanted);

  const ReadView& view_;
  size_t left_;
  std::map<InodeId, Entry> entries_;
  std::set<InodeId> asked_;  // damaged rows may lead in a circle
};

// An error of the disk leaves paths out; whoever reads the rows themselves meets it, too.
void PathFinder::Search(std::set<InodeId> wanted) {
  while (!wanted.empty() && left_ > 0) {
    std::map<InodeId, std::set<InodeId>> by_directory;
    for (const InodeId inode : wanted) {
      const auto record = FindInodeRow(view_, inode);
      if (record && *record) by_directory[InodeId((*record)->parent())].insert(inode);
    }
    wanted.clear();
    for (auto& [directory, inodes] : by_directory) {
      SearchIn(directory, std::move(inodes));
      const bool is_known = directory == kRootInode || entries_.contains(directory);
      if (!is_known && asked_.insert(directory).second) wanted.insert(directory);
    }
  }
}

void PathFinder::SearchIn(InodeId directory, std::set<InodeId> wanted) {
  const auto visit = [&](std::string_view, const v1::DentryRecord& entry) {
    if (wanted.empty() || left_ == 0) return false;
    --left_;
    const InodeId inode(entry.inode());
    if (wanted.erase(inode) > 0) entries_[inode] = {directory, Printable(entry.name())};
    return true;
  };
  (void)ScanRows<v1::DentryRecord>(view_, schema::DentryPrefix(directory), visit);
}

std::string PathFinder::PathOf(InodeId file) const {
  auto found = entries_.find(file);
  if (found == entries_.end()) return "";
  std::string path;
  for (; found != entries_.end(); found = entries_.find(found->second.parent)) {
    const Entry& entry = found->second;
    if (path.size() + entry.name.size() + 1 + kLost.size() > kMostPathBytes) break;
    path = "/" + entry.name + path;
    if (entry.parent == kRootInode) return path;
  }
  return std::string(kLost) + path;
}

// Returns nullopt if the number is not that of a layer.
std::optional<std::string> PathOfLayer(const ReadView& view, InodeId number) {
  if (!FindLayer(view, number).value_or(std::nullopt)) return std::nullopt;
  const auto holders = FindLayerHolders(view, number).value_or(std::vector<LayerUser>());
  if (holders.empty()) return "";
  const std::string path = PathOfHolder(view, holders.front());
  return holders.size() == 1 ? path : path + " (shared with snapshots, clones or the trash)";
}

}  // namespace

std::map<InodeId, std::string> FindPaths(const ReadView& view, const std::set<InodeId>& inodes,
                                         size_t most_entries) {
  std::set<InodeId> wanted = inodes;
  wanted.erase(kRootInode);
  PathFinder finder(view, most_entries);
  finder.Search(std::move(wanted));
  std::map<InodeId, std::string> paths;
  for (const InodeId inode : inodes) {
    paths[inode] = inode == kRootInode ? "/" : finder.PathOf(inode);
  }
  return paths;
}

void AddPaths(const ReadView& view, const std::set<InodeId>& cut_short,
              std::vector<v1::ChunkFinding>& findings, size_t most_entries) {
  std::set<InodeId> wanted;
  std::map<InodeId, v1::ChunkFinding*> last;
  std::map<InodeId, std::string> layers;
  for (v1::ChunkFinding& finding : findings) {
    const InodeId inode(finding.inode());
    if (finding.code() != "ORPHAN" && !wanted.contains(inode) && !layers.contains(inode)) {
      const std::optional<std::string> path = PathOfLayer(view, inode);
      if (path) layers[inode] = *path;
      if (!path) wanted.insert(inode);
    }
    last[inode] = &finding;
  }
  PathFinder finder(view, most_entries);
  finder.Search(std::move(wanted));
  for (v1::ChunkFinding& finding : findings) {
    const InodeId inode(finding.inode());
    finding.set_path(layers.contains(inode) ? layers.at(inode) : finder.PathOf(inode));
  }
  for (const InodeId inode : cut_short) {
    const auto found = last.find(inode);
    if (found != last.end()) found->second->set_and_more(true);
  }
}

}  // namespace cairn
