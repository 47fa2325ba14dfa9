#include "metaserver/operations/required_version.h"

#include "metaserver/store/rows.h"

namespace cairn {

// The switch has no `default`, so a command that does not state its version does not compile.
uint32_t RequiredVersion(const v1::Command& command) {
  switch (command.operation_case()) {
    case v1::Command::kSetExport:
    case v1::Command::kRemoveExport:
      return kExportsVersion;
    case v1::Command::kRestore:
      return kRestoreClusterVersion;
    case v1::Command::kJoinServer:
      if (command.join_server().restored_id() != 0) return kRestoreClusterVersion;
      return kFirstClusterVersion;
    case v1::Command::kOpenSession: {
      const v1::OpenSessionCommand& open = command.open_session();
      const bool plain = open.certificate().empty() && open.export_serial() == 0;
      return plain ? kFirstClusterVersion : kExportsVersion;
    }
    // These two set the version. Their proposer has locked older programs out beforehand.
    case v1::Command::kFoundCluster:
    case v1::Command::kRaiseClusterVersion:
    // The commands of release 0.1. This list never grows.
    case v1::Command::kCloseSession:
    case v1::Command::kRotateTokenKey:
    case v1::Command::kReserveInodes:
    case v1::Command::kSetAttributes:
    case v1::Command::kSetXattr:
    case v1::Command::kCreate:
    case v1::Command::kMakeNode:
    case v1::Command::kMakeDirectory:
    case v1::Command::kMakeSymlink:
    case v1::Command::kLink:
    case v1::Command::kUnlink:
    case v1::Command::kRemoveDirectory:
    case v1::Command::kRename:
    case v1::Command::kCommitWrite:
    case v1::Command::kExtend:
    case v1::Command::kEndExtend:
    case v1::Command::kOpenTruncate:
    case v1::Command::kLock:
    case v1::Command::kCancelLock:
    case v1::Command::kBreakLock:
    case v1::Command::kReleaseOrphan:
    case v1::Command::kRemoveOrphan:
    case v1::Command::kFinishTrim:
    case v1::Command::kCreateGroups:
    case v1::Command::kUpdateGroups:
    case v1::Command::kSetPool:
    case v1::Command::kActivateGroups:
    case v1::Command::kSetServer:
    case v1::Command::kRemoveServer:
    case v1::Command::kSetSettings:
    case v1::Command::kNoteRepair:
    case v1::Command::kSetLayout:
    case v1::Command::kStartScrub:
    case v1::Command::kNameMetaserver:
    case v1::Command::kMarkHash:
    case v1::Command::OPERATION_NOT_SET:
      return kFirstClusterVersion;
  }
  return kMaxClusterVersion;  // not a value of the enumeration
}

Status CheckRequiredVersion(const v1::Command& command, const v1::StateRecord& state) {
  // A restore begins before there is a cluster. `cairn meta snapshot restore` has sent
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
