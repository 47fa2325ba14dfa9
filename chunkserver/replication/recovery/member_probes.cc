#include "chunkserver/replication/recovery/member_probes.h"

#include "chunkserver/replication/core/member_failures.h"
#include "common/retry.h"

namespace cairn {

Result<Incarnation> MemberProbes::Begin(RemoteMember& member) {
  const ServerId server = member.server();
  const bool unreachable = health_.WasUnreachable(server);
  bool probing = false;
  {
    absl::MutexLock lock(&mu_);
    Probe& probe = probes_[server];
    if (unreachable || probe.silent) {
      if (probe.under_way) {
        return Fail(ErrorCode::kUnavailable, "server {} is not responding to other requests",
                    server);
      }
      probing = probe.under_way = true;
    }
  }
  Result<Incarnation> incarnation = member.Begin();
  absl::MutexLock lock(&mu_);
  Probe& probe = probes_[server];
  probe.silent = !incarnation.has_value() && IsPeerOutcomeUnknown(incarnation.error().code());
  if (probing) probe.under_way = false;
  return incarnation;
}

}  // namespace cairn
