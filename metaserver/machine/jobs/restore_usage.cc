#include "metaserver/machine/jobs/restore_usage.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>

#include "metaserver/machine/jobs/directory_settings.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

std::array<QuotaId, 2> OwnerQuotasOf(const v1::InodeRecord& inode) {
  return {QuotaId::OfUser(inode.attributes().uid()), QuotaId::OfGroup(inode.attributes().gid())};
}

v1::RestoreUsage::Owner* FindOwnerUsage(QuotaId quota, v1::TreeJobRecord& job) {
  auto& owners = *job.mutable_usage()->mutable_owners();
  const auto owner = std::ranges::find(owners, quota.value, &v1::RestoreUsage::Owner::quota);
  return owner == owners.end() ? nullptr : &*owner;
}

void AddInodeUsage(const v1::InodeRecord& inode, v1::QuotaAmount& sum) {
  sum = (Room::From(sum) + Room{SummaryOf(inode).allocated_bytes, 1}).ToAmount();
}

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
    if (swap.added.*part > swap.replaced.*part) {
      Standing after = *standing;
      after.used.*part = result;
      RETURN_IF_ERROR(after.CheckRoom(part, 0, now));
    }
    is_exceeded |= both > standing->Limit(part, now);
  }
  return is_exceeded;
}

void CountAdded(const v1::InodeRecord& inode, const MetadataTransaction& txn,
                v1::TreeJobRecord& job) {
  if (txn.state().books().quotas().count() == 0) return;
  for (const QuotaId quota : OwnerQuotasOf(inode)) {
    v1::RestoreUsage::Owner* owner = FindOwnerUsage(quota, job);
    if (owner == nullptr) {
      if (!LoadStanding(txn, quota).value_or(std::nullopt)) continue;
      owner = job.mutable_usage()->add_owners();
      owner->set_quota(quota.value);
    }
    AddInodeUsage(inode, *owner->mutable_added());
  }
}

void CountFreed(const v1::InodeRecord& inode, v1::TreeJobRecord& job) {
  AddInodeUsage(inode, *job.mutable_usage()->mutable_freed());
  for (const QuotaId quota : OwnerQuotasOf(inode)) {
    if (auto* owner = FindOwnerUsage(quota, job)) AddInodeUsage(inode, *owner->mutable_freed());
  }
}

Result<bool> CheckSharedQuotas(const v1::InodeRecord& result, Room old_usage, const v1::Time& now,
                               const v1::TreeJobRecord& job, const ReadView& view) {
  // The tree may have shrunk since it was counted.
  const auto capped = [&](const v1::QuotaAmount& freed) {
    return Room{std::min(freed.bytes(), old_usage.bytes),
                std::min(freed.inodes(), old_usage.inodes)};
  };
  bool is_any_exceeded = false;
  ASSIGN_OR_RETURN(const auto quotas, FindQuotasAbove(view, InodeId(job.order().directory())));
  for (const QuotaAbove& above : quotas) {
    const UsageSwap swap{UsageOf(view, result), capped(job.usage().freed())};
    ASSIGN_OR_RETURN(const bool is_exceeded, CheckSwap(view, above.quota, swap, now));
    is_any_exceeded |= is_exceeded;
  }
  for (const v1::RestoreUsage::Owner& owner : job.usage().owners()) {
    const UsageSwap swap{Room::From(owner.added()), capped(owner.freed()), IsDirectory(result)};
    ASSIGN_OR_RETURN(const bool is_exceeded, CheckSwap(view, QuotaId{owner.quota()}, swap, now));
    is_any_exceeded |= is_exceeded;
  }
  return is_any_exceeded;
}

std::vector<QuotaId> FindQuotasOfRestore(const ReadView& view, const v1::TreeJobCommand& step) {
  const auto job = LoadTreeJob(view, step.id()).value_or(v1::TreeJobRecord());
  const v1::TreeJobOrder& order = step.has_order() ? step.order() : job.order();
  const InodeId directory(order.directory());
  std::vector<QuotaId> quotas{QuotaId::OfUser(order.caller().uid()),
                              QuotaId::OfGroup(order.caller().gid())};
  if (const auto source = LoadInode(PastView(view), InodeId(order.inode())))
    std::ranges::copy(OwnerQuotasOf(*source), std::back_inserter(quotas));
  if (const auto kept = FindDirectoriesWithSettings(view, LiveTargetOf(view, order), order)) {
    for (const auto& [id, children] : *kept) quotas.push_back(QuotaId::OfDirectory(id));
  }
  if (const auto above = FindQuotasAbove(view, directory))
    std::ranges::transform(*above, std::back_inserter(quotas), &QuotaAbove::quota);
  for (const v1::RestoreUsage::Owner& owner : job.usage().owners())
    quotas.push_back({owner.quota()});
  return quotas;
}

}  // namespace cairn
