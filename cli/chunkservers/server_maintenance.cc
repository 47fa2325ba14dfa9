#include "cli/chunkservers/chunkservers.h"
#include "cli/connection/server_argument.h"
#include "cli/output/quantities.h"
#include "cli/verb.h"
#include "common/units.h"

namespace cairn {

namespace {
constexpr std::chrono::seconds kLongestMaintenance = std::chrono::hours(30 * 24);

struct MaintenanceOptions {
  ClusterOptions cluster;
  DiskTarget server;
  std::string time;
};

Result<std::chrono::seconds> ParseMaintenance(const std::string& text) {
  ASSIGN_OR_RETURN(const std::chrono::seconds time, ParseDuration(text));
  if (time.count() > 0 && time <= kLongestMaintenance) return time;
  return Fail(ErrorCode::kInvalidArgument, "--for {}: the duration must be between 1s and 30d",
              text);
}

Result<ExitCode> Maintain(const MaintenanceOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::chrono::seconds time, ParseMaintenance(options.time));
  v1::SetServerRequest request;
  request.set_state(v1::SERVER_MAINTENANCE);
  request.set_maintenance_seconds(static_cast<uint64_t>(time.count()));
  const std::string until = LocalTime(SystemClock().WallNow().seconds + time.count());
  return ChangeServer(
      options.cluster, options.server, request,
      fmt::format("is in maintenance for {}, until about {}", options.time, until), console);
}
}  // namespace

void AddServerMaintenanceVerb(CLI::App& server, Action& chosen) {
  CLI::App& verb = *server.add_subcommand(
      "maintenance", "Suspend re-replication of a chunkserver's data during planned downtime");
  auto options = std::make_shared<MaintenanceOptions>();
  AddClusterOptions(verb, options->cluster);
  AddServerArgument(verb, options->server);
  verb.add_option("--for", options->time,
                  "Maintenance duration, up to 30d (examples: 90s, 30m, 2h, 1d)")
      ->required();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(options->server.id,
                       ResolveChunkserver(options->cluster, options->server.argument));
      return Maintain(*options, console);
    };
  });
}

}  // namespace cairn
