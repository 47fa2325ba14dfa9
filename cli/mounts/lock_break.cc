#include <charconv>
#include <set>
#include <string>

#include "cli/connection/admin_client.h"
#include "cli/mounts/lock_target.h"
#include "cli/verb.h"

namespace cairn {

namespace {

struct BreakOptions {
  LockTarget target;
  uint64_t session = 0;
  std::string owner;  // as 'cairn lock ls' shows it
  bool all = false;
};

// The wrong lock is soon broken: with several mounts it takes a word whose are meant.
Status CheckWhose(AdminClient& client, const BreakOptions& options, Deadline deadline) {
  if (options.session != 0 || options.all) return OkStatus();
  v1::ListLocksRequest request;
  request.set_inode(options.target.inode);
  v1::ListLocksResponse locks;
  RETURN_IF_ERROR(client.CallLeader("ListLocks", request, locks, deadline));
  std::set<uint64_t> sessions;
  for (const v1::LockStatus& status : locks.locks()) {
    if (!status.waiting()) sessions.insert(status.lock().session());
  }
  if (sessions.size() < 2) return OkStatus();
  return Status::Error(ErrorCode::kNotEmpty,
                       "{} mounts have locks there: say --session, or --all ('cairn lock ls')",
                       sessions.size());
}

Result<uint64_t> ParseOwner(const std::string& text) {
  uint64_t owner = 0;
  const char* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, owner, 16);
  if (parsed.ec == std::errc() && parsed.ptr == end) return owner;
  return Fail(ErrorCode::kInvalidArgument, "'{}' is no owner that 'cairn lock ls' shows", text);
}

Result<ExitCode> Break(BreakOptions options, const Console& console) {
  RETURN_IF_ERROR(FindLockedFile(options.target));
  if (options.target.inode == 0) {
    return Fail(ErrorCode::kInvalidArgument, "name the file, by a path or by --inode");
  }
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.target.cluster));
  const Deadline deadline = Deadline::After(kChangeTime);
  RETURN_IF_ERROR(CheckWhose(client, options, deadline));
  v1::BreakLockRequest request;
  request.set_inode(options.target.inode);
  request.set_session(options.session);
  if (!options.owner.empty()) {
    ASSIGN_OR_RETURN(const uint64_t owner, ParseOwner(options.owner));
    request.set_owner(owner);
  }
  v1::BreakLockResponse response;
  RETURN_IF_ERROR(client.CallLeader("BreakLock", request, response, deadline));
  if (response.broken() == 0 && !client.repeated()) {
    return Fail(ErrorCode::kNotFound, "nobody who is meant has a lock there");
  }
  if (options.target.cluster.json) {
    PrintJsonOf(response, console);
  } else {
    console.out << response.broken() << " broken; whoever had a lock was not told\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddLockBreakVerb(CLI::App& lock, Action& chosen) {
  CLI::App& verb = *lock.add_subcommand(
      "break", "Takes the locks of a file from their holder, which is not told");
  auto options = std::make_shared<BreakOptions>();
  AddClusterOptions(verb, options->target.cluster);
  AddLockedFile(verb, options->target);
  verb.add_option("--session", options->session, "Only those of this mount")
      ->check(ListedNumberOf("session", "session ls"));
  verb.add_option("--owner", options->owner, "Only those of this process or open file")
      ->needs("--session");
  verb.add_flag("--all", options->all, "Those of all mounts");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Break(*options, console); };
  });
}

}  // namespace cairn
