// `cairn df` shows the room on each disk and Cairn's share of it.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/connection/fleet.h"
#include "cli/files/layout_text.h"
#include "cli/files/layout_walk.h"
#include "cli/files/space.h"
#include "cli/verb.h"

namespace cairn {
namespace {

SpaceSum SpaceOfDisk(const v1::ChunkserverStatus& disk) {
  return {disk.total_bytes(), disk.stored_bytes(), disk.available_bytes()};
}

std::vector<std::string> SpaceRow(const std::string& disk, const std::string& host,
                                  const SpaceSum& space) {
  const uint64_t explained =
      std::min(space.total_bytes, space.stored_bytes + space.available_bytes);
  return {disk,
          host,
          FormatBytes(space.total_bytes),
          FormatBytes(space.stored_bytes),
          FormatBytes(space.total_bytes - explained),
          FormatBytes(space.available_bytes)};
}

// Disks that are down or have no class are left out.
std::map<std::string, SpaceSum> SumClasses(const v1::GetStatusResponse& status) {
  std::map<std::string, SpaceSum> classes;
  for (const v1::ChunkserverStatus& disk : status.chunkservers()) {
    if (disk.up() && !disk.disk_class().empty()) classes[disk.disk_class()].Add(disk);
  }
  return classes;
}

void PrintSpace(const v1::GetStatusResponse& status, const Console& console) {
  Table table({"DISK", "HOST", "SIZE", "CHUNKS", "OTHER", "FREE"});
  for (const v1::ChunkserverStatus& disk : status.chunkservers()) {
    const std::string id = std::to_string(disk.server());
    if (disk.up()) {
      table.Add(SpaceRow(id, disk.host(), SpaceOfDisk(disk)));
    } else {
      table.Add({id, disk.host(), "down", "-", "-", "-"}, Colour::kBad);
    }
  }
  if (const auto classes = SumClasses(status); classes.size() > 1) {
    for (const auto& [name, space] : classes) table.Add(SpaceRow(name, "-", space));
  }
  table.Add(SpaceRow("total", "-", SumSpace(status)));
  table.Print(console);
  if (const v1::SnapshotSpace& snapshots = status.snapshots(); snapshots.count() > 0) {
    const std::string held = snapshots.has_disk_bytes()
                                 ? fmt::format("Of CHUNKS, {} are held only by snapshots",
                                               FormatBytes(snapshots.disk_bytes()))
                                 : "Snapshot space is not measured yet";
    console.out << fmt::format("The cluster has {}. {}: see 'cairn snapshot ls --all'.\n",
                               CountText(snapshots.count(), "snapshot"), held);
    if (snapshots.held_by_mirrors() > 0) {
      console.out << fmt::format(
          "Mirrors hold {}, of which {} for mirrors that are behind: see 'cairn mirror ls'.\n",
          CountText(snapshots.held_by_mirrors(), "snapshot"), snapshots.held_by_lagging_mirrors());
    }
  }
  if (!status.has_trash()) return;
  const v1::TrashSums& trash = status.trash();
  console.out << fmt::format(
      "The trash has {} with {}. Of CHUNKS, {} can be purged when space runs low.\n",
      CountText(trash.entries(), "entry", "entries"), FormatBytes(trash.bytes()),
      FormatBytes(trash.disk_bytes()));
}

Json SpaceFields(const SpaceSum& space) {
  return {{"total_bytes", std::to_string(space.total_bytes)},
          {"stored_bytes", std::to_string(space.stored_bytes)},
          {"available_bytes", std::to_string(space.available_bytes)}};
}

Json SpaceJson(const v1::GetStatusResponse& status) {
  Json disks = Json::array();
  for (const v1::ChunkserverStatus& disk : status.chunkservers()) {
    Json entry = {{"server", disk.server()},
                  {"host", disk.host()},
                  {"up", disk.up()},
                  {"class", disk.disk_class()}};
    entry.update(SpaceFields(SpaceOfDisk(disk)));
    disks.push_back(entry);
  }
  Json space = SpaceFields(SumSpace(status));
  space["disks"] = disks;
  space["classes"] = Json::object();
  for (const auto& [name, sum] : SumClasses(status)) space["classes"][name] = SpaceFields(sum);
  space["trash"] = {{"entries", std::to_string(status.trash().entries())},
                    {"bytes", std::to_string(status.trash().bytes())},
                    {"stored_bytes", std::to_string(status.trash().disk_bytes())}};
  space["snapshots"] = {{"count", std::to_string(status.snapshots().count())}};
  if (const uint64_t held = status.snapshots().held_by_mirrors(); held > 0) {
    space["snapshots"]["held_by_mirrors"] = std::to_string(held);
    space["snapshots"]["held_by_lagging_mirrors"] =
        std::to_string(status.snapshots().held_by_lagging_mirrors());
  }
  if (status.snapshots().has_disk_bytes() || !status.has_snapshots()) {
    space["snapshots"]["stored_bytes"] = std::to_string(status.snapshots().disk_bytes());
  }
  return space;
}

// Returns nothing for a single pool, and if the leader does not report on pools, as in release 0.3.
std::optional<v1::LayoutStatus> FetchPoolSpace(const ClusterOptions& options,
                                               const v1::GetStatusResponse& status) {
  if (status.pools_size() <= 1) return std::nullopt;
  Result<AdminClient> client = OpenCluster(options);
  if (!client) return std::nullopt;
  const Result<v1::LayoutStatus> layout = FetchLayoutStatus(*client, kAskTime);
  return layout ? std::optional(*layout) : std::nullopt;
}

Result<ExitCode> ShowSpace(const ClusterOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const Fleet fleet, FetchFleet(options));
  if (!fleet.led) {
    return Fail(ErrorCode::kUnavailable,
                "disk usage is unavailable because the cluster has no leader: run 'cairn status'");
  }
  const std::optional<v1::LayoutStatus> layout = FetchPoolSpace(options, fleet.status);
  if (options.json) {
    Json space = SpaceJson(fleet.status);
    if (layout) {
      space["pools"] = ToJson(*layout)["pools"];
      space["saved_bytes"] = std::to_string(layout->saved_bytes());
    }
    PrintJson(space, console);
    return ExitCode::kOk;
  }
  PrintSpace(fleet.status, console);
  if (layout) {
    console.out << "\n";
    PrintPoolSpace(*layout, console);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddDfVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("df", "Show total, used and free space of all disks");
  verb.footer(
      "CHUNKS counts every copy. OTHER is all other data on the disk's file system.\n"
      "df(1) on a mount reports the space available for file data, and counts the trash as free.");
  auto options = std::make_shared<ClusterOptions>();
  AddClusterOptions(verb, *options);
  AddHumanReadableFlag(verb);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ShowSpace(*options, console); };
  });
}

}  // namespace cairn
