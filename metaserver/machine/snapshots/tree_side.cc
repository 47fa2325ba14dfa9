#include "metaserver/machine/snapshots/tree_side.h"

#include <set>
#include <utility>

#include "metaserver/machine/rows/name_rows.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// The paths of a very deep tree would fill the memory.
constexpr size_t kMostKnownPlaces = 4096;

bool HoldsItsOnlyName(const v1::InodeRecord& inode) {
  return !inode.name().empty() && (IsDirectory(inode) || inode.attributes().links() == 1);
}

}  // namespace

Result<std::optional<v1::InodeRecord>> TreeSide::Find(InodeId inode) const {
  return FindInodeRow(view_, NumberOf(inode));
}

TreeSide::Place TreeSide::PlaceOf(const v1::InodeRecord& directory, const Place& above) const {
  const v1::Attributes& attributes = directory.attributes();
  if (!above.prefix || !IsDirectory(directory) ||
      !CheckAccess(attributes, caller_, kMayExecute).ok()) {
    return {std::nullopt, false, above.is_inside && IsDirectory(directory)};
  }
  const bool is_top = LiveInodeOf(InodeId(attributes.inode())) == top_;
  return {is_top ? "" : *above.prefix + directory.name() + "/",
          above.can_list && CheckAccess(attributes, caller_, kMayRead).ok(), true};
}

Result<std::optional<std::string>> TreeSide::FindPrefix(InodeId directory) {
  if (places_.size() > kMostKnownPlaces) places_.clear();
  std::vector<v1::InodeRecord> unknown;  // The lowest comes first.
  std::set<InodeId> seen;
  Place place;
  for (InodeId at = LiveInodeOf(directory); at != InodeId() && seen.insert(at).second;) {
    if (const auto known = places_.find(at); known != places_.end()) {
      place = known->second;
      break;
    }
    ASSIGN_OR_RETURN(auto record, Find(at));
    if (!record) break;
    unknown.push_back(*std::move(record));
    if (at == top_) place = {"", true, true};
    at = at == top_ ? InodeId() : LiveInodeOf(InodeId(unknown.back().parent()));
  }
  for (; !unknown.empty(); unknown.pop_back()) {
    place = PlaceOf(unknown.back(), place);
    if (unknown.size() > kMostKnownPlaces) continue;
    places_[LiveInodeOf(InodeId(unknown.back().attributes().inode()))] = place;
  }
  has_hidden_ |= place.is_inside && !place.can_list;
  return place.can_list ? place.prefix : std::nullopt;
}

Result<std::optional<std::string>> TreeSide::FindOnlyPath(const v1::InodeRecord& inode) {
  if (LiveInodeOf(InodeId(inode.attributes().inode())) == top_) return ".";
  if (!HoldsItsOnlyName(inode)) return std::nullopt;
  ASSIGN_OR_RETURN(std::optional<std::string> path, FindPrefix(InodeId(inode.parent())));
  if (path) *path += inode.name();
  return path;
}

// Only live files have rows for their names. Those stand in for the parents that a row cannot hold.
Result<std::vector<std::string>> TreeSide::FindPaths(const v1::InodeRecord& inode) {
  std::vector<std::string> paths;
  ASSIGN_OR_RETURN(std::optional<std::string> only, FindOnlyPath(inode));
  if (only) paths.push_back(*std::move(only));
  if (IsDirectory(inode) || HoldsItsOnlyName(inode) || inode.attributes().links() == 0)
    return paths;
  v1::InodeRecord live = inode;
  live.mutable_attributes()->set_inode(LiveInodeOf(InodeId(inode.attributes().inode())).value);
  ASSIGN_OR_RETURN(const std::vector<InodeId> parents, FindAllParents(view_, live));
  std::set<InodeId> directories;
  for (const InodeId parent : parents) directories.insert(NumberOf(parent));
  for (const InodeId directory : directories) {
    ASSIGN_OR_RETURN(const std::optional<std::string> prefix, FindPrefix(directory));
    if (!prefix) continue;
    const auto visit = [&](auto, const auto& entry) {
      if (entry.inode() == inode.attributes().inode()) paths.push_back(*prefix + entry.name());
      return paths.size() < inode.attributes().links();
    };
    RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view_, schema::DentryPrefix(directory), visit));
  }
  return paths;
}

}  // namespace cairn
