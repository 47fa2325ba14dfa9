#include "metaserver/machine/rows/reach.h"

#include <sys/stat.h>

#include <algorithm>
#include <vector>

#include "namespace/operations/parents.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"
#include "permissions/xattr_rules.h"

namespace cairn {

// Upwards to one that is known; what is found there holds for all on the way.
Result<bool> Reach::MaySearch(uint64_t directory) {
  std::vector<uint64_t> below;
  bool may = false;
  for (AncestorWalk at(view_, InodeId{directory}); at; at.Up()) {
    const auto [known, fresh] = searches_.try_emplace(at.id().value, false);
    if (!fresh) {
      may = known->second;
      break;
    }
    below.push_back(at.id().value);
    ASSIGN_OR_RETURN(const auto record, at.FindInode());
    if (!record || !CheckAccess(record->attributes(), caller_, kMayExecute).ok()) break;
    may = at.id() == kRootInode;
  }
  for (const uint64_t each : below) searches_[each] = may;
  return may;
}

Result<bool> Reach::Contains(const v1::InodeRecord& inode) {
  const uint64_t links = inode.attributes().links();
  if (inode.attributes().inode() == kRootInode.value) return true;
  // Without a name it is only where it may get one.
  if (links == 0) return false;
  if (!ListsAllParents(inode)) return true;
  ASSIGN_OR_RETURN(bool reached, MaySearch(inode.parent()));
  for (int i = 0; i < inode.other_parents_size() && !reached; ++i) {
    ASSIGN_OR_RETURN(reached, MaySearch(inode.other_parents(i)));
  }
  return reached;
}

bool Reach::MayOpen(const v1::Attributes& attributes) const {
  return attributes.uid() == caller_.uid() || CheckAccess(attributes, caller_, kMayRead).ok() ||
         CheckAccess(attributes, caller_, kMayWrite).ok();
}

Result<bool> IsHolder(const ReadView& view, InodeId inode, SessionId session) {
  ASSIGN_OR_RETURN(const auto orphan, LoadRow<v1::OrphanRecord>(view, schema::OrphanKey(inode)));
  return orphan && std::ranges::count(orphan->holders(), session.value) > 0;
}

Result<bool> LendsRights(const ReadView& view, InodeId inode, const v1::Caller& caller) {
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(view, inode));
  if (!IsRegularFile(record)) return false;
  ASSIGN_OR_RETURN(const auto capability, view.Get(schema::XattrKey(inode, kCapabilityName)));
  const v1::Attributes& attributes = record.attributes();
  const uint32_t bits = attributes.mode() & ~WithoutSetId(attributes.mode());
  const bool in_group =
      caller.gid() == attributes.gid() || std::ranges::count(caller.groups(), attributes.gid()) > 0;
  return capability || ((bits & S_ISUID) != 0 && attributes.uid() != caller.uid()) ||
         ((bits & S_ISGID) != 0 && !in_group);
}

}  // namespace cairn
