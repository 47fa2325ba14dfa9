#include "metaserver/jobs/replaced_tree.h"

#include <sys/stat.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/hash.h"
#include "metaserver/frozen/frozen_trees.h"
#include "metaserver/jobs/step_recall.h"
#include "metaserver/quotas/quota_status.h"
#include "metaserver/snapshots/snapshot_rows.h"
#include "namespace/operations/drop_link.h"
#include "namespace/operations/parents.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr size_t kEntriesDiscardedPerStep = 500;

// Walks the replaced tree for one command. Users may change the tree between two commands.
class Discard {
 public:
  Discard(const v1::Command& command, v1::TreeJobRecord& job, MetadataTransaction& txn)
      : command_(command), job_(job), progress_(*job.mutable_replacement()), txn_(txn) {
    remover_.set_uid(job.order().caller().uid());
    remover_.mutable_deletion()->set_id(MixBits(job.order().nonce() + job.id()) | 1);
    remover_.mutable_deletion()->set_program("cairn");
  }

  Result<bool> Run() {
    const InodeId parent(job_.order().directory());
    ASSIGN_OR_RETURN(const auto top, FindEntry(txn_, parent, job_.kept_name()));
    if (!top || top->inode() != progress_.aside() || txn_.state().books().trash().is_suspended()) {
      return true;
    }
    if (!S_ISDIR(top->mode())) {
      RETURN_IF_ERROR(Pass(parent, top->name(), InodeId(top->inode())));
      return true;
    }
    ASSIGN_OR_RETURN(
        const bool is_inside,
        LiesInTree(txn_, InodeId(progress_.discarded_directory()), InodeId(top->inode())));
    if (!is_inside) Enter(top->inode(), "");
    while (work_ < kEntriesDiscardedPerStep && progress_.discarded_directory() != parent.value) {
      RETURN_IF_ERROR(GoOn());
    }
    return progress_.discarded_directory() == parent.value;
  }

 private:
  void Enter(uint64_t directory, std::string key) {
    progress_.set_discarded_directory(directory);
    progress_.set_next_key(std::move(key));
  }

  // Removes the files up to the next subdirectory and enters that, or else leaves the directory.
  Status GoOn() {
    const InodeId id(progress_.discarded_directory());
    ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(txn_, id));
    std::vector<v1::DentryRecord> entries;
    const auto add = [&](std::string_view, v1::DentryRecord entry) {
      return !S_ISDIR(entries.emplace_back(std::move(entry)).mode()) &&
             ++work_ < kEntriesDiscardedPerStep;
    };
    if (MayEmptyDirectory(directory, job_.order().caller())) {
      const std::string prefix = schema::DentryPrefix(id);
      RETURN_IF_ERROR(
          ScanRows<v1::DentryRecord>(txn_, prefix, std::max(prefix, progress_.next_key()), add));
    }
    ++work_;
    if (entries.empty()) return Pass(InodeId(directory.parent()), directory.name(), id);
    for (const v1::DentryRecord& entry : entries) {
      if (S_ISDIR(entry.mode())) {
        Enter(entry.inode(), "");
      } else {
        RETURN_IF_ERROR(Pass(id, entry.name(), InodeId(entry.inode())));
      }
    }
    return OkStatus();
  }

  // Removes the name if that is possible, and goes on after it.
  Status Pass(InodeId parent_id, const std::string& name, InodeId id) {
    Enter(parent_id.value, schema::DentryKey(parent_id, name) + '\0');
    ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(txn_, id));
    ASSIGN_OR_RETURN(const bool is_empty, IsDirectory(inode) ? IsEmptyDirectory(txn_, id) : true);
    if (!is_empty || inode.attributes().snapshots() > 0 || !CheckNotFrozen(txn_, inode).ok()) {
      return OkStatus();
    }
    if (!IsRecalled(command_, parent_id.value) || !IsRecalled(command_, id.value)) {
      return {ErrorCode::kBusy, "the replaced tree is being changed"};
    }
    ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadDirectory(txn_, parent_id));
    txn_.RemoveEntry(parent_id, name, id);
    txn_.NoteRemoval(remover_, parent);
    if (IsDirectory(inode)) {
      txn_.RemoveInode(inode);
      parent.mutable_attributes()->set_links(parent.attributes().links() - 1);
    } else {
      v1::Command unlink;
      *unlink.mutable_time() = command_.time();
      if (!MayBeOpen(command_, id.value)) unlink.set_expected_victim(id.value);
      RemoveParent(parent_id, name, inode);
      RETURN_IF_ERROR(DropLink(unlink, inode, txn_));
    }
    MarkModified(parent, command_.time());
    txn_.StoreInode(parent);
    txn_.EndChange(command_.time());
    job_.set_is_kept_in_trash(true);
    return OkStatus();
  }

  const v1::Command& command_;
  v1::TreeJobRecord& job_;
  v1::Replacement& progress_;
  MetadataTransaction& txn_;
  v1::Caller remover_;
  size_t work_ = 0;
};

}  // namespace

Room UsageOf(const ReadView& view, const v1::InodeRecord& inode) {
  if (!IsDirectory(inode)) return {SummaryOf(inode).allocated_bytes, 1};
  const InodeId id(inode.attributes().inode());
  const std::string key = schema::TreeSumsKey(InodeId(id == kRootInode ? 0 : inode.parent()), id);
  const v1::Sums sums = LoadRow<v1::Sums>(view, key).value_or(std::nullopt).value_or(v1::Sums());
  return {sums.allocated_bytes(), sums.files() + sums.directories()};
}

Result<bool> CheckSwap(const ReadView& view, QuotaId quota, const UsageSwap& swap,
                       const v1::Time& now) {
  ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(view, quota));
  bool is_exceeded = false;
  for (const RoomPart part : kRoomParts) {
    if (!standing) break;
    const uint64_t both = standing->used.*part + (swap.is_counted ? 0 : swap.added.*part);
    const uint64_t result = both - std::min(both, swap.replaced.*part);
    if (result > standing->Limit(part, now) && swap.added.*part > swap.replaced.*part) {
      return Fail(JobExceedsQuota(view, *standing, part, result, now));
    }
    is_exceeded |= both > standing->Limit(part, now);
  }
  return is_exceeded;
}

bool MayEmptyDirectory(const v1::InodeRecord& directory, const v1::Caller& caller) {
  const v1::Attributes& attributes = directory.attributes();
  return IsOwner(attributes, caller) ||
         ((attributes.mode() & S_ISVTX) == 0 &&
          CheckAccess(attributes, caller, kMayRead | kMayWrite | kMayExecute).ok());
}

Result<bool> DiscardReplaced(const v1::Command& command, v1::TreeJobRecord& job,
                             MetadataTransaction& txn) {
  return Discard(command, job, txn).Run();
}

}  // namespace cairn
