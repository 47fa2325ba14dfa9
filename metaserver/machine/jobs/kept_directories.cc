#include "metaserver/machine/jobs/kept_directories.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "common/printable.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/jobs/directory_settings.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/replaced_tree.h"
#include "metaserver/machine/jobs/restore_usage.h"
#include "metaserver/machine/queues/jobs.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr size_t kMaxPlainDirectoriesTried = 256;
// Each costs a scan of as many entries as a command can move.
constexpr int kMaxLargeDirectoriesSkipped = 4;

// Returns whether the live directory will guard the restored entries as the snapshot did.
bool WillGuardAlike(const v1::Attributes& live, const v1::Attributes& restored,
                    const v1::TreeJobOrder& order) {
  if (IsOwner(live, order.caller()) && IsOwner(restored, order.caller())) return true;
  return live.mode() == restored.mode() && live.gid() == restored.gid() &&
         live.access_acl() == restored.access_acl() &&
         (!order.keeps_owners() || live.uid() == restored.uid());
}

Status CheckMayStay(const v1::Replacement::Directory& pair, const v1::TreeJobOrder& order,
                    const v1::Time& now, const MetadataTransaction& txn) {
  const v1::Caller& caller = order.caller();
  ASSIGN_OR_RETURN(const v1::InodeRecord live, LoadDirectory(txn, InodeId(pair.live())));
  RETURN_IF_ERROR(CheckNotFrozen(txn, live));
  if (!MayEmptyDirectory(live, caller)) {
    return Status::Error(ErrorCode::kPermission, "user {} may not replace the entries of {}",
                         caller.uid(), Printable(live.name()));
  }
  if (pair.restored() == 0) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord restored, LoadDirectory(txn, InodeId(pair.restored())));
  if (!WillGuardAlike(live.attributes(), restored.attributes(), order)) {
    return Status::Error(ErrorCode::kPermission,
                         "user {} may not restore the owner and permissions of {}", caller.uid(),
                         Printable(live.name()));
  }
  const UsageSwap swap{UsageOf(txn, restored), UsageOf(txn, live)};
  return internal::StatusOf(CheckSwap(txn, QuotaId::OfDirectory(InodeId(pair.live())), swap, now));
}

// Freezing and thawing change the top's version, so an equal one proves that nothing below differs.
Status CheckFrozenSinceSnapshot(const v1::InodeRecord& top, const v1::InodeRecord& restored,
                                const v1::TreeJobOrder& order, const ReadView& view) {
  const InodeId id(top.attributes().inode());
  const auto past = LoadDirectory(PastView(view), InodeInSlot(SlotOf(InodeId(order.inode())), id));
  if (past && past->attributes().version() == top.attributes().version() &&
      std::ranges::count(restored.former_inodes(), id.value) > 0) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kPermission,
                       "{} was frozen after the snapshot, so it cannot be rolled back: run 'cairn "
                       "thaw' on it, move it away, or use --to PATH",
                       Printable(top.name()));
}

// It stays as it is, also if the snapshot lacks it.
Status KeepFrozenTree(const v1::InodeRecord& top, const std::optional<v1::DentryRecord>& restored,
                      v1::TreeJobRecord& job, const ReadView& view) {
  job.mutable_replacement()->add_frozen_trees(top.attributes().inode());
  if (!restored) return OkStatus();
  job.mutable_replacement()->add_frozen_trees(restored->inode());
  ASSIGN_OR_RETURN(const v1::InodeRecord copy, LoadInode(view, InodeId(restored->inode())));
  return CheckFrozenSinceSnapshot(top, copy, job.order(), view);
}

// A snapshot is guarded by the present permissions of the directories above its own. Only a
// directory that the restored tree lacks was never reachable with the former ones.
Status CheckNoSnapshotExposed(const v1::Replacement& progress, const ReadView& view) {
  std::vector<bool> is_opened;
  for (const v1::Replacement::Directory& pair : progress.directories()) {
    ASSIGN_OR_RETURN(const v1::InodeRecord live, LoadDirectory(view, InodeId(pair.live())));
    const bool is_below_opened = !is_opened.empty() && is_opened[pair.parent()];
    if (is_below_opened && live.attributes().snapshots() > 0 && pair.restored() == 0) {
      return Status::Error(ErrorCode::kPermission,
                           "the former mode of a directory above {} would expose its snapshots: "
                           "set that mode yourself first, or use --to PATH",
                           Printable(live.name()));
    }
    const uint32_t mode =
        LoadDirectory(view, InodeId(pair.restored())).value_or(live).attributes().mode();
    is_opened.push_back(is_below_opened ||
                        (mode & ~live.attributes().mode() & (S_IXGRP | S_IXOTH)) != 0);
  }
  return OkStatus();
}

// Adds directories without settings, the highest first. Mounts and programs may have them open.
class PlainDirectories {
 public:
  PlainDirectories(v1::TreeJobRecord& job, const MetadataTransaction& txn)
      : caller_(job.order().caller()), progress_(*job.mutable_replacement()), txn_(txn) {}

  Status Add() {
    for (const Pair& pair : progress_.directories()) paired_.insert(pair.live());
    for (int i = 0; i < progress_.directories_size(); ++i) {
      ASSIGN_OR_RETURN(const bool fits, Reserve(progress_.directories(i), i));
      if (!fits) return OkStatus();
    }
    int skipped = 0;
    for (size_t tried = 0; tried < kMaxPlainDirectoriesTried && !candidates_.empty(); ++tried) {
      const Pair pair = candidates_.extract(candidates_.begin()).mapped();
      if (!MayStay(pair)) continue;
      ASSIGN_OR_RETURN(const bool fits, Reserve(pair, progress_.directories_size()));
      if (fits) *progress_.add_directories() = pair;
      if (!fits && ++skipped == kMaxLargeDirectoriesSkipped) break;
    }
    return OkStatus();
  }

 private:
  using Pair = v1::Replacement::Directory;

  // The live directory must be able to become what the restored one is.
  bool MayStay(const Pair& pair) const {
    const InodeId id(pair.restored());
    const auto live = LoadDirectory(txn_, InodeId(pair.live()));
    const auto restored = LoadDirectory(txn_, id);
    return live && restored && IsOwner(live->attributes(), caller_) &&
           IsOwner(restored->attributes(), caller_) && CheckNotFrozen(txn_, *live).ok() &&
           !FindQueue(txn_, id) &&
           !txn_.Get(schema::QuotaKey(QuotaId::OfDirectory(id))).value_or(std::nullopt);
  }

  Result<std::vector<v1::DentryRecord>> List(uint64_t directory) const {
    return LoadRows<v1::DentryRecord>(txn_, schema::DentryPrefix(InodeId(directory)), left_);
  }

  bool IsFrozenFile(const v1::DentryRecord& entry) const {
    if (S_ISDIR(entry.mode()) || txn_.state().books().frozen_count() == 0) return false;
    const auto file = LoadInode(txn_, InodeId(entry.inode()));
    return !file || !CheckNotFrozen(txn_, *file).ok();
  }

  // Returns whether the same command can move the pair's entries too, and notes its subdirectories.
  Result<bool> Reserve(const Pair& pair, int index) {
    ASSIGN_OR_RETURN(const auto live, List(pair.live()));
    ASSIGN_OR_RETURN(const auto restored, List(pair.restored()));
    const size_t moves = std::max(live.size(), restored.size());
    const auto is_frozen = [this](const v1::DentryRecord& entry) { return IsFrozenFile(entry); };
    if (moves >= left_ || std::ranges::any_of(live, is_frozen)) return false;
    left_ -= moves;
    for (const v1::DentryRecord& entry : live) {
      if (!S_ISDIR(entry.mode()) || paired_.contains(entry.inode())) continue;
      ASSIGN_OR_RETURN(const auto other, FindEntry(txn_, InodeId(pair.restored()), entry.name()));
      if (!other || !S_ISDIR(other->mode())) continue;
      const bool is_hidden = entry.name().starts_with('.') || hidden_.contains(pair.live());
      if (is_hidden) hidden_.insert(entry.inode());
      Pair& candidate = candidates_.emplace(is_hidden, Pair())->second;
      candidate.set_live(entry.inode());
      candidate.set_restored(other->inode());
      candidate.set_parent(static_cast<uint32_t>(index));
    }
    return true;
  }

  const v1::Caller& caller_;
  v1::Replacement& progress_;
  const MetadataTransaction& txn_;
  std::set<uint64_t> paired_;
  std::set<uint64_t> hidden_;  // Such as all in `.git`. People rarely work in these.
  std::multimap<bool, Pair>
      candidates_;  // By whether they are hidden, and then as they were found.
  size_t left_ = kMostEntriesReplaced;
};

}  // namespace

bool CanKeepUnnoticed(const ReadView& view, const v1::TreeJobOrder& order, InodeId directory) {
  const InodeId top = LiveTargetOf(view, order);
  if (!LiesInTree(view, directory, top).value_or(false)) return false;
  std::vector<v1::InodeRecord> way;
  for (AncestorWalk at(view, directory);; at.Up()) {
    Result<v1::InodeRecord> live = at.LoadDirectory();
    if (!live || !IsOwner(live->attributes(), order.caller()) || !CheckNotFrozen(view, *live).ok())
      return false;
    if (at.id() == top) break;
    way.push_back(*std::move(live));
  }
  const PastView past(view);
  for (InodeId then(order.inode()); !way.empty(); way.pop_back()) {
    then = InodeId(LoadEntry(past, then, way.back().name()).value_or(v1::DentryRecord()).inode());
    const auto restored = LoadDirectory(past, then);
    if (!restored || !IsOwner(restored->attributes(), order.caller())) return false;
    const InodeId itself = InodeInSlot(SlotOf(then), InodeId(way.back().attributes().inode()));
    if (itself != then && LoadDirectory(past, itself)) return false;  // It was renamed.
  }
  return true;
}

Status PairDirectories(const v1::InodeRecord& top, const v1::Time& now, v1::TreeJobRecord& job,
                       const MetadataTransaction& txn) {
  const InodeId top_id(top.attributes().inode());
  if (job.order().relinks()) RETURN_IF_ERROR(CheckNoSettingsStranded(txn, top_id, job.order()));
  ASSIGN_OR_RETURN(auto children, FindDirectoriesWithSettings(txn, top_id, job.order()));
  ASSIGN_OR_RETURN(const v1::InodeRecord result, LoadDirectory(txn, InodeId(job.top())));
  const bool may_change = WillGuardAlike(top.attributes(), result.attributes(), job.order()) &&
                          MayEmptyDirectory(top, job.order().caller()) &&
                          CheckNotFrozen(txn, top).ok();
  if (children.empty() && !may_change && !job.order().name().empty()) return OkStatus();
  auto& pairs = *job.mutable_replacement()->mutable_directories();
  pairs.Add()->set_live(top_id.value);
  pairs[0].set_restored(job.top());
  for (int i = 0; i < pairs.size(); ++i) {
    RETURN_IF_ERROR(CheckMayStay(pairs[i], job.order(), now, txn));
    for (const InodeId child : children[InodeId(pairs[i].live())]) {
      ASSIGN_OR_RETURN(const v1::InodeRecord live, LoadDirectory(txn, child));
      ASSIGN_OR_RETURN(const auto restored,
                       FindEntry(txn, InodeId(pairs[i].restored()), live.name()));
      if (live.attributes().frozen_top() != 0) {
        RETURN_IF_ERROR(KeepFrozenTree(live, restored, job, txn));
        continue;
      }
      if (restored && !S_ISDIR(restored->mode())) continue;
      v1::Replacement::Directory& pair = *pairs.Add();
      pair.set_live(child.value);
      pair.set_restored(restored ? restored->inode() : 0);
      pair.set_parent(static_cast<uint32_t>(i));
    }
  }
  RETURN_IF_ERROR(CheckNoSnapshotExposed(job.replacement(), txn));
  return PlainDirectories(job, txn).Add();
}

}  // namespace cairn
