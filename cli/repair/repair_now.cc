#include "cli/connection/admin_client.h"
#include "cli/connection/server_argument.h"
#include "cli/verb.h"

namespace cairn {

namespace {
struct RepairNowOptions {
  ClusterOptions cluster;
  std::string number_or_host;
  uint32_t server = 0;
};

Result<ExitCode> RepairNow(const RepairNowOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::SkipGraceRequest request;
  request.set_server(options.server);
  v1::SkipGraceResponse response;
  RETURN_IF_ERROR(client.CallLeader("SkipGrace", request, response, Deadline::After(kChangeTime)));
  if (options.cluster.json) {
    PrintJsonOf(request, console);
  } else {
    console.out << "skipping the grace period for "
                << (options.server == 0 ? "servers that are down"
                                        : fmt::format("server {} while it is down", options.server))
                << "\n";
  }
  return ExitCode::kOk;
}
}  // namespace

void AddRepairNowVerb(CLI::App& repair, Action& chosen) {
  CLI::App& verb = *repair.add_subcommand(
      "now", "Rebuild the replicas of offline servers now, skipping the grace period");
  auto options = std::make_shared<RepairNowOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("--server", options->number_or_host, "Only this chunkserver, by number or host")
      ->type_name("SERVER")
      ->check(ServerNumberOrHost());
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(options->server,
                       ResolveChunkserver(options->cluster, options->number_or_host));
      return RepairNow(*options, console);
    };
  });
}

}  // namespace cairn
