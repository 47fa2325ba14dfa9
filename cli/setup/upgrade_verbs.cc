// 'cairn upgrade check' and 'cairn upgrade finalize'.
#include "cli/setup/upgrade_state.h"
#include "cli/verb.h"

namespace cairn {
namespace {

std::string UpgradeJson(const UpgradeState& state) {
  std::string servers;
  for (const ServerVersion& server : state.servers) {
    servers += fmt::format(R"({}{{"kind":"{}","id":{},"host":{},"answers":{},"supports":{}}})",
                           servers.empty() ? "" : ",", server.kind, server.id,
                           QuoteJson(server.host), server.answers, server.supports);
  }
  const std::vector<std::string> blockers = state.Blockers();
  return fmt::format(R"({{"cluster_version":{},"target_version":{},"finalized":{},"ready":{},)"
                     R"("blockers":{},"servers":[{}]}})",
                     state.cluster_version, state.target_version, state.finalized(),
                     blockers.empty(), JsonList(blockers), servers);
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
    console.out << UpgradeJson(state) << "\n";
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
    console.out << fmt::format(R"({{"changed":{},"previous_version":{},"cluster_version":{}}})",
                               before != now, before, now);
  } else if (before != now) {
    console.out << fmt::format(
        "raised the cluster version from {} to {}; older servers are refused from now on", before,
        now);
  } else {
    console.out << fmt::format("the cluster has version {} already", now);
  }
  console.out << "\n";
  return ExitCode::kOk;
}

}  // namespace

void AddUpgradeVerbs(CLI::App& app, Action& chosen) {
  CLI::App& upgrade = *app.add_subcommand("upgrade", "Check and finish an upgrade of the servers");
  upgrade.require_subcommand(1);
  auto options = std::make_shared<ClusterOptions>();

  CLI::App& check = *upgrade.add_subcommand("check", "Show which version each server supports");
  check.footer(
      "Exits with 0 if the upgrade can be finalized or has been, and with 6 if a server runs an\n"
      "older release or does not answer.");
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
