#include "metaserver/machine/jobs/replaced_tree.h"

#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "common/hash.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/jobs/restore_usage.h"
#include "metaserver/machine/jobs/step_recall.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/operations/drop_link.h"
#include "namespace/operations/parents.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr size_t kReplacedEntriesPerStep = 500;

using ReplacedVisit =
    std::function<Status(InodeId parent, const std::string& name, v1::InodeRecord inode)>;

void MoveTo(uint64_t directory, std::string key, v1::EntryCursor& at) {
  at.set_directory(directory);
  at.set_next_key(std::move(key));
}

// Returns the next files, and the subdirectory that follows them.
Result<std::vector<v1::DentryRecord>> ListUpToSubdirectory(const ReadView& view,
                                                           const v1::EntryCursor& at, size_t most) {
  std::vector<v1::DentryRecord> entries;
  const auto add = [&](std::string_view, v1::DentryRecord entry) {
    return !S_ISDIR(entries.emplace_back(std::move(entry)).mode()) && entries.size() < most;
  };
  const std::string prefix = schema::DentryPrefix(InodeId(at.directory()));
  RETURN_IF_ERROR(ScanRows<v1::DentryRecord>(view, prefix, std::max(prefix, at.next_key()), add));
  return entries;
}

// Visits a directory after its entries, and skips those that the caller could not remove. Returns
// true after the top. REQUIRES: `at` lies in the tree.
Result<bool> WalkReplaced(const ReadView& view, InodeId top, const v1::Caller& caller,
                          v1::EntryCursor& at, const ReplacedVisit& visit) {
  const auto pass = [&](InodeId parent, const std::string& name, InodeId id) -> Status {
    MoveTo(parent.value, schema::DentryKey(parent, name) + '\0', at);
    ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(view, id));
    return visit(parent, name, std::move(inode));
  };
  for (size_t work = 0; work < kReplacedEntriesPerStep; ++work) {
    const InodeId id(at.directory());
    ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(view, id));
    ASSIGN_OR_RETURN(const auto entries,
                     ListUpToSubdirectory(view, at, kReplacedEntriesPerStep - work));
    work += entries.size();
    if (entries.empty() || !MayEmptyDirectory(directory, caller)) {
      RETURN_IF_ERROR(pass(InodeId(directory.parent()), directory.name(), id));
      if (id == top) return true;
      continue;
    }
    for (const v1::DentryRecord& entry : entries) {
      if (S_ISDIR(entry.mode())) {
        MoveTo(entry.inode(), "", at);
      } else {
        RETURN_IF_ERROR(pass(id, entry.name(), InodeId(entry.inode())));
      }
    }
  }
  return false;
}

// Returns whether this is the first name of a file that has none outside the tree.
bool EndsWithTree(const ReadView& view, InodeId top, InodeId parent, const std::string& name,
                  const v1::InodeRecord& file) {
  if (file.attributes().links() == 1) return true;
  const auto first = FindNameRows(view, InodeId(file.attributes().inode()), 1);
  if (first.empty() || first[0].directory != parent || first[0].name != name) return false;
  const auto parents = FindAllParents(view, file);
  return parents && std::ranges::all_of(*parents, [&](InodeId each) {
           return LiesInTree(view, each, top).value_or(false);
         });
}

v1::Caller RemoverOf(const v1::TreeJobRecord& job) {
  v1::Caller remover;
  remover.set_uid(job.order().caller().uid());
  remover.mutable_deletion()->set_id(MixBits(job.order().nonce() + job.id()) | 1);
  remover.mutable_deletion()->set_program("cairn");
  return remover;
}

Status DiscardName(const v1::Command& command, InodeId parent_id, const std::string& name,
                   v1::InodeRecord inode, v1::TreeJobRecord& job, MetadataTransaction& txn) {
  const InodeId id(inode.attributes().inode());
  ASSIGN_OR_RETURN(const bool is_empty, IsDirectory(inode) ? IsEmptyDirectory(txn, id) : true);
  if (!is_empty || inode.attributes().snapshots() > 0 || !CheckNotFrozen(txn, inode).ok()) {
    return OkStatus();
  }
  if (!IsRecalled(command, parent_id.value) || !IsRecalled(command, id.value)) {
    return {ErrorCode::kBusy, "the replaced tree is being changed"};
  }
  ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadDirectory(txn, parent_id));
  txn.RemoveEntry(parent_id, name, id);
  txn.NoteRemoval(RemoverOf(job), parent);
  if (IsDirectory(inode)) {
    txn.RemoveInode(inode);
    parent.mutable_attributes()->set_links(parent.attributes().links() - 1);
  } else {
    v1::Command unlink;
    *unlink.mutable_time() = command.time();
    if (!MayBeOpen(command, id.value)) unlink.set_expected_victim(id.value);
    RemoveParent(parent_id, name, inode);
    RETURN_IF_ERROR(DropLink(unlink, inode, txn));
  }
  MarkModified(parent, command.time());
  txn.StoreInode(parent);
  txn.EndChange(command.time());
  job.set_is_kept_in_trash(true);
  return OkStatus();
}

}  // namespace

bool MayEmptyDirectory(const v1::InodeRecord& directory, const v1::Caller& caller) {
  const v1::Attributes& attributes = directory.attributes();
  return IsOwner(attributes, caller) ||
         ((attributes.mode() & S_ISVTX) == 0 &&
          CheckAccess(attributes, caller, kMayRead | kMayWrite | kMayExecute).ok());
}

Result<bool> SurveyReplaced(const v1::InodeRecord& old, v1::TreeJobRecord& job,
                            const MetadataTransaction& txn) {
  if (txn.state().books().trash().is_suspended()) return true;
  if (!IsDirectory(old)) {
    if (old.attributes().links() == 1) CountFreed(old, job);
    return true;
  }
  const InodeId top(old.attributes().inode());
  const v1::Caller& caller = job.order().caller();
  v1::RestoreUsage& usage = *job.mutable_usage();
  ASSIGN_OR_RETURN(const bool is_inside,
                   LiesInTree(txn, InodeId(usage.position().directory()), top));
  if (!is_inside) {  // This is the first step, or a user has moved or removed that directory.
    MoveTo(top.value, "", *usage.mutable_position());
    usage.clear_freed();
    for (v1::RestoreUsage::Owner& owner : *usage.mutable_owners()) owner.clear_freed();
  }
  const auto count = [&](InodeId parent, const std::string& name, const v1::InodeRecord& inode) {
    if (!CheckNotFrozen(txn, inode).ok() ||
        (IsDirectory(inode) && !MayEmptyDirectory(inode, caller))) {
      if (usage.unremovable().empty()) usage.set_unremovable(name);
    } else if (IsDirectory(inode) || EndsWithTree(txn, top, parent, name, inode)) {
      CountFreed(inode, job);
    }
    return OkStatus();
  };
  return WalkReplaced(txn, top, caller, *usage.mutable_position(), count);
}

Result<bool> DiscardReplaced(const v1::Command& command, v1::TreeJobRecord& job,
                             MetadataTransaction& txn) {
  const InodeId above(job.order().directory());
  const InodeId top(job.replacement().aside());
  ASSIGN_OR_RETURN(const auto entry, FindEntry(txn, above, job.kept_name()));
  if (!entry || entry->inode() != top.value || txn.state().books().trash().is_suspended())
    return true;
  const auto discard = [&](InodeId parent, const std::string& name, v1::InodeRecord inode) {
    return DiscardName(command, parent, name, std::move(inode), job, txn);
  };
  if (!S_ISDIR(entry->mode())) {
    ASSIGN_OR_RETURN(v1::InodeRecord file, LoadInode(txn, top));
    RETURN_IF_ERROR(discard(above, entry->name(), std::move(file)));
    return true;
  }
  v1::EntryCursor& at = *job.mutable_replacement()->mutable_discarded();
  ASSIGN_OR_RETURN(const bool is_inside, LiesInTree(txn, InodeId(at.directory()), top));
  if (!is_inside) MoveTo(top.value, "", at);
  return WalkReplaced(txn, top, job.order().caller(), at, discard);
}

}  // namespace cairn
