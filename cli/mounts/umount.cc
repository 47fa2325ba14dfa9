#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/dev/process.h"
#include "cli/files/mount_sync.h"
#include "cli/mounts/mount_places.h"
#include "cli/mounts/umount_blockers.h"
#include "cli/verb.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {

namespace {
constexpr Duration kUnmountTime = std::chrono::seconds(60);
// All waits together stay within the 90 s that systemd allows, unless writes keep draining.
constexpr Duration kWholeUnmountTime = std::chrono::seconds(85);
constexpr Duration kMinExitTime = std::chrono::seconds(15);
constexpr Duration kOldMountWriteBack = std::chrono::seconds(20);
// Programs may have written more during a sync that took longer than this.
constexpr Duration kQuickSync = std::chrono::milliseconds(100);
constexpr int kMostSyncsBeforeUnmount = 3;
constexpr Duration kSignOfLifeTime = std::chrono::seconds(2);
// A program that has just looked at the mount keeps it for a moment.
constexpr Duration kLetGoTime = std::chrono::seconds(1);

struct UmountOptions {
  std::string mount_point;
  bool lazy = false;
  bool force = false;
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
    return status.code() != ErrorCode::kInUse;
  });
  return status;
}

// The kernel lets go of a mount whose process is still writing back.
Status AwaitWriteBack(const std::optional<ProcessIdentity>& server, Deadline deadline,
                      const Console& console) {
  const auto tell = [&](const std::string& text) { console.err << text << '\n'; };
  if (!server || AwaitEnd("a mount that is flushing writes", *server, deadline, tell))
    return OkStatus();
  return Status::Error(ErrorCode::kDeadlineExceeded,
                       "unmounted, but pid {} is still writing back data in the background",
                       server->pid);
}

// What to say of a mount that is gone here and lives on; empty: it has ended.
std::string TellOfOthers(const MountEntry& mount, const std::optional<ProcessIdentity>& server) {
  const std::vector<MountPlace> places = FindPlaces(mount);
  if (places.empty()) {
    // The next mount on this host gets the same device number.
    const auto ended = [&] {
      return !IsInUse(mount) || (server && StateOf(*server) == ProcessState::kDown);
    };
    if (WaitUntil(Deadline::After(kLetGoTime), ended)) return "";
    return "it is still in use elsewhere, and write-back continues";
  }
  std::string text = "it is still mounted at ";
  for (const MountPlace& place : places) {
    text += (&place == &places.front() ? "" : ", ") + PlaceText(place);
  }
  return text;
}

// Returns kUnavailable if the mount may keep writes, and kDeadlineExceeded if it is frozen or of
// release 0.2 and has not written back. One that is dead or closed to us must go all the same.
Status StatusOfUnansweredSync(const MountSyncRequest& request, const Status& error,
                              const Console& console) {
  if (error.code() == ErrorCode::kNotSupported && !request.as_owner) {
    const Status written = WriteBackAt({0, request.path}, kOldMountWriteBack);
    return written.ok() ? written : Status(ErrorCode::kDeadlineExceeded, written.message());
  }
  if (error.code() == ErrorCode::kDeadlineExceeded) {
    if (!TakesSyncRequests(request, Deadline::After(kSignOfLifeTime))) return error;
    return Status::Error(ErrorCode::kUnavailable, "it is still syncing: {}", error.message());
  }
  console.err << "cannot query the mount to confirm that its writes are on disk: "
              << error.message() << '\n';
  return OkStatus();
}

// Returns what StatusOfSync or StatusOfUnansweredSync does.
Status SyncBeforeUnmount(const MountEntry& mount, bool force, const Console& console) {
  const Deadline again_until = Deadline::After(kWholeUnmountTime - kSyncAnswerTime);
  MountSyncRequest request{mount.mount_point, /*before_unmount=*/true, std::nullopt};
  request.waits_for_backlog = !force;
  for (int syncs = 1;; ++syncs) {
    const Deadline quick = Deadline::After(kQuickSync);
    const Deadline deadline = Deadline::After(kSyncAnswerTime);
    Result<SyncAnswer> answer = RequestSync(request, deadline);
    if (!answer && answer.error().code() == ErrorCode::kAccessDenied && ::geteuid() == 0) {
      request.as_owner = OwnerOfMount(mount.device);
      answer = RequestSync(request, deadline);
    }
    if (!answer) return StatusOfUnansweredSync(request, answer.error(), console);
    RETURN_IF_ERROR(StatusOfSync(*answer));
    const bool again = quick.Passed() && !again_until.Passed() && syncs < kMostSyncsBeforeUnmount;
    if (!again) return OkStatus();
  }
}

Status UnmountAndWait(const MountEntry& mount, const UmountOptions& options, bool after_failure,
                      Deadline deadline, const Console& console) {
  const std::optional<ProcessIdentity> server = ServerAt(mount.mount_point);
  RETURN_IF_ERROR(after_failure ? UnmountOnceFree(mount.mount_point, options.lazy)
                                : Unmount(mount.mount_point, options.lazy, kUnmountTime));
  if (options.lazy) return OkStatus();
  const std::string others = IsInUse(mount) ? TellOfOthers(mount, server) : "";
  if (others.empty()) return AwaitWriteBack(server, deadline, console);
  console.err << options.mount_point << " is unmounted; " << others << '\n';
  return OkStatus();
}

Result<ExitCode> Umount(const UmountOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::string mount_point, ResolveMountPoint(options.mount_point));
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, mount_point);
  if (mount == nullptr || mount->type != kCairnMountType) {
    return Fail(ErrorCode::kNotFound, "{} is not a Cairn mount", options.mount_point);
  }
  Deadline deadline = Deadline::After(kWholeUnmountTime);
  const Status synced =
      options.lazy ? OkStatus() : SyncBeforeUnmount(*mount, options.force, console);
  deadline = Deadline::After(std::max(deadline.Left(), kMinExitTime));
  const bool keeps_writes = synced.code() == ErrorCode::kUnavailable;
  if (keeps_writes && !options.force) {
    return Fail(synced.code(),
                "{} stays mounted, because {}. Bring the servers back online and try again, or "
                "discard those writes with `cairn umount --force`",
                options.mount_point, synced.message());
  }
  const Status unmounted = UnmountAndWait(*mount, options, !synced.ok(), deadline, console);
  if (!unmounted.ok() && !synced.ok()) console.err << synced.message() << '\n';
  RETURN_IF_ERROR(WithUnmountBlockers(unmounted, *mount));
  if (synced.code() == ErrorCode::kIoError) {
    return Fail(synced.code(), "{} is unmounted, but {}", options.mount_point, synced.message());
  }
  if (!synced.ok()) {
    return Fail(ErrorCode::kIoError,
                "{} is unmounted, but writes may be lost (see the mount's log for the files): {}",
                options.mount_point, synced.message());
  }
  if (options.json) PrintJson({{"unmounted", Printable(mount_point)}}, console);
  return ExitCode::kOk;
}
}  // namespace

void AddUmountVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("umount", "Flush pending writes and unmount");
  auto options = std::make_shared<UmountOptions>();
  verb.add_option("mount_point", options->mount_point, "Mount point")->required();
  verb.add_flag("--lazy,-l", options->lazy,
                "Detach now, and finish unmounting when all files are closed");
  verb.add_flag("--force", options->force,
                "Unmount even if pending writes cannot be flushed; they are lost");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Umount(*options, console); };
  });
}

}  // namespace cairn
