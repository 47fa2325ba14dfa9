#include <nlohmann/json.hpp>

#include "cli/connection/admin_client.h"
#include "cli/output/quantities.h"
#include "cli/repair/repair_text.h"
#include "cli/verb.h"

namespace cairn {

namespace {
constexpr int kFirstGroups = 20;

struct RepairLsOptions {
  ClusterOptions cluster;
  bool all = false;
};

void PrintRecord(const v1::RepairRecord& repair, const Console& console) {
  if (IsUnderWay(repair)) {
    console.out << RepairParagraph(repair)
                << fmt::format("done: {} of {}\n", FormatBytes(repair.done_bytes()),
                               FormatBytes(repair.total_bytes()));
  } else if (repair.has_ended()) {
    const std::string copied = repair.has_copied_bytes()
                                   ? FormatBytes(repair.copied_bytes()) + " copied"
                                   : "differences copied";
    console.out << fmt::format(
        "no repair is in progress; last repair: {} to {}, {}, {} compared, {}\n",
        LocalTime(repair.started().seconds()), LocalTime(repair.ended().seconds()),
        CountText(repair.groups_total(), "group"), FormatBytes(repair.done_bytes()), copied);
  } else {
    console.out << "no repair is in progress, and none has run; detecting a failed server takes a "
                   "few seconds\n";
  }
}

void PrintGroups(const v1::GetRepairResponse& repair, int most, const Console& console) {
  Table table({"GROUP", "COPIES", "BYTES", "TO", "PROGRESS"});
  const int shown = std::min(most, repair.groups_size());
  for (int i = 0; i < shown; ++i) {
    const v1::GroupRepair& group = repair.groups(i);
    table.Add({std::to_string(group.group()), fmt::format("{}/{}", group.active(), group.wanted()),
               FormatBytes(group.bytes()),
               group.member() == 0 ? "-" : fmt::format("server {}", group.member()),
               GroupProgress(group)},
              group.active() <= 1 && group.wanted() > 1 ? Colour::kBad : Colour::kNone);
  }
  if (table.empty()) return;
  console.out << "\n";
  table.Print(console);
  if (shown < repair.groups_size()) {
    console.out << fmt::format("and {} more (--all)\n", repair.groups_size() - shown);
  }
}

Result<ExitCode> ListRepair(const RepairLsOptions& options, const Console& console) {
  v1::GetRepairResponse repair;
  ASSIGN_OR_RETURN(const bool led,
                   AskCluster(options.cluster, "GetRepair", v1::GetRepairRequest(), repair));
  if (options.cluster.json) {
    Json answer = ToJson(repair);
    answer["from_leader"] = led;
    PrintJson(answer, console);
    return ExitCode::kOk;
  }
  console.out << RebalanceText(repair.rebalance());
  PrintRecord(repair.repair(), console);
  PrintGroups(repair, options.all ? repair.groups_size() : kFirstGroups, console);
  if (!led) console.out << "degraded placement groups cannot be listed without a leader\n";
  return ExitCode::kOk;
}
}  // namespace

void AddRepairLsVerb(CLI::App& repair, Action& chosen) {
  CLI::App& verb =
      *repair.add_subcommand("ls", "Show repair progress and degraded placement groups");
  auto options = std::make_shared<RepairLsOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_flag("--all", options->all,
                "List all groups instead of the first 20 (implied by --json)");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ListRepair(*options, console); };
  });
}

}  // namespace cairn
