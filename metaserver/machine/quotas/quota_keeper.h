// Keeps the quotas in step with one command, and refuses it if it may and must (rules Q1 and Q2).
#pragma once

#include "cairn/v1/command.pb.h"
#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/usage/sums.h"
#include "namespace/operations/operation.h"
#include "namespace/quota_id.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// It does nothing in a cluster without quotas. Thread-compatible. Its arguments must outlive it.
class QuotaKeeper {
 public:
  QuotaKeeper(MetadataTransaction& txn, const v1::Command& command, QuotaRule rule)
      : txn_(txn), command_(command), may_refuse_(rule == QuotaRule::kQuota) {}

  void Follow(const ChangeSet& changes);
  // `added` is what the command has added to the sums, which show it by now.
  Status Finish(const Amounts& added);

  const v1::QuotaNews& news() const { return news_; }

 private:
  bool HasQuotas() const { return txn_.state().books().quotas().count() > 0; }
  bool HaveSameQuotas(InodeId a, InodeId b) const;
  void FollowDirectory(InodeId directory, InodeId from, const std::optional<InodeSummary>& after);
  void CheckFurtherName(const ChangeSet& changes, InodeId inode, InodeId parent);
  void FollowUse(QuotaId quota, const Amount& added);
  void Refuse(Status cause);

  MetadataTransaction& txn_;
  const v1::Command& command_;
  const bool may_refuse_;
  Status refusal_;
  v1::QuotaNews news_;
};

// Mounts forget what they know of quotas when they hear of this.
void BeginQuotaEpoch(MetadataTransaction& txn);
void EraseQuota(QuotaId quota, MetadataTransaction& txn);
// Begins or ends grace periods according to the usage, and stores any change.
void StoreGraces(Standing standing, const v1::Time& now, MetadataTransaction& txn);

// The commands, in set_quota.cc and change_allowances.cc.
Result<v1::Outcome> SetQuota(const v1::Command& command, MetadataTransaction& txn);
// If allowances are in the way, it changes nothing, and its outcome has kBusy and names them.
Result<v1::Outcome> ChangeAllowances(const v1::Command& command, MetadataTransaction& txn);
Status EraseAllowances(SessionId session, MetadataTransaction& txn);

}  // namespace cairn
