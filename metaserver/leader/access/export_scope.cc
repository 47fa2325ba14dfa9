#include "metaserver/leader/access/export_scope.h"

#include <vector>

#include "metaserver/machine/snapshots/inherited_snapshots.h"
#include "namespace/operations/parents.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"
#include "permissions/confinement.h"

namespace cairn {
namespace {

constexpr size_t kMostCachedLinks = size_t{1} << 20;

// It may lie in a snapshot that was taken above the export.
bool IsTopOfExport(const ReadView& view, const v1::Export& rule, InodeId inode) {
  return IsDirectoryOfExport(view, rule, inode) &&
         (!IsInSnapshot(inode) ||
          ExportPrecedesSnapshot(view, rule, SlotOf(inode)).value_or(false));
}

Result<bool> IsExportedDirectory(const ReadView& view, const v1::Export& rule, uint64_t directory) {
  for (AncestorWalk at(view, InodeId{directory}); at; at.Up()) {
    ASSIGN_OR_RETURN(const auto record, at.FindInode());
    if (!record || !SomeCallerMay(rule, record->attributes(), kMayExecute)) return false;
    if (IsTopOfExport(view, rule, at.id())) return true;
  }
  return false;
}

}  // namespace

Result<std::optional<v1::Export>> FindExport(const ReadView& view, std::string_view name) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  if (state.export_count() == 0) return std::nullopt;
  ASSIGN_OR_RETURN(auto rule, LoadRow<v1::Export>(view, schema::ExportKey(name)));
  if (!rule) {
    return Fail(ErrorCode::kAccessDenied,
                "the certificate \"{}\" has no export; an administrator can give it one with "
                "'cairn export set {} --path DIRECTORY'",
                name, name);
  }
  const bool whole = rule->inode() == kRootInode.value;
  if (whole && !rule->read_only() && rule->squash() == v1::SQUASH_NONE) return std::nullopt;
  return rule;
}

bool SomeCallerMay(const v1::Export& rule, const v1::Attributes& attributes, uint32_t mask) {
  v1::Caller owner;
  owner.set_uid(attributes.uid());
  SquashCaller(rule, owner);
  if (IsOwner(attributes, owner) || CheckAccess(attributes, owner, mask).ok()) return true;
  if (rule.squash() == v1::SQUASH_ALL) return false;
  // The inode is root's. With an ACL, the group bits are the most that any of its entries grants.
  const bool by_group = attributes.gid() != 0 || !attributes.access_acl().empty();
  return (attributes.mode() & mask) == mask ||
         (by_group && ((attributes.mode() >> 3) & mask) == mask);
}

void LinkCache::Add(const v1::Export& rule, InodeId inode, InodeId directory) {
  absl::MutexLock lock(&mu_);
  if (directories_.size() >= kMostCachedLinks) directories_.clear();
  directories_[std::pair(rule.serial(), inode)] = directory;
}

InodeId LinkCache::DirectoryOf(const v1::Export& rule, InodeId inode) const {
  absl::ReaderMutexLock lock(&mu_);
  const auto found = directories_.find(std::pair(rule.serial(), inode));
  return found == directories_.end() ? InodeId(0) : found->second;
}

Result<bool> IsInExport(const ReadView& view, const v1::Export& rule, const LinkCache& links,
                        const v1::InodeRecord& inode) {
  const InodeId id(inode.attributes().inode());
  if (IsTopOfExport(view, rule, id)) return true;
  if (inode.attributes().links() == 0) return false;
  std::vector<uint64_t> parents{inode.parent()};
  for (const uint64_t parent : inode.other_parents()) parents.push_back(parent);
  if (!ListsAllParents(inode)) parents.push_back(links.DirectoryOf(rule, id).value);
  for (const uint64_t parent : parents) {
    ASSIGN_OR_RETURN(const bool inside, IsExportedDirectory(view, rule, parent));
    if (inside) return true;
  }
  return false;
}

}  // namespace cairn
