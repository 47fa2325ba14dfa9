#include <nlohmann/json.hpp>

#include "cli/chunkservers/chunkservers.h"
#include "cli/connection/admin_client.h"
#include "cli/dev/dev_cluster.h"
#include "cli/files/pool_table.h"
#include "cli/files/space.h"
#include "cli/metaservers/group_view.h"
#include "cli/output/watch.h"
#include "cli/repair/repair_text.h"
#include "cli/usage.h"
#include "cli/verb.h"

namespace cairn {

namespace {
// Only a leader hears the chunkservers: what they say is "?" if it is not `led`.
void PrintChunkservers(const v1::GetStatusResponse& status, bool led, const Console& console) {
  const WallTime now = SystemClock().WallNow();
  Table table({"CHUNKSERVER", "HOST", "ADDRESS", "STATE", "CHUNKS", "DISK USED", "SIZE", "GROUPS",
               "SYNCING", "BAD BLOCKS"});
  for (const auto& server : status.chunkservers()) {
    const auto heard = [led](std::string text) { return led ? std::move(text) : "?"; };
    table.Add(
        {std::to_string(server.server()), server.host(), FramesText(server),
         heard(ServerStateText(server, now)), heard(StoredText(server)),
         heard(FormatBytes(UsedBytes(server))), heard(FormatBytes(server.total_bytes())),
         std::to_string(server.active_groups()), std::to_string(server.syncing_groups()),
         heard(std::to_string(server.checksum_errors()))},
        led ? ServerColour(server, now) : Colour::kNone);
  }
  table.Print(console);
}

void PrintMounts(const v1::GetStatusResponse& status, const Console& console) {
  Table table({"MOUNT", "HOST", "OPEN FILES"});
  for (const auto& session : status.sessions()) {
    table.Add({session.mount_point(), session.host(), std::to_string(session.open_files())});
  }
  if (table.empty()) return;
  console.out << "\n";
  table.Print(console);
}

void PrintPools(const v1::GetStatusResponse& status, const Console& console) {
  const Table table = PoolTable(status);
  if (table.empty()) return;
  console.out << "\n";
  table.Print(console);
}

// Of one that does not lead: who it is and how old what it says may be.
std::string Source(const v1::MetaserverStatus& meta) {
  if (meta.role() == "leader" || meta.role() == "unborn") return "";
  return fmt::format("  as seen by metaserver {} ({}), last leader contact {:.1f} s ago",
                     meta.server(), meta.role(),
                     static_cast<double>(meta.leader_silent_ms()) / 1000);
}

std::string GroupsText(const v1::GetStatusResponse& status, bool led) {
  if (!led) return "not known without a leader";
  return fmt::format("{} complete, {} reduced, {} unavailable", status.full_groups(),
                     status.reduced_groups(), status.unavailable_groups());
}

std::string SpaceText(const v1::GetStatusResponse& status, bool led) {
  if (!led) return "not known without a leader";
  const SpaceSum space = SumSpace(status);
  return fmt::format("{} in all, {} in chunks, {} free", FormatBytes(space.total_bytes),
                     FormatBytes(space.stored_bytes), FormatBytes(space.available_bytes));
}

void PrintStatus(const v1::GetStatusResponse& status, bool led, const GroupView& group,
                 const Console& console) {
  const auto& meta = status.metaserver();
  console.out << fmt::format(
      "cluster {}  version {}{}\nmetaserver {} is {}, term {}, applied {}\n{}, {} in files\n"
      "disks: {}\ngroups: {}\n\n",
      status.cluster_id().empty() ? "unborn" : status.cluster_id(), status.version(), Source(meta),
      meta.server(), meta.role(), meta.term(), meta.applied_index(),
      CountText(status.inodes(), "inode"), FormatBytes(status.file_bytes()), SpaceText(status, led),
      GroupsText(status, led));
  if (IsUnderWay(status.repair())) console.out << RepairParagraph(status.repair()) << "\n";
  if (status.has_rebalance()) console.out << RebalanceText(status.rebalance()) << "\n";
  if (!group.members.empty()) {
    PrintGroup(group, console);
    console.out << "\n";
  }
  PrintChunkservers(status, led, console);
  PrintPools(status, console);
  PrintMounts(status, console);
}

struct DevProcess {
  std::string name;
  pid_t pid;
  ProcessState state;
  std::string log;
};

std::vector<DevProcess> DevProcesses(const std::string& directory) {
  std::vector<DevProcess> processes;
  const auto cluster = DevCluster::Open(directory);
  if (!cluster.has_value()) return processes;
  std::vector<DevMember> members = cluster->Servers();
  for (const DevMember& client : cluster->Clients()) members.push_back(client);
  for (const DevMember& member : members) {
    const auto running = cluster->Running(member);
    const bool up = running.has_value() && running->has_value();
    processes.push_back({member.name(), up ? (*running)->pid : 0, cluster->State(member),
                         cluster->LogFile(member)});
  }
  return processes;
}

void PrintProcesses(const std::vector<DevProcess>& processes, const Console& console) {
  if (processes.empty()) return;
  Table table({"PROCESS", "PID", "STATE", "LOG"});
  for (const DevProcess& process : processes) {
    table.Add({process.name, process.pid == 0 ? "-" : std::to_string(process.pid),
               ProcessStateName(process.state), process.log},
              process.state == ProcessState::kRunning ? Colour::kNone : Colour::kBad);
  }
  console.out << "\n";
  table.Print(console);
}

// GetStatusResponse and two more: the metaservers, as 'cairn meta ls' has them, and the processes
// of a dev cluster, none otherwise.
Json StatusJson(const v1::GetStatusResponse& status, const GroupView& group,
                const std::vector<DevProcess>& processes) {
  Json list = Json::array();
  for (const DevProcess& process : processes) {
    list.push_back({{"name", process.name},
                    {"pid", process.pid},
                    {"state", ProcessStateName(process.state)},
                    {"log", process.log}});
  }
  Json document = ToJson(status);
  document["metaservers"] = MembersJson(group);
  document["processes"] = list;
  return document;
}

struct StatusOptions {
  ClusterOptions cluster;
  bool watch = false;
  int every_s = 1;
};

Result<ExitCode> ShowStatus(const ClusterAccess& access, AdminClient& client, bool json,
                            const Console& console) {
  const std::vector<DevProcess> processes =
      access.directory.empty() ? std::vector<DevProcess>() : DevProcesses(access.directory);
  const v1::GetStatusRequest request;
  const v1::GetStatusResponse type;
  const Result<Answers> answers =
      AskBest(client, {"GetStatus", &request, &type}, Deadline::After(kSurveyTime));
  if (answers.has_value()) {
    const auto& status = static_cast<const v1::GetStatusResponse&>(*answers->best().answer);
    const GroupView group = MakeGroupView(answers->survey);
    if (json) {
      PrintJson(StatusJson(status, group, processes), console);
      return ExitCode::kOk;
    }
    PrintStatus(status, answers->best().Leads(), group, console);
  }
  if (!json) PrintProcesses(processes, console);
  RETURN_IF_ERROR(answers);
  return ExitCode::kOk;
}

Result<ExitCode> RunStatus(const StatusOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const ClusterAccess access,
                   FindCluster(options.cluster, LookupEnvironment::OfProcess()));
  ASSIGN_OR_RETURN(AdminClient client, AdminClient::Open(access));
  const bool json = options.cluster.json;
  if (!options.watch) return ShowStatus(access, client, json, console);
  return Watch({std::chrono::seconds(options.every_s), json}, console, [&](const Console& picture) {
    return internal::StatusOf(ShowStatus(access, client, json, picture));
  });
}
}  // namespace

void AddStatusVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("status", "Show a cluster's servers, placement groups, pools and mounts");
  auto options = std::make_shared<StatusOptions>();
  AddClusterOptions(verb, options->cluster);
  CLI::Option* watch = verb.add_flag("--watch", options->watch, "Refresh until interrupted");
  verb.add_option("--every", options->every_s, "Refresh interval in seconds")
      ->transform(DurationAsNumber())
      ->needs(watch)
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunStatus(*options, console); };
  });
}

}  // namespace cairn
