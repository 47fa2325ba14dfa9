#include "chunkserver/replication/recovery/activation.h"

#include <algorithm>
#include <vector>

#include "chunkserver/replication/peers/remote_member.h"
#include "common/logging.h"

namespace cairn {

Status Activation::Run(const GroupRowPtr& row) {
  ASSIGN_OR_RETURN(const bool has_new_epoch, BackfillPartner(row));
  if (has_new_epoch) return OkStatus();
  std::vector<ServerId> confirmed;
  for (const ServerId server : row->Leaving()) {
    if (RemoteMember(parts_.peers, row, server).ConfirmEpoch().ok()) confirmed.push_back(server);
  }
  return parts_.reports.ActivateGroup(row->id, row->epoch, confirmed);
}

Result<bool> Activation::BackfillPartner(const GroupRowPtr& row) {
  PeeringHistory& history = parts_.groups.Of(*row).peering_history();
  const PeeringHistory::Partners& partners = history.partners();
  if (partners.by_lacking_bytes.empty() || row->active_count() > 1) return false;
  const Duration patience = limits_.patience.partner;
  Status status(ErrorCode::kDeadlineExceeded, "timed out waiting for other placement groups");
  Duration left = SpendOnPartners(Duration::zero());
  for (const auto& [lacking_bytes, server] : partners.by_lacking_bytes) {
    if (left <= Duration::zero()) break;
    const BootTime began = clock_.Now();
    status = backfiller_.Run(row, server, Deadline::After(std::min(left, patience)));
    left = SpendOnPartners(clock_.Now() - began);
    if (status.ok()) return true;
  }
  // This disk may have failed meanwhile.
  RETURN_IF_ERROR(parts_.table.CheckLease());
  if (left > Duration::zero() && clock_.Now() - partners.chosen < patience) return Fail(status);
  LOG_WARN("placement group continues with only this replica pg={} reason={}", row->id,
           status.message());
  history.SetPartners({});
  return false;
}

// The threads are few, so one stalled member must not cost each of a thousand groups its wait.
Duration Activation::SpendOnPartners(Duration spent) {
  absl::MutexLock lock(&mu_);
  spent_on_partners_ += spent;
  return limits_.patience.all_partners - spent_on_partners_;
}

}  // namespace cairn
