// Asks the leader which quotas apply, and takes and returns allowances (decision 0046).
#pragma once

#include "client/metadata/allowances.h"
#include "client/metadata/delegation.h"
#include "client/metadata/metadata_client.h"

namespace cairn::client {

// Waits until the room is spent. Returns kQuotaExceeded if a quota lacks it, and also if other
// mounts hold it until the deadline.
Result<Charge> SpendAllowance(MetadataClient& metadata, const QuotaNeed& need, Deadline deadline);

// Returns whether the two directories lie under the same quotas.
Result<bool> FetchHaveSameQuotas(MetadataClient& metadata, InodeId a, InodeId b, Deadline deadline);

// Returns what was recalled. A failure does no harm, because the leader recalls it again.
void ReturnAllowances(MetadataClient& metadata);

// Decides for one change whether the mount may answer it under its delegation. Keep it until the
// change is queued. Confined to one thread.
class QuotaGate {
 public:
  explicit QuotaGate(MetadataClient& metadata) : metadata_(metadata) {}

  // It does not block.
  Admission Admit(SessionId session, const ChangeSet& changes);
  // Gets what the last Admit() has lacked.
  Status Prepare(Deadline deadline);

 private:
  Admission AdmitNew(SessionId session, const InodeChange& change);
  Admission AdmitChanged(SessionId session, const InodeChange& change, const ChangeSet& changes);
  Admission Lack(const QuotaNeed& need);

  MetadataClient& metadata_;
  QuotaNeed lacking_;
  std::optional<Charge> charge_;
  int preparations_ = 0;
};

}  // namespace cairn::client
