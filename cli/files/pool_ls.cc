// `cairn pool ls` lists the pools.
#include <nlohmann/json.hpp>

#include "cli/connection/admin_client.h"
#include "cli/files/pool_progress.h"
#include "cli/files/pool_table.h"
#include "cli/verb.h"

namespace cairn {
namespace {

Result<ExitCode> ListPools(const ClusterOptions& options, const Console& console) {
  v1::GetStatusResponse status;
  RETURN_IF_ERROR(AskCluster(options, "GetStatus", v1::GetStatusRequest(), status));
  v1::GetRepairRequest request;
  request.set_with_pools(true);
  v1::GetRepairResponse repair;
  // Only a leader of release 0.4 or later has these figures.
  if (!AskCluster(options, "GetRepair", request, repair)) repair.Clear();
  if (!options.json) {
    PoolTable(status).Print(console);
    for (const v1::PoolProgress& progress : repair.pools()) {
      if (progress.groups_left() > 0) console.out << PoolProgressText(progress) << "\n";
    }
    return ExitCode::kOk;
  }
  Json pools = Json::array();
  for (const v1::Pool& pool : status.pools()) {
    pools.push_back(ToJson(pool));
    for (const v1::PoolProgress& progress : repair.pools()) {
      if (progress.pool() == pool.id()) pools.back()["progress"] = ToJson(progress);
    }
  }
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
