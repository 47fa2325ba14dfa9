
#include "metaserver/machine/cluster/operations.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

Result<v1::Outcome> StartScrub(const v1::Command& command, MetadataTransaction& txn) {
  const uint32_t wanted = command.start_scrub().server();
  ASSIGN_OR_RETURN(auto servers, LoadRows<v1::ServerRecord>(txn, schema::kServerPrefix));
  std::erase_if(servers, [&](const auto& server) { return wanted != 0 && server.id() != wanted; });
  if (servers.empty() && wanted != 0) {
    return Fail(ErrorCode::kNotFound, "server {} does not exist", wanted);
  }
  for (v1::ServerRecord& server : servers) {
    server.set_scrub_order(server.scrub_order() + 1);
    txn.Put(schema::ServerKey(ServerId(server.id())), server);
  }
  txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  return v1::Outcome();
}

}  // namespace cairn
