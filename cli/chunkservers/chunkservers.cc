#include "cli/chunkservers/chunkservers.h"

#include <algorithm>

#include "cli/connection/admin_client.h"
#include "cli/output/quantities.h"

namespace cairn {

std::string ServerStateText(const v1::ChunkserverStatus& server, WallTime now) {
  const std::string down =
      fmt::format("down {:.1f} s", static_cast<double>(server.silent_ms()) / 1000);
  std::string trouble = server.up() ? "" : down;
  if (server.up() && server.has_slow()) trouble = "slow";
  if (server.probation_ms() > 0) trouble = server.up() ? "flapping" : "flapping, " + down;
  if (server.hung_ms() > 0) trouble = fmt::format("hung {} s", server.hung_ms() / 1000);
  const std::string also = trouble.empty() ? "" : ", " + trouble;
  if (server.state() == v1::SERVER_DRAINING) return "draining" + also;
  if (InMaintenance(server, now)) {
    return "maintenance until " + LocalTime(server.maintenance_until().seconds()) + also;
  }
  return trouble.empty() ? "up" : trouble;
}

bool InMaintenance(const v1::ChunkserverStatus& server, WallTime now) {
  return server.state() == v1::SERVER_MAINTENANCE && now < WallTimeOf(server.maintenance_until());
}

Colour ServerColour(const v1::ChunkserverStatus& server, WallTime now) {
  if (InMaintenance(server, now)) return Colour::kWarning;
  if (!server.up() || server.hung_ms() > 0 || server.probation_ms() > 0) return Colour::kBad;
  if (server.has_slow()) return Colour::kWarning;
  return server.state() == v1::SERVER_DRAINING ? Colour::kWarning : Colour::kNone;
}

std::string FramesText(const v1::ChunkserverStatus& server) {
  return fmt::format("{}:{}", server.frames().host(), server.frames().port());
}

std::string StoredText(const v1::ChunkserverStatus& server) {
  return server.up() ? FormatBytes(server.stored_bytes()) : "-";
}

uint64_t UsedBytes(const v1::ChunkserverStatus& server) {
  return server.total_bytes() - std::min(server.total_bytes(), server.available_bytes());
}

uint64_t UsedPercent(const v1::ChunkserverStatus& server) {
  return static_cast<uint64_t>(100.0 * static_cast<double>(UsedBytes(server)) /
                               static_cast<double>(server.total_bytes()));
}

v1::SetServerRequest BackInService() {
  v1::SetServerRequest request;
  request.set_state(v1::SERVER_IN_SERVICE);
  return request;
}

Result<ExitCode> ChangeServer(const ClusterOptions& options, const DiskTarget& target,
                              v1::SetServerRequest request, const std::string& told,
                              const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options));
  ASSIGN_OR_RETURN(const std::vector<uint32_t> disks, FetchDisks(client, target));
  for (const uint32_t disk : disks) {
    request.set_server(disk);
    v1::SetServerResponse response;
    RETURN_IF_ERROR(
        client.CallLeader("SetServer", request, response, Deadline::After(kChangeTime)));
    if (options.json) PrintJsonOf(request, console);
  }
  if (!options.json) console.out << target.name() << " " << told << "\n";
  return ExitCode::kOk;
}

}  // namespace cairn
