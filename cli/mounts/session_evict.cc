#include <nlohmann/json.hpp>

#include "cli/connection/admin_client.h"
#include "cli/verb.h"

namespace cairn {

namespace {

struct EvictOptions {
  ClusterOptions cluster;
  uint64_t session = 0;
};

Result<ExitCode> Evict(const EvictOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::EvictSessionRequest request;
  request.set_session(options.session);
  v1::EvictSessionResponse response;
  const Status evicted =
      client.CallLeader("EvictSession", request, response, Deadline::After(kChangeTime));
  // Gone by our own doing, if an answer was lost.
  const bool done = evicted.code() == ErrorCode::kNotFound && client.repeated();
  if (!done) RETURN_IF_ERROR(evicted);
  if (options.cluster.json) {
    PrintJson({{"evicted", std::to_string(options.session)}}, console);
  } else {
    console.out << "session " << options.session
                << " is evicted; its locks and open files are released within seconds\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddSessionEvictVerb(CLI::App& session, Action& chosen) {
  CLI::App& verb = *session.add_subcommand(
      "evict", "Evict a mount: its open files fail with EIO, and unflushed writes are lost");
  auto options = std::make_shared<EvictOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("session", options->session, "Session ID from 'cairn session ls'")
      ->required()
      ->check(ListedNumberOf("session", "session ls"));
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Evict(*options, console); };
  });
}

}  // namespace cairn
