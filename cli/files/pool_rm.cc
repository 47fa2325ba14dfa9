// `cairn pool rm` removes a pool that nothing uses.

#include "cli/connection/admin_client.h"
#include "cli/verb.h"

namespace cairn {
namespace {

// The leader reads every inode twice.
constexpr Duration kPoolRemovalTimeout = std::chrono::minutes(30);

struct PoolRmOptions {
  ClusterOptions cluster;
  uint32_t pool = 0;
};

Result<ExitCode> RunPoolRm(const PoolRmOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const ClusterAccess access,
                   FindCluster(options.cluster, LookupEnvironment::OfProcess()));
  ASSIGN_OR_RETURN(AdminClient client, AdminClient::Open(access));
  // A cluster without a leader is reported in the usual time.
  v1::GetHealthResponse health;
  RETURN_IF_ERROR(
      client.CallLeader("GetHealth", v1::GetHealthRequest(), health, Deadline::After(kChangeTime)));
  v1::RemovePoolRequest request;
  request.set_pool(options.pool);
  v1::RemovePoolResponse response;
  RETURN_IF_ERROR(
      client.CallLeader("RemovePool", request, response, Deadline::After(kPoolRemovalTimeout)));
  if (options.cluster.json) {
    PrintJsonOf(request, console);
  } else {
    console.out << "Pool " << options.pool << " was removed.\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddPoolRmVerb(CLI::App& pool, Action& chosen) {
  CLI::App& verb = *pool.add_subcommand("rm", "Remove a pool that no file or directory uses");
  auto options = std::make_shared<PoolRmOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("pool,--pool", options->pool, "Pool ID, from 'cairn pool ls'")->required();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunPoolRm(*options, console); };
  });
}

}  // namespace cairn
