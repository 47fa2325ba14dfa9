#include <nlohmann/json.hpp>
#include <thread>

#include "cli/connection/admin_client.h"
#include "cli/connection/server_argument.h"
#include "cli/connection/survey.h"
#include "cli/metaservers/group_view.h"
#include "cli/verb.h"

namespace cairn {

namespace {
constexpr Duration kTransferTime = std::chrono::seconds(10);

struct TransferOptions {
  ClusterOptions cluster;
  std::string number_or_host;
  uint32_t server = 0;
  bool wait = false;
};

// Who says of itself that it leads; 0: nobody.
uint32_t LeaderInOffice(AdminClient& client, Deadline deadline) {
  const Survey survey =
      TakeSurvey(client, {}, Deadline::After(std::min(kSurveyTime, deadline.Left())));
  const MemberAnswer* best = BestOf(survey);
  return best != nullptr && best->Leads() ? best->says.server() : 0;
}

// `before` led when the transfer was asked for.
Result<uint32_t> AwaitSuccessor(AdminClient& client, uint32_t wanted, uint32_t before,
                                Deadline deadline) {
  for (;;) {
    const uint32_t leader = LeaderInOffice(client, deadline);
    if (leader != 0 && (wanted != 0 ? leader == wanted : leader != before)) return leader;
    if (deadline.Left() <= kRest) {
      return Fail(
          ErrorCode::kUnavailable, "leadership transfer failed: {}",
          leader == 0 ? "there is no leader" : fmt::format("metaserver {} is the leader", leader));
    }
    std::this_thread::sleep_for(kRest);
  }
}

Status AskForTransfer(AdminClient& client, uint32_t server, Deadline deadline) {
  v1::TransferLeaderRequest request;
  request.set_server(server);
  v1::TransferLeaderResponse response;
  const Status status = client.CallLeader("TransferLeader", request, response, deadline);
  // An answer was lost, or there was an election meanwhile: it is no other voter than the leader.
  const bool absent = status.code() == ErrorCode::kNotFound;
  if (absent && server != 0 && LeaderInOffice(client, deadline) == server) return OkStatus();
  // The handover that is under way is ours.
  if (status.code() == ErrorCode::kBusy && client.repeated()) return OkStatus();
  return status;
}

ExitCode Tell(const TransferOptions& options, uint32_t leader, bool leads, const Console& console) {
  if (options.cluster.json) {
    PrintJson({{"leader", leader}}, console);
  } else if (leads) {
    console.out << "metaserver " << leader << " is the leader\n";
  } else {
    console.out << "leadership transfer started\n";
  }
  return ExitCode::kOk;
}

Result<ExitCode> Transfer(const TransferOptions& options, const Console& console) {
  const Deadline deadline = Deadline::After(kTransferTime);
  ASSIGN_OR_RETURN(const ClusterAccess access,
                   FindCluster(options.cluster, LookupEnvironment::OfProcess()));
  ASSIGN_OR_RETURN(AdminClient client, AdminClient::Open(access));
  v1::ListMetaserversResponse office;
  RETURN_IF_ERROR(
      client.CallLeader("ListMetaservers", v1::ListMetaserversRequest(), office, deadline));
  const uint32_t before = office.server();
  if (before == options.server) return Tell(options, before, true, console);
  RETURN_IF_ERROR(AskForTransfer(client, options.server, deadline));
  if (!options.wait) return Tell(options, options.server, false, console);
  ASSIGN_OR_RETURN(const uint32_t leader, AwaitSuccessor(client, options.server, before, deadline));
  return Tell(options, leader, true, console);
}
}  // namespace

void AddMetaTransferLeaderVerb(CLI::App& meta, Action& chosen) {
  CLI::App& verb =
      *meta.add_subcommand("transfer-leader", "Transfer leadership to another metaserver");
  auto options = std::make_shared<TransferOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("server", options->number_or_host,
                  "Number or host (default: the most up to date)")
      ->check(ServerNumberOrHost());
  verb.add_flag("--wait", options->wait, "Wait until the new leader is elected");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(options->server,
                       ResolveMetaserver(options->cluster, options->number_or_host));
      return Transfer(*options, console);
    };
  });
}

}  // namespace cairn
