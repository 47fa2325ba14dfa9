#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/dev/process.h"
#include "cli/mounts/mount_places.h"
#include "cli/verb.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {

namespace {
constexpr Duration kUnmountTime = std::chrono::seconds(60);
constexpr Duration kWriteBackTime = std::chrono::seconds(90);  // more than a mount's own timeout
// For a mount that goes on: it will write back whether somebody waits or not.
constexpr Duration kWriteBackElsewhere = std::chrono::seconds(20);
// A program that has just looked at the mount keeps it for a moment.
constexpr Duration kLetGoTime = std::chrono::seconds(1);

struct UmountOptions {
  std::string mount_point;
  bool lazy = false;
  bool json = false;
};

bool IsInOurNamespace(const RunningProgram& program) {
  std::error_code error;
  const std::string place = fmt::format("/proc/{}/ns/mnt", program.identity.pid);
  return std::filesystem::read_symlink(place, error) ==
         std::filesystem::read_symlink("/proc/self/ns/mnt", error);
}

// The process that serves what is mounted there last. An older one may serve what was mounted there
// before and is in use elsewhere; others serve the same path in containers.
std::optional<ProcessIdentity> ServerAt(const std::string& mount_point) {
  const auto serves = [&](const std::string& argument) { return argument == mount_point; };
  std::vector<RunningProgram> servers = FindPrograms("cairn-fuse", serves);
  std::erase_if(servers, [](const RunningProgram& server) {
    const auto& arguments = server.arguments;
    return std::find(arguments.begin(), arguments.end(), "-N") != arguments.end();
  });
  const auto rank = [](const RunningProgram& server) {
    return std::pair(IsInOurNamespace(server), server.identity.start_time);
  };
  const auto last = std::max_element(
      servers.begin(), servers.end(),
      [&](const RunningProgram& a, const RunningProgram& b) { return rank(a) < rank(b); });
  if (last == servers.end()) return std::nullopt;
  return last->identity;
}

// After a wait that was given up, the waiting call may keep the mount for a moment.
Status UnmountOnceFree(const std::string& mount_point, bool lazy) {
  Status status;
  (void)WaitUntil(Deadline::After(kLetGoTime), [&] {
    status = Unmount(mount_point, lazy, kUnmountTime);
    return status.code() != ErrorCode::kBusy;
  });
  return status;
}

// The kernel lets go of a mount whose process is still writing back.
Status AwaitWriteBack(const std::optional<ProcessIdentity>& server, const Console& console) {
  const auto tell = [&](const std::string& text) { console.err << text << '\n'; };
  const Deadline deadline = Deadline::After(kWriteBackTime);
  if (!server || AwaitEnd("a mount that writes back", *server, deadline, tell)) return OkStatus();
  return Status::Error(ErrorCode::kDeadlineExceeded,
                       "unmounted, but pid {} is still writing back; it goes on", server->pid);
}

// What to say of a mount that is gone here and lives on; empty: it has ended.
std::string TellOfOthers(const MountEntry& mount) {
  const std::vector<MountPlace> places = FindPlaces(mount);
  if (places.empty()) {
    const auto ended = [&] { return !IsInUse(mount); };
    if (WaitUntil(Deadline::After(kLetGoTime), ended)) return "";
    return "it is still in use elsewhere, and goes on writing back";
  }
  const Status written = WriteBackAt(places.front(), kWriteBackElsewhere);
  std::string text = "it is still mounted at ";
  for (const MountPlace& place : places) {
    text += (&place == &places.front() ? "" : ", ") + PlaceText(place);
  }
  return written.ok() ? text : text + "; not all is written back yet: " + written.message();
}

Result<ExitCode> Umount(const UmountOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::string mount_point, ResolveMountPoint(options.mount_point));
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, mount_point);
  if (mount == nullptr || mount->type != kCairnMountType) {
    return Fail(ErrorCode::kNotFound, "{} is not a Cairn mount", options.mount_point);
  }
  const std::optional<ProcessIdentity> server = ServerAt(mount_point);
  // That of a bind mount was started for another place, and nobody could be waited for.
  const bool waits = !server && !options.lazy;
  const Status written = waits ? WriteBackAt({0, mount_point}, kWriteBackElsewhere) : OkStatus();
  RETURN_IF_ERROR(written.ok() ? Unmount(mount_point, options.lazy, kUnmountTime)
                               : UnmountOnceFree(mount_point, options.lazy));
  if (!options.lazy) {
    const std::string others = IsInUse(*mount) ? TellOfOthers(*mount) : "";
    if (others.empty()) RETURN_IF_ERROR(AwaitWriteBack(server, console));
    if (!others.empty()) console.err << options.mount_point << " is unmounted; " << others << '\n';
  }
  if (options.json) PrintJson({{"unmounted", Printable(mount_point)}}, console);
  return ExitCode::kOk;
}
}  // namespace

void AddUmountVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("umount", "Takes a mount away");
  auto options = std::make_shared<UmountOptions>();
  verb.add_option("mount_point", options->mount_point, "Where it is mounted")->required();
  verb.add_flag("--lazy,-l", options->lazy,
                "Now for new opens, in the end when all files are closed");
  verb.add_flag("--json", options->json, "Answer in JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Umount(*options, console); };
  });
}

}  // namespace cairn
