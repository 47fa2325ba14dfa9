
#include "common/cluster_version.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/rows/add_event.h"

namespace cairn {

// The version is not compared with what this program supports: the result of an entry must not
// depend on the program that applies it.
Result<v1::Outcome> RaiseClusterVersion(const v1::Command& command, MetadataTransaction& txn) {
  const uint32_t wanted = command.raise_cluster_version().version();
  const uint32_t current = ClusterVersionFrom(txn.state().cluster_version());
  v1::Outcome outcome;
  outcome.set_previous_version(current);
  if (wanted <= current) return outcome;
  txn.mutable_state().set_cluster_version(wanted);
  txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  const std::string text =
      fmt::format("the cluster version was raised from {} to {}", current, wanted);
  AddEvent(MakeEvent("info", "UPGRADE_FINALIZED", "cluster", text), command.time(), txn);
  return outcome;
}

}  // namespace cairn
