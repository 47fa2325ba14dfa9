#include "cli/snapshots/snapshot_ls.h"

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "cairn/v1/snapshots.pb.h"
#include "cli/files/change_text.h"
#include "cli/files/mount_caller.h"
#include "cli/files/owner_names.h"
#include "cli/output/quantities.h"
#include "cli/snapshots/schedule.h"
#include "cli/verb.h"
#include "common/mount_table.h"

namespace cairn {
namespace {

struct SnapshotLsOptions {
  std::string directory;
  bool all = false;
  bool json = false;
};

using SnapshotInfos = google::protobuf::RepeatedPtrField<v1::SnapshotInfo>;

Json JsonOfSnapshots(const SnapshotInfos& snapshots) {
  Json array = Json::array();
  for (const v1::SnapshotInfo& each : snapshots) array.push_back(JsonOfSnapshot(each));
  return array;
}

std::string MakerText(const v1::SnapshotInfo& snapshot) {
  if (!snapshot.mirror().empty()) return "mirror";
  return snapshot.is_scheduled() ? "schedule" : OwnerName(snapshot.uid(), /*is_user=*/true);
}

void PrintSnapshotTable(const SnapshotInfos& snapshots, const Console& console) {
  Table table({"NAME", "TAKEN", "BY", "SIZE", "FILES"});
  for (const v1::SnapshotInfo& each : snapshots) {
    table.Add({QuotedPath(each.name()), LocalTime(each.time().seconds()), MakerText(each),
               each.has_sums() ? FormatBytes(each.sums().bytes()) : "-",
               each.has_sums() ? std::to_string(each.sums().files()) : "-"});
  }
  if (!table.empty()) table.Print(console);
}

Status ListOneDirectory(const SnapshotLsOptions& options, const MountCaller& mount,
                        const Console& console) {
  v1::ListSnapshotsResponse list;
  RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_SNAPSHOTS, v1::ListSnapshotsRequest(), list));
  if (options.json) {
    Json answer = {{"snapshots", JsonOfSnapshots(list.snapshots())},
                   {"schedule", JsonOfSchedule(list)},
                   {"removing", list.removing()}};
    if (!list.inherited().empty()) answer["inherited"] = JsonOfSnapshots(list.inherited());
    PrintJson(answer, console);
    return OkStatus();
  }
  if (list.snapshots().empty() && list.inherited().empty()) {
    console.out << QuotedPath(options.directory) << " has no snapshots.\n";
  }
  PrintSnapshotTable(list.snapshots(), console);
  if (list.has_schedule()) PrintSnapshotSchedule(list, /*unkept_snapshots=*/0, console);
  if (list.removing() > 0) {
    console.out << fmt::format("The space of {} is still being freed.\n",
                               CountText(list.removing(), "removed snapshot"));
  }
  if (!list.inherited().empty()) console.out << "Inherited from parent directories:\n";
  PrintSnapshotTable(list.inherited(), console);
  return OkStatus();
}

Result<std::vector<v1::ListSnapshotsResponse::Directory>> FetchAllSnapshots(
    const MountCaller& mount) {
  std::vector<v1::ListSnapshotsResponse::Directory> directories;
  v1::ListSnapshotsRequest request;
  request.set_is_recursive(true);
  do {
    v1::ListSnapshotsResponse page;
    RETURN_IF_ERROR(mount.Call(v1::FILES_LIST_SNAPSHOTS, request, page));
    if (!page.is_recursive()) {
      return Fail(ErrorCode::kNotSupported, "--all needs a mount and a leader of release 0.4");
    }
    directories.insert(directories.end(), page.directories().begin(), page.directories().end());
    request.set_first_directory(page.next_directory());
  } while (request.first_directory() != 0);
  std::ranges::stable_sort(directories, std::greater(),
                           &v1::ListSnapshotsResponse::Directory::disk_bytes);
  return directories;
}

Status ListAllDirectories(const SnapshotLsOptions& options, const MountCaller& mount,
                          const Console& console) {
  ASSIGN_OR_RETURN(const auto directories, FetchAllSnapshots(mount));
  Json array = Json::array();
  for (const v1::ListSnapshotsResponse::Directory& directory : directories) {
    std::filesystem::path path = options.directory;
    if (!directory.path().empty()) path /= directory.path();
    if (options.json) {
      Json item = JsonWithName(path.string(), "path");
      item["snapshots"] = JsonOfSnapshots(directory.snapshots());
      if (directory.has_disk_bytes()) item["stored_bytes"] = std::to_string(directory.disk_bytes());
      array.push_back(std::move(item));
      continue;
    }
    console.out << fmt::format(
        "{}{}: {}\n", &directory == directories.data() ? "" : "\n", QuotedPath(path.string()),
        directory.has_disk_bytes()
            ? FormatBytes(directory.disk_bytes()) + " of disk space are held only by snapshots"
            : "space usage is not measured yet");
    PrintSnapshotTable(directory.snapshots(), console);
  }
  if (options.json) {
    PrintJson({{"directories", array}}, console);
  } else if (directories.empty()) {
    console.out << "There are no snapshots at or below " << QuotedPath(options.directory) << ".\n";
  }
  return OkStatus();
}

// Returns the mount of the working directory, or else the host's only one.
Result<std::string> FindDefaultMountPoint() {
  std::vector<MountEntry> mounts = ListMounts();
  std::error_code error;
  const MountEntry* here = MountOf(mounts, std::filesystem::current_path(error).string());
  if (here != nullptr && here->type == kCairnMountType) return here->mount_point;
  std::erase_if(mounts, [](const MountEntry& mount) { return mount.type != kCairnMountType; });
  if (mounts.size() == 1) return mounts.front().mount_point;
  return Fail(ErrorCode::kInvalidArgument, "this host has {}: specify a directory",
              CountText(mounts.size(), "Cairn mount"));
}

Result<ExitCode> RunSnapshotLs(SnapshotLsOptions options, const Console& console) {
  if (options.directory.empty()) {
    if (!options.all) return Fail(ErrorCode::kInvalidArgument, "specify a directory or --all");
    ASSIGN_OR_RETURN(options.directory, FindDefaultMountPoint());
  }
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(options.directory));
  const Status listed = options.all ? ListAllDirectories(options, mount, console)
                                    : ListOneDirectory(options, mount, console);
  if (listed.ok()) return ExitCode::kOk;
  return Fail(PrefixWithPath(options.directory, listed));
}

}  // namespace

Json JsonWithName(const std::string& name, const std::string& key) {
  Json object = {{key, name}};
  if (Json::parse(JsonText(name), nullptr, /*allow_exceptions=*/false) != Json(name)) {
    object[key + "_base64"] = absl::Base64Escape(name);
  }
  return object;
}

Json JsonOfSnapshot(const v1::SnapshotInfo& snapshot) {
  Json object = JsonWithName(snapshot.name());
  object["time"] = snapshot.time().seconds();
  object["uid"] = snapshot.uid();
  object["scheduled"] = snapshot.is_scheduled();
  if (!snapshot.mirror().empty()) object["mirror"] = snapshot.mirror();
  if (!snapshot.has_sums()) return object;
  object["bytes"] = std::to_string(snapshot.sums().bytes());
  object["files"] = std::to_string(snapshot.sums().files());
  object["directories"] = std::to_string(snapshot.sums().directories());
  object["revision"] = std::to_string(snapshot.revision());
  return object;
}

void AddSnapshotLsVerb(CLI::App& snapshot, Action& chosen) {
  CLI::App& verb = *snapshot.add_subcommand("ls", "List the snapshots of a directory");
  auto options = std::make_shared<SnapshotLsOptions>();
  verb.add_option("directory", options->directory, "Directory on a Cairn mount");
  verb.add_flag("--all", options->all, "Include subdirectories, and show space usage");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunSnapshotLs(*options, console); };
  });
}

}  // namespace cairn
