// 'cairn upgrade check' and 'cairn upgrade finalize'.
#include <nlohmann/json.hpp>

#include "cli/setup/upgrade_state.h"
#include "cli/verb.h"

namespace cairn {
namespace {

Json UpgradeJson(const UpgradeState& state) {
  Json servers = Json::array();
  for (const ServerVersion& server : state.servers) {
    servers.push_back({{"kind", server.kind},
                       {"id", server.id},
                       {"host", server.host},
                       {"answers", server.answers},
                       {"supports", server.supports}});
  }
  const std::vector<std::string> blockers = state.Blockers();
  return {{"cluster_version", state.cluster_version},
          {"target_version", state.target_version},
          {"finalized", state.finalized()},
          {"ready", blockers.empty()},
          {"blockers", blockers},
          {"servers", servers}};
}

std::string UpgradeVerdict(const UpgradeState& state) {
  if (state.finalized()) {
    return fmt::format("the cluster has version {}; there is nothing to finalize",
                       state.cluster_version);
  }
  const std::vector<std::string> blockers = state.Blockers();
  if (blockers.empty()) {
    return fmt::format("the cluster has version {}; 'cairn upgrade finalize' raises it to {}",
                       state.cluster_version, state.target_version);
  }
  std::string text = fmt::format("the cluster has version {} and cannot be raised to {} yet:",
                                 state.cluster_version, state.target_version);
  for (const std::string& blocker : blockers) text += "\n  " + blocker;
  return text;
}

void PrintUpgrade(const UpgradeState& state, const Console& console) {
  Table table({"SERVER", "HOST", "SUPPORTS VERSION"});
  for (const ServerVersion& server : state.servers) {
    const char* unknown = server.answers ? "unknown" : "no answer";
    table.Add({fmt::format("{} {}", server.kind, server.id), server.host,
               server.supports == 0 ? unknown : std::to_string(server.supports)},
              server.supports < state.target_version ? Colour::kWarning : Colour::kNone);
  }
  table.Print(console);
  console.out << UpgradeVerdict(state) << "\n";
}

Result<ExitCode> CheckUpgrade(const ClusterOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options));
  ASSIGN_OR_RETURN(const UpgradeState state, FetchUpgradeState(client));
  if (options.json) {
    PrintJson(UpgradeJson(state), console);
  } else {
    PrintUpgrade(state, console);
  }
  return state.Blockers().empty() ? ExitCode::kOk : ExitCode::kRefused;
}

Result<ExitCode> FinalizeUpgrade(const ClusterOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options));
  ASSIGN_OR_RETURN(const UpgradeState state, FetchUpgradeState(client));
  if (!state.Blockers().empty()) return Fail(Status(ErrorCode::kBusy, UpgradeVerdict(state)));
  v1::FinalizeUpgradeResponse response;
  RETURN_IF_ERROR(client.CallLeader("FinalizeUpgrade", v1::FinalizeUpgradeRequest(), response,
                                    Deadline::After(kChangeTime)));
  // If an answer was lost, the first attempt may have raised the version.
  const uint32_t before = client.repeated() ? state.cluster_version : response.previous_version();
  const uint32_t now = response.cluster_version();
  if (options.json) {
    PrintJson({{"changed", before != now}, {"previous_version", before}, {"cluster_version", now}},
              console);
  } else if (before != now) {
    console.out << fmt::format(
        "raised the cluster version from {} to {}; older servers are refused from now on\n", before,
        now);
  } else {
    console.out << fmt::format("the cluster has version {} already\n", now);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddUpgradeVerbs(CLI::App& app, Action& chosen) {
  CLI::App& upgrade = *app.add_subcommand("upgrade", "Check and finish an upgrade of the servers");
  upgrade.require_subcommand(1);
  auto options = std::make_shared<ClusterOptions>();

  CLI::App& check = *upgrade.add_subcommand("check", "Show which version each server supports");
  check.footer(
      "Exits with 0 if the upgrade is finalized or ready to finalize, and with 6 if a server runs "
      "an\nolder release or is unreachable.");
  AddClusterOptions(check, *options);
  check.callback([&chosen, options] {
    chosen = [options](const Console& console) { return CheckUpgrade(*options, console); };
  });

  CLI::App& finalize =
      *upgrade.add_subcommand("finalize", "Raise the cluster version; this cannot be undone");
  finalize.footer(
      "All servers must be up and run the new release. Afterwards its features are available, and\n"
      "servers of the previous release are refused. Running it again changes nothing.");
  AddClusterOptions(finalize, *options);
  finalize.callback([&chosen, options] {
    chosen = [options](const Console& console) { return FinalizeUpgrade(*options, console); };
  });
}

}  // namespace cairn
