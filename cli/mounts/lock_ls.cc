#include <limits>

#include "cli/connection/admin_client.h"
#include "cli/mounts/lock_target.h"
#include "cli/output/quantities.h"
#include "cli/verb.h"

namespace cairn {

namespace {

// The kernel's last byte; whatever goes as far goes to the end.
constexpr uint64_t kEnd = std::numeric_limits<int64_t>::max();

std::string BytesText(const v1::LockEntry& lock) {
  if (lock.first() == 0 && lock.last() >= kEnd) return "all";
  return fmt::format("{}-{}", lock.first(),
                     lock.last() >= kEnd ? "end" : std::to_string(lock.last()));
}

// A mount whose session was shut out holds its locks until every chunkserver knows.
std::string MountText(const v1::LockStatus& status) {
  return status.host().empty() ? "(gone)" : status.host() + ":" + status.mount_point();
}

void PrintLocks(const v1::ListLocksResponse& response, const Console& console) {
  Table table(
      {"FILE", "KIND", "TYPE", "BYTES", "STATE", "SINCE", "MOUNT", "SESSION", "OWNER", "PID"});
  for (const v1::LockStatus& status : response.locks()) {
    const v1::LockEntry& lock = status.lock();
    table.Add({status.path().empty() ? fmt::format("inode {}", status.inode()) : status.path(),
               lock.flock() ? "flock" : "fcntl", lock.exclusive() ? "exclusive" : "shared",
               BytesText(lock), status.waiting() ? "waits" : "held",
               LocalTime(lock.since().seconds()), MountText(status), std::to_string(lock.session()),
               fmt::format("{:x}", lock.owner()), std::to_string(lock.pid())},
              status.waiting() ? Colour::kWarning : Colour::kNone);
  }
  table.Print(console);
  if (response.more()) console.out << "... and more\n";
}

Result<ExitCode> List(LockTarget target, const Console& console) {
  RETURN_IF_ERROR(FindLockedFile(target));
  v1::ListLocksRequest request;
  request.set_inode(target.inode);
  v1::ListLocksResponse response;
  RETURN_IF_ERROR(AskCluster(target.cluster, "ListLocks", request, response));
  if (target.cluster.json) {
    PrintJsonOf(response, console);
  } else {
    PrintLocks(response, console);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddLockLsVerb(CLI::App& lock, Action& chosen) {
  CLI::App& verb = *lock.add_subcommand("ls", "List file locks with their holders and waiters");
  auto target = std::make_shared<LockTarget>();
  AddClusterOptions(verb, target->cluster);
  AddLockedFile(verb, *target);
  verb.callback([&chosen, target] {
    chosen = [target](const Console& console) { return List(*target, console); };
  });
}

}  // namespace cairn
