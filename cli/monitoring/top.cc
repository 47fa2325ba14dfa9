// `cairn top` shows who does what, by mount, by directory and by disk.
#include <algorithm>

#include "cli/connection/admin_client.h"
#include "cli/output/watch.h"
#include "cli/verb.h"
#include "common/backoff.h"
#include "common/printable.h"
#include "rpc/activity_load.h"

namespace cairn {
namespace {

struct TopOptions {
  ClusterOptions cluster;
  bool once = false;
  int every_s = 1;
  size_t rows = 10;
};

struct TopRow {
  std::vector<std::string> names;
  v1::ActivityRates rates;
};

std::vector<std::string> RateCells(const v1::ActivityRates& rates) {
  return {fmt::format("{:.0f}", rates.operations_per_second()),
          FormatBytes(static_cast<uint64_t>(rates.read_bytes_per_second())),
          FormatBytes(static_cast<uint64_t>(rates.written_bytes_per_second()))};
}

void PrintBusiest(std::vector<std::string> header, std::vector<TopRow> rows, size_t limit,
                  const Console& console) {
  std::stable_sort(rows.begin(), rows.end(), [](const TopRow& a, const TopRow& b) {
    return ActivityLoad(a.rates) > ActivityLoad(b.rates);
  });
  header.insert(header.end(), {"OPS/S", "READ/S", "WRITTEN/S"});
  Table table(std::move(header));
  for (size_t i = 0; i < std::min(rows.size(), limit); ++i) {
    std::vector<std::string> cells;
    for (const std::string& name : rows[i].names) cells.push_back(Printable(name));
    for (std::string& cell : RateCells(rows[i].rates)) cells.push_back(std::move(cell));
    table.Add(std::move(cells));
  }
  console.out << "\n";
  table.Print(console);
  if (rows.size() > limit) console.out << "and " << rows.size() - limit << " more\n";
}

void PrintActivity(const v1::GetActivityResponse& activity, size_t limit, const Console& console) {
  const std::vector<std::string> total = RateCells(activity.total());
  console.out << fmt::format("{} operations/s, {}/s read, {}/s written\n", total[0], total[1],
                             total[2]);
  std::vector<TopRow> mounts;
  std::vector<TopRow> directories;
  std::vector<TopRow> disks;
  for (const v1::MountActivity& mount : activity.mounts()) {
    mounts.push_back({{mount.mount_point(), mount.host()}, mount.rates()});
  }
  for (const v1::DirectoryActivity& directory : activity.directories()) {
    directories.push_back(
        {{directory.path().empty() ? "(elsewhere)" : directory.path()}, directory.rates()});
  }
  for (const v1::DiskActivity& disk : activity.disks()) {
    disks.push_back({{std::to_string(disk.disk()), disk.host()}, disk.rates()});
  }
  PrintBusiest({"MOUNT", "HOST"}, std::move(mounts), limit, console);
  PrintBusiest({"DIRECTORY"}, std::move(directories), limit, console);
  PrintBusiest({"DISK", "HOST"}, std::move(disks), limit, console);
}

Status ShowActivity(AdminClient& client, const TopOptions& options, const Console& console) {
  v1::GetActivityResponse activity;
  RETURN_IF_ERROR(client.CallLeader("GetActivity", v1::GetActivityRequest(), activity,
                                    Deadline::After(kAskTime)));
  if (options.cluster.json) {
    PrintJsonOf(activity, console);
  } else {
    PrintActivity(activity, options.rows, console);
  }
  return OkStatus();
}

Result<ExitCode> RunTop(const TopOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  const auto show = [&](const Console& picture) { return ShowActivity(client, options, picture); };
  if (options.once) {
    RETURN_IF_ERROR(show(console));
    return ExitCode::kOk;
  }
  const auto is_fatal = [](ErrorCode code) { return !IsTransient(code); };
  return Watch({std::chrono::seconds(options.every_s), options.cluster.json, is_fatal}, console,
               show);
}

}  // namespace

void AddTopVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("top", "Operations and bytes by mount, directory and disk");
  verb.footer(
      "Mounts count what their kernel asks for, so reads from its cache are left out.\n"
      "Disks count every copy that they receive, also in repairs.");
  auto options = std::make_shared<TopOptions>();
  AddClusterOptions(verb, options->cluster);
  CLI::Option* once = verb.add_flag("--once", options->once, "One picture, not one until Ctrl-C");
  verb.add_option("--every", options->every_s, "Seconds between two pictures")
      ->excludes(once)
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  verb.add_option("--rows", options->rows, "The busiest so many of each table")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunTop(*options, console); };
  });
}

}  // namespace cairn
