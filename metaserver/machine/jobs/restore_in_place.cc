#include "metaserver/machine/jobs/restore_in_place.h"

#include <optional>

#include "common/printable.h"
#include "metaserver/machine/jobs/entry_exchange.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/kept_directories.h"
#include "metaserver/machine/jobs/replaced_tree.h"
#include "metaserver/machine/jobs/restore_usage.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

Result<std::optional<v1::InodeRecord>> FindReplaced(const v1::TreeJobOrder& order,
                                                    const MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(v1::InodeRecord directory, CheckJobTarget(order, txn));
  if (order.name().empty()) return directory;
  ASSIGN_OR_RETURN(const auto entry, FindEntry(txn, InodeId(order.directory()), order.name()));
  if (!entry) return std::nullopt;
  ASSIGN_OR_RETURN(v1::InodeRecord replaced, LoadInode(txn, InodeId(entry->inode())));
  return replaced;
}

// For a quota that has no space for both trees. Returns false until the old one has been surveyed.
Result<bool> PlanDiscard(const v1::InodeRecord& result, const v1::InodeRecord& old,
                         const v1::Time& now, v1::TreeJobRecord& job,
                         const MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const bool is_surveyed, SurveyReplaced(old, job, txn));
  if (!is_surveyed) return false;
  const Result<bool> is_exceeded = CheckSharedQuotas(result, UsageOf(txn, old), now, job, txn);
  if (!is_exceeded) {
    const Status& error = is_exceeded.error();
    if (job.usage().unremovable().empty()) return Fail(error);
    return Fail(error.code(), "{}, because user {} cannot remove the current {}", error.message(),
                job.order().caller().uid(), Printable(job.usage().unremovable()));
  }
  job.mutable_replacement()->set_must_discard(*is_exceeded);
  return true;
}

// The job has a replacement afterwards, unless the survey needs another step.
Status BeginReplacement(v1::InodeRecord& result, const v1::Time& now, v1::TreeJobRecord& job,
                        MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto old, FindReplaced(job.order(), txn));
  // The job of a file ends at once, so it cannot discard a tree.
  const bool may_discard = old && (IsDirectory(result) || !IsDirectory(*old));
  if (const Result<bool> with_both = CheckSharedQuotas(result, Room(), now, job, txn); !with_both) {
    if (!old || !may_discard || with_both.error().code() == ErrorCode::kBusy)
      return with_both.error();
    ASSIGN_OR_RETURN(const bool is_planned, PlanDiscard(result, *old, now, job, txn));
    if (!is_planned) return OkStatus();
  }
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
    if (!job.has_replacement()) return false;
  }
  RETURN_IF_ERROR(ExchangeEntries(command, job, txn));
  if (job.replacement().phase() == v1::Replacement::DISCARDING)
    return !job.replacement().must_discard();
  job.set_has_live_links(true);
  return false;
}

Status ReplaceWithFile(const v1::Command& command, v1::InodeRecord& file, v1::TreeJobRecord& job,
                       MetadataTransaction& txn) {
  CountAdded(file, txn, job);
  RETURN_IF_ERROR(BeginReplacement(file, command.time(), job, txn));
  if (!job.replacement().must_discard()) return OkStatus();
  return internal::StatusOf(DiscardReplaced(command, job, txn));
}

}  // namespace cairn
