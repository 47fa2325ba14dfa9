// `cairn layout status`, `pause` and `resume` show and control the moves of files between pools.
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/connection/class_options.h"
#include "cli/files/layout_text.h"
#include "cli/files/layout_walk.h"
#include "cli/files/local_file.h"
#include "cli/verb.h"

namespace cairn {
namespace {

struct LayoutStatusOptions {
  ClusterOptions cluster;
  std::optional<std::string> path;
};

Result<ExitCode> ShowTreeLayoutStatus(const std::string& path, ClusterOptions cluster,
                                      const Console& console) {
  ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(path));
  UseClusterOf(file, cluster);
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(cluster));
  RETURN_IF_ERROR(CheckClusterHasClasses(client));
  const Interruption interruption;
  LayoutWalker walker(client, file.inode, /*is_recursive=*/true, interruption, console,
                      cluster.json);
  ASSIGN_OR_RETURN(const LayoutPlan plan, walker.FetchPlan());
  if (cluster.json) {
    Json answer = ToJson(plan.status);
    answer["tree"] = LayoutPlanJson(path, plan);
    PrintJson(answer, console);
    return ExitCode::kOk;
  }
  PrintLayoutStatus(plan.status, console);
  console.out << "\n";
  PrintLayoutPlan(path, plan, console);
  return ExitCode::kOk;
}

Result<ExitCode> ShowLayoutStatus(const LayoutStatusOptions& options, const Console& console) {
  if (options.path) return ShowTreeLayoutStatus(*options.path, options.cluster, console);
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  RETURN_IF_ERROR(CheckClusterHasClasses(client));
  ASSIGN_OR_RETURN(const v1::LayoutStatus status, FetchLayoutStatus(client));
  if (options.cluster.json) {
    PrintJsonOf(status, console);
  } else {
    PrintLayoutStatus(status, console);
  }
  return ExitCode::kOk;
}

// SetSettings replaces all settings, so those of the leader are read first.
Result<ExitCode> SetMovesPaused(const ClusterOptions& options, bool is_paused,
                                const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options));
  RETURN_IF_ERROR(CheckClusterHasClasses(client));
  const Deadline deadline = Deadline::After(kChangeTime);
  v1::GetRepairResponse repair;
  RETURN_IF_ERROR(client.CallLeader("GetRepair", v1::GetRepairRequest(), repair, deadline));
  v1::SetSettingsRequest request;
  *request.mutable_settings() = repair.settings();
  request.mutable_settings()->clear_moves_paused();
  if (is_paused) request.mutable_settings()->set_moves_paused(true);
  v1::SetSettingsResponse response;
  RETURN_IF_ERROR(client.CallLeader("SetSettings", request, response, deadline));
  if (options.json) {
    PrintJson({{"moves_paused", is_paused}}, console);
  } else {
    console.out << (is_paused ? "moves between pools are paused until 'cairn layout resume'\n"
                              : "moves between pools are resumed\n");
  }
  return ExitCode::kOk;
}

void AddMovesPausedVerb(CLI::App& verb, bool is_paused, Action& chosen) {
  auto options = std::make_shared<ClusterOptions>();
  AddClusterOptions(verb, *options);
  verb.callback([&chosen, options, is_paused] {
    chosen = [options, is_paused](const Console& console) {
      return SetMovesPaused(*options, is_paused, console);
    };
  });
}

}  // namespace

void AddLayoutStatusVerbs(CLI::App& layout, Action& chosen) {
  CLI::App& verb =
      *layout.add_subcommand("status", "Show the space in each pool and the progress of moves");
  verb.footer(
      "DATA counts no copies or parity. SURVIVES is the number of hosts, or of disks, that can\n"
      "fail now while all data of the pool stays readable.");
  auto options = std::make_shared<LayoutStatusOptions>();
  AddClusterOptions(verb, options->cluster);
  AddTextOption(verb, "path", options->path, "Also show what 'layout apply -R' would move here");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ShowLayoutStatus(*options, console); };
  });
  AddMovesPausedVerb(*layout.add_subcommand("pause", "Pause all moves of files between pools"),
                     /*is_paused=*/true, chosen);
  AddMovesPausedVerb(*layout.add_subcommand("resume", "Resume the moves of files between pools"),
                     /*is_paused=*/false, chosen);
}

}  // namespace cairn
