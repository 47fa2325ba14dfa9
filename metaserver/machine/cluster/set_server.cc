#include "common/disk_class.h"
#include "metaserver/machine/cluster/operations.h"

namespace cairn {

Result<v1::Outcome> SetServer(const v1::Command& command, MetadataTransaction& txn) {
  const v1::SetServerCommand& set = command.set_server();
  const std::string key = schema::ServerKey(ServerId(set.server()));
  ASSIGN_OR_RETURN(auto server, LoadRow<v1::ServerRecord>(txn, key));
  if (!server) return Fail(ErrorCode::kNotFound, "server {} does not exist", set.server());
  if (!v1::ServerState_IsValid(set.state())) {
    return Fail(ErrorCode::kInvalidArgument, "invalid server state {}",
                static_cast<int>(set.state()));
  }
  if (!set.disk_class().empty()) {
    RETURN_IF_ERROR(CheckDiskClass(set.disk_class()));
    if (set.is_detected() && !server->disk_class().empty()) return v1::Outcome();
    server->set_disk_class(set.disk_class());
  } else {
    server->set_state(set.state());
    server->clear_maintenance_until();
    if (set.state() == v1::SERVER_MAINTENANCE) {
      *server->mutable_maintenance_until() = set.maintenance_until();
    }
  }
  txn.Put(key, *server);
  txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  return v1::Outcome();
}

}  // namespace cairn
