// `cairn pool ls` lists the pools.
#include <nlohmann/json.hpp>

#include "cli/connection/admin_client.h"
#include "cli/files/pool_table.h"
#include "cli/verb.h"

namespace cairn {
namespace {

Result<ExitCode> ListPools(const ClusterOptions& options, const Console& console) {
  v1::GetStatusResponse status;
  RETURN_IF_ERROR(AskCluster(options, "GetStatus", v1::GetStatusRequest(), status));
  if (!options.json) {
    PoolTable(status).Print(console);
    return ExitCode::kOk;
  }
  Json pools = Json::array();
  for (const v1::Pool& pool : status.pools()) pools.push_back(ToJson(pool));
  PrintJson(pools, console);
  return ExitCode::kOk;
}

}  // namespace

void AddPoolLsVerb(CLI::App& pool, Action& chosen) {
  CLI::App& verb = *pool.add_subcommand("ls", "List pools");
  auto options = std::make_shared<ClusterOptions>();
  AddClusterOptions(verb, *options);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ListPools(*options, console); };
  });
}

}  // namespace cairn
