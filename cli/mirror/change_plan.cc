#include "cli/mirror/change_plan.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_split.h"

namespace cairn::mirroring {
namespace {

copying::Change& ChangeAt(copying::Change& root, const std::string& path) {
  copying::Change* change = &root;
  for (const absl::string_view name : absl::StrSplit(path, '/')) {
    if (name != ".") change = &change->children[std::string(name)];
  }
  return *change;
}

// A rollback fetches files from the staging directory. The rest of the state is never moved.
bool MayDetach(const std::string& path) {
  return !IsStatePath(path) ||
         path.starts_with(fmt::format("{}/{}/", copying::kMirrorStateName, kStagingName));
}

std::string ParentOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  return path.substr(0, slash == std::string::npos ? 0 : slash);
}

bool MarkStagedPaths(copying::Change& change) {
  change.holds_staged = !change.staged_name.empty();
  for (auto& [name, child] : change.children) change.holds_staged |= MarkStagedPaths(child);
  return change.holds_staged;
}

// Takes the paths out of `removed` where a new file or directory has taken an old one's place.
void KeepReplaced(const std::vector<v1::Difference>& differences, std::set<std::string>& removed,
                  copying::Change& root) {
  std::set<std::string> leaving;                // Directories that take their entries along.
  std::set<std::pair<std::string, bool>> gone;  // With whether it is a directory.
  std::set<std::pair<std::string, bool>> created;
  for (const v1::Difference& each : differences) {
    const bool is_directory = S_ISDIR(each.mode());
    if (is_directory && each.kind() == v1::CHANGE_REMOVED) leaving.insert(each.path());
    if (is_directory && each.kind() == v1::CHANGE_RENAMED) leaving.insert(each.other_path());
    if (!each.other_path().empty()) continue;
    if (each.kind() == v1::CHANGE_REMOVED) gone.emplace(each.path(), is_directory);
    if (each.kind() == v1::CHANGE_CREATED) created.emplace(each.path(), is_directory);
  }
  for (const auto& [path, is_directory] : gone) {  // A directory comes before its entries.
    std::string above = ParentOf(path);
    while (!above.empty() && !leaving.contains(above)) above = ParentOf(above);
    if (!above.empty() || !created.contains({path, is_directory})) continue;
    leaving.erase(path);
    if (removed.erase(path) > 0 && !is_directory) ChangeAt(root, path).replaces = true;
  }
}

}  // namespace

ChangePlan PlanChanges(const std::vector<v1::Difference>& differences, uint64_t pass,
                       bool keeps_replaced) {
  ChangePlan plan;
  std::map<std::string, std::string> kept;
  std::set<std::string> removed;
  for (const v1::Difference& each : differences) {
    if (each.kind() == v1::CHANGE_REMOVED) {
      if (MayDetach(each.path())) removed.insert(each.path());
      continue;
    }
    copying::Change& change = ChangeAt(plan.root, each.path());
    const std::string& older_path = each.other_path();
    change.is_new |= each.kind() == v1::CHANGE_CREATED;
    if (older_path.empty() || !MayDetach(older_path)) continue;
    change.older_path = older_path;
    change.has_new_contents |= each.kind() == v1::CHANGE_MODIFIED;
    if (each.kind() != v1::CHANGE_RENAMED && each.kind() != v1::CHANGE_CREATED) continue;
    change.staged_name = fmt::format("{:x}-{}", pass, each.inode());
    change.is_link = each.kind() == v1::CHANGE_CREATED;
    if (change.is_link) {
      kept.emplace(change.staged_name, older_path);
    } else {
      plan.detached.push_back({older_path, change.staged_name});
    }
  }
  MarkStagedPaths(plan.root);
  if (keeps_replaced) KeepReplaced(differences, removed, plan.root);
  for (const auto& [staged_name, path] : kept) plan.kept.push_back({path, staged_name});
  for (const std::string& path : removed) {
    if (!removed.contains(ParentOf(path))) plan.detached.push_back({path, ""});
  }
  std::ranges::stable_sort(plan.detached, std::greater(),
                           [](const ChangePlan::Step& step) { return DepthOf(step.path); });
  return plan;
}

std::map<uint64_t, ModifiedFile> FindModifiedFiles(const std::vector<v1::Difference>& differences) {
  std::map<uint64_t, ModifiedFile> files;
  for (const v1::Difference& each : differences) {
    if (each.kind() != v1::CHANGE_MODIFIED) continue;
    files[each.inode()].older_path = each.other_path();
    ++files[each.inode()].older_names;
  }
  for (const v1::Difference& each : differences) {
    const auto found = files.find(each.inode());
    if (found == files.end()) continue;
    if (each.kind() == v1::CHANGE_CREATED) --found->second.older_names;
    if (each.kind() == v1::CHANGE_REMOVED) ++found->second.older_names;
  }
  return files;
}

size_t CountLostPaths(const std::vector<v1::Difference>& differences) {
  std::set<std::string> lost;
  for (const v1::Difference& each : differences) {
    if (each.kind() == v1::CHANGE_REMOVED && !IsStatePath(each.path())) lost.insert(each.path());
  }
  for (const v1::Difference& each : differences) {
    if (each.kind() != v1::CHANGE_REMOVED) lost.erase(each.path());
  }
  return lost.size();
}

copying::Change TouchedPaths(const std::vector<v1::Difference>& differences) {
  copying::Change root;
  for (const v1::Difference& each : differences) {
    for (const std::string& path : {each.path(), each.from()}) {
      if (!path.empty() && !IsStatePath(path)) ChangeAt(root, path);
    }
  }
  return root;
}

std::vector<v1::Difference> Reversed(std::vector<v1::Difference> differences) {
  for (v1::Difference& each : differences) {
    if (each.kind() == v1::CHANGE_CREATED || each.kind() == v1::CHANGE_REMOVED) {
      each.set_kind(each.kind() == v1::CHANGE_CREATED ? v1::CHANGE_REMOVED : v1::CHANGE_CREATED);
    } else {
      each.mutable_path()->swap(*each.mutable_other_path());
      each.clear_from();
    }
  }
  std::erase_if(differences, [](const v1::Difference& each) { return each.path().empty(); });
  return differences;
}

bool IsStatePath(const std::string& path) {
  const std::string first = path.substr(0, path.find('/'));
  return first == copying::kMirrorStateName || first == copying::kCopyStateName;
}

size_t DepthOf(const std::string& path) {
  return static_cast<size_t>(std::ranges::count(path, '/'));
}

}  // namespace cairn::mirroring
