#include "metaserver/jobs/restore_in_place.h"

#include <sys/stat.h>

#include <algorithm>
#include <optional>

#include "common/printable.h"
#include "metaserver/frozen/frozen_trees.h"
#include "metaserver/jobs/directory_settings.h"
#include "metaserver/jobs/entry_exchange.h"
#include "metaserver/jobs/job_target.h"
#include "metaserver/jobs/replaced_tree.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

Result<std::optional<v1::InodeRecord>> FindReplaced(const v1::TreeJobOrder& order,
                                                    const MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, CheckJobTarget(order, txn));
  if (order.name().empty()) return directory;
  ASSIGN_OR_RETURN(const auto entry, FindEntry(txn, InodeId(order.directory()), order.name()));
  if (!entry) return std::nullopt;
  ASSIGN_OR_RETURN(v1::InodeRecord replaced, LoadInode(txn, InodeId(entry->inode())));
  return replaced;
}

// Checks the quotas that count both trees. The replaced one is not broken down by owner.
Status CheckSharedQuotas(const v1::InodeRecord& result, Room replaced, const v1::Time& now,
                         v1::TreeJobRecord& job, const ReadView& view) {
  ASSIGN_OR_RETURN(auto quotas, FindQuotasAbove(view, InodeId(job.order().directory())));
  for (const uint64_t owner : job.owner_quotas()) quotas.push_back({QuotaId{owner}});
  UsageSwap swap{UsageOf(view, result), replaced};
  for (const QuotaAbove& above : quotas) {
    swap.is_counted = IsDirectory(result) && above.quota.kind() != QuotaId::Kind::kDirectory;
    ASSIGN_OR_RETURN(const bool is_exceeded, CheckSwap(view, above.quota, swap, now));
    if (is_exceeded) job.mutable_replacement()->set_must_discard(true);
  }
  return OkStatus();
}

Status CheckMayStay(const v1::Replacement::Directory& pair, const v1::Caller& caller,
                    const v1::Time& now, const MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const v1::InodeRecord live, LoadDirectory(txn, InodeId(pair.live())));
  RETURN_IF_ERROR(CheckNotFrozen(txn, live));
  if (!MayEmptyDirectory(live, caller)) {
    return Status::Error(ErrorCode::kPermission, "user {} may not replace the entries of {}",
                         caller.uid(), Printable(live.name()));
  }
  if (pair.restored() == 0) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord restored, LoadDirectory(txn, InodeId(pair.restored())));
  const UsageSwap swap{UsageOf(txn, restored), UsageOf(txn, live)};
  return internal::StatusOf(CheckSwap(txn, QuotaId::OfDirectory(InodeId(pair.live())), swap, now));
}

// A directory with settings that the snapshot lacks stays too, and is emptied. None stays if the
// caller can only rename the target and that loses no setting.
Status PairDirectories(const v1::InodeRecord& top, const v1::Time& now, v1::TreeJobRecord& job,
                       const MetadataTransaction& txn) {
  const InodeId top_id(top.attributes().inode());
  ASSIGN_OR_RETURN(auto children, FindDirectoriesWithSettings(txn, top_id));
  const bool may_change =
      MayEmptyDirectory(top, job.order().caller()) && CheckNotFrozen(txn, top).ok();
  if (children.empty() && !may_change) return OkStatus();
  auto& pairs = *job.mutable_replacement()->mutable_directories();
  pairs.Add()->set_live(top_id.value);
  pairs[0].set_restored(job.top());
  for (int i = 0; i < pairs.size(); ++i) {
    RETURN_IF_ERROR(CheckMayStay(pairs[i], job.order().caller(), now, txn));
    for (const InodeId child : children[InodeId(pairs[i].live())]) {
      ASSIGN_OR_RETURN(const v1::InodeRecord live, LoadDirectory(txn, child));
      ASSIGN_OR_RETURN(const auto restored,
                       FindEntry(txn, InodeId(pairs[i].restored()), live.name()));
      if (restored && !S_ISDIR(restored->mode())) continue;
      v1::Replacement::Directory& pair = *pairs.Add();
      pair.set_live(child.value);
      pair.set_restored(restored ? restored->inode() : 0);
      pair.set_parent(static_cast<uint32_t>(i));
    }
  }
  return OkStatus();
}

Status BeginReplacement(v1::InodeRecord& result, const v1::Time& now, v1::TreeJobRecord& job,
                        MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto old, FindReplaced(job.order(), txn));
  // The job of a file ends at once, so it cannot discard a tree.
  const bool may_discard = old && (IsDirectory(result) || !IsDirectory(*old));
  RETURN_IF_ERROR(
      CheckSharedQuotas(result, may_discard ? UsageOf(txn, *old) : Room(), now, job, txn));
  if (old && IsDirectory(*old) && IsDirectory(result)) {
    RETURN_IF_ERROR(PairDirectories(*old, now, job, txn));
  }
  v1::Replacement& progress = *job.mutable_replacement();
  if (!progress.directories().empty()) return OkStatus();
  if (may_discard) progress.set_aside(old->attributes().inode());
  progress.set_phase(v1::Replacement::DISCARDING);
  return PlaceResult(result, now, job, txn);
}

}  // namespace

Result<bool> PublishInPlace(const v1::Command& command, v1::TreeJobRecord& job,
                            MetadataTransaction& txn) {
  if (job.replacement().phase() == v1::Replacement::DISCARDING)
    return DiscardReplaced(command, job, txn);
  if (!job.has_replacement()) {
    ASSIGN_OR_RETURN(v1::InodeRecord result, LoadDirectory(txn, InodeId(job.top())));
    RETURN_IF_ERROR(BeginReplacement(result, command.time(), job, txn));
  }
  RETURN_IF_ERROR(ExchangeEntries(command, job, txn));
  if (job.replacement().phase() == v1::Replacement::DISCARDING)
    return !job.replacement().must_discard();
  job.set_has_live_links(true);
  return false;
}

Status ReplaceWithFile(const v1::Command& command, v1::InodeRecord& file, v1::TreeJobRecord& job,
                       MetadataTransaction& txn) {
  NoteOwnerQuotas(file, txn, job);
  RETURN_IF_ERROR(BeginReplacement(file, command.time(), job, txn));
  if (!job.replacement().must_discard()) return OkStatus();
  return internal::StatusOf(DiscardReplaced(command, job, txn));
}

}  // namespace cairn
