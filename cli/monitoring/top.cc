// `cairn top` shows who does what, by mount, by directory and by disk.
#include <algorithm>
#include <optional>
#include <utility>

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
  std::optional<v1::CallLatency> latency = std::nullopt;
};

template <typename Activity>
TopRow TimedTopRow(std::string name, const Activity& activity) {
  TopRow row{{std::move(name), activity.host()}, activity.rates()};
  if (activity.has_latency()) row.latency = activity.latency();
  return row;
}

// A stalled mount or disk completes nothing, but must not drop off the end of its table.
std::pair<bool, double> TopRank(const TopRow& row) {
  constexpr uint64_t kStalledUs = 1'000'000;
  return {row.latency && row.latency->oldest_wait_us() >= kStalledUs, ActivityLoad(row.rates)};
}

std::vector<std::string> TopLatencyCells(const std::optional<v1::CallLatency>& latency) {
  if (!latency) return {"-", "-", "-", "-"};
  const auto cell = [](uint64_t calls, uint64_t microseconds) -> std::string {
    return calls == 0 ? "-" : FormatMicroseconds(microseconds);
  };
  return {cell(latency->calls(), latency->mean_us()), cell(latency->calls(), latency->p99_us()),
          std::to_string(latency->waiting_calls()),
          cell(latency->waiting_calls(), latency->oldest_wait_us())};
}

std::vector<std::string> RateCells(const v1::ActivityRates& rates) {
  return {fmt::format("{:.0f}", rates.operations_per_second()),
          FormatBytes(static_cast<uint64_t>(rates.read_bytes_per_second())),
          FormatBytes(static_cast<uint64_t>(rates.written_bytes_per_second()))};
}

void PrintBusiest(std::vector<std::string> header, std::vector<TopRow> rows, size_t limit,
                  bool with_latency, const Console& console) {
  std::stable_sort(rows.begin(), rows.end(),
                   [](const TopRow& a, const TopRow& b) { return TopRank(a) > TopRank(b); });
  header.insert(header.end(), {"OPS/S", "READ/S", "WRITTEN/S"});
  if (with_latency) header.insert(header.end(), {"MEAN", "P99", "WAITING", "OLDEST"});
  Table table(std::move(header));
  for (size_t i = 0; i < std::min(rows.size(), limit); ++i) {
    std::vector<std::string> cells;
    for (const std::string& name : rows[i].names) cells.push_back(Printable(name));
    for (std::string& cell : RateCells(rows[i].rates)) cells.push_back(std::move(cell));
    if (with_latency) {
      for (std::string& cell : TopLatencyCells(rows[i].latency)) cells.push_back(std::move(cell));
    }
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
    mounts.push_back(TimedTopRow(mount.mount_point(), mount));
  }
  for (const v1::DirectoryActivity& directory : activity.directories()) {
    directories.push_back(
        {{directory.path().empty() ? "(elsewhere)" : directory.path()}, directory.rates()});
  }
  for (const v1::DiskActivity& disk : activity.disks()) {
    disks.push_back(TimedTopRow(std::to_string(disk.disk()), disk));
  }
  PrintBusiest({"MOUNT", "HOST"}, std::move(mounts), limit, /*with_latency=*/true, console);
  PrintBusiest({"DIRECTORY"}, std::move(directories), limit, /*with_latency=*/false, console);
  PrintBusiest({"DISK", "HOST"}, std::move(disks), limit, /*with_latency=*/true, console);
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
  CLI::App& verb = *app.add_subcommand("top", "Show live throughput and latency by mount and disk");
  verb.footer(
      "Mount and directory figures exclude reads served from the kernel's page cache.\n"
      "Disk throughput includes replication and repair traffic.\n"
      "MEAN and P99 are latencies over the last second; for a disk, of its storage only.\n"
      "WAITING is the number of calls in progress, and OLDEST is the age of the oldest.");
  auto options = std::make_shared<TopOptions>();
  AddClusterOptions(verb, options->cluster);
  CLI::Option* once = verb.add_flag("--once", options->once, "Print one report and exit");
  verb.add_option("--every", options->every_s, "Refresh interval in seconds")
      ->excludes(once)
      ->transform(DurationAsNumber())
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  verb.add_option("--rows", options->rows, "Maximum number of rows in each table")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunTop(*options, console); };
  });
}

}  // namespace cairn
