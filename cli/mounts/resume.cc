#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <nlohmann/json.hpp>

#include "cli/files/mount_sync.h"
#include "cli/verb.h"
#include "common/descriptor.h"
#include "common/mount_request.h"
#include "common/mount_table.h"
#include "common/printable.h"
#include "common/run_apart.h"

namespace cairn {

namespace {

constexpr Duration kResumeTime = std::chrono::seconds(90);  // It exceeds a mount's own timeout.
constexpr int kWasHalted = 255;                             // No errno has this value.

struct ResumeOptions {
  std::string mount_point;
  bool json = false;
};

// Returns whether the mount had halted.
Result<bool> AskMountToResume(const std::string& mount_point,
                              const std::optional<MountOwner>& as_owner = std::nullopt) {
  const auto ask = [&] {
    if (!BecomeOwner(as_owner)) return errno;
    const Descriptor root(::open(mount_point.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const int halted = root.is_open() ? ::ioctl(root.get(), kResumeRequest) : -1;
    if (halted < 0) return errno;
    return halted > 0 ? kWasHalted : 0;
  };
  ASSIGN_OR_RETURN(const int answer, RunApart(ask, kResumeTime));
  if (answer == kWasHalted) return true;
  if (answer == 0 || answer == ENOTTY) return false;  // An older mount never halts.
  if (answer == EPERM) {
    return Fail(
        ErrorCode::kPermission,
        "only root, the user who mounted {}, and users whom a crash has halted may resume it",
        mount_point);
  }
  return Fail(Status::FromErrno(answer, "resume " + mount_point));
}

Result<ExitCode> ResumeMount(const ResumeOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::string mount_point, ResolveMountPoint(options.mount_point));
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, mount_point);
  if (mount == nullptr || mount->type != kCairnMountType) {
    return Fail(ErrorCode::kNotFound, "{} is not a Cairn mount", options.mount_point);
  }
  Result<bool> asked = AskMountToResume(mount_point);
  // Without `allow_other` the kernel refuses even root.
  if (!asked && asked.error().code() == ErrorCode::kAccessDenied && ::geteuid() == 0)
    asked = AskMountToResume(mount_point, OwnerOfMount(mount->device));
  ASSIGN_OR_RETURN(const bool was_halted, asked);
  if (options.json) {
    PrintJson({{"mount_point", Printable(mount_point)}, {"was_halted", was_halted}}, console);
  } else if (was_halted) {
    console.out << "the mount accepts your changes again; its log lists the lost changes\n";
  } else {
    console.out << "the mount was not halted\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddResumeVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("resume", "Resume a mount that halted after losing changes");
  auto options = std::make_shared<ResumeOptions>();
  verb.add_option("mount_point", options->mount_point, "Mount point")->required();
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ResumeMount(*options, console); };
  });
}

}  // namespace cairn
