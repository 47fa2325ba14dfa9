#include "metaserver/machine/apply/required_version.h"

#include "metaserver/machine/apply/command_table.h"
#include "namespace/rows/rows.h"

namespace cairn {

uint32_t RequiredVersion(const v1::Command& command) {
  return TraitsOf(command).operation.version;
}

Status CheckRequiredVersion(const v1::Command& command, const v1::StateRecord& state) {
  // A restore begins before there is a cluster. `cairn meta backup restore` has sent
  // PrepareUpgrade to every member by then, and the first record sets the version.
  if (state.cluster_id().empty() && command.has_restore()) return OkStatus();
  const uint32_t required = RequiredVersion(command);
  const uint32_t current = ClusterVersionFrom(state.cluster_version());
  if (required <= current) return OkStatus();
  return Status::Error(ErrorCode::kNotSupported,
                       "this needs cluster version {}, and the cluster has version {}: upgrade all "
                       "servers, then run 'cairn upgrade finalize'",
                       required, current);
}

Status CheckRequiredVersion(const v1::Command& command, const ReadView& view) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  return CheckRequiredVersion(command, state);
}

}  // namespace cairn
