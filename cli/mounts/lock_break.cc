#include <charconv>
#include <set>
#include <string>

#include "cli/connection/admin_client.h"
#include "cli/mounts/lock_target.h"
#include "cli/verb.h"
#include "common/printable.h"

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
  return Status::Error(
      ErrorCode::kNotEmpty,
      "{} mounts hold locks on this file: specify --session or --all (see 'cairn lock ls')",
      sessions.size());
}

Result<uint64_t> ParseOwner(const std::string& text) {
  uint64_t owner = 0;
  const char* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, owner, 16);
  if (parsed.ec == std::errc() && parsed.ptr == end) return owner;
  return Fail(ErrorCode::kInvalidArgument, "invalid lock owner '{}': see 'cairn lock ls'", text);
}

Result<ExitCode> Break(BreakOptions options, const Console& console) {
  RETURN_IF_ERROR(FindLockedFile(options.target));
  if (options.target.inode == 0) {
    return Fail(ErrorCode::kInvalidArgument, "specify the file by path or with --inode");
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
    return Fail(ErrorCode::kNotFound, "no matching lock is held on {}: see 'cairn lock ls'",
                options.target.path.empty() ? fmt::format("inode {}", options.target.inode)
                                            : Printable(options.target.path));
  }
  if (options.target.cluster.json) {
    PrintJsonOf(response, console);
  } else {
    console.out << response.broken() << " broken; the lock holders were not notified\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddLockBreakVerb(CLI::App& lock, Action& chosen) {
  CLI::App& verb = *lock.add_subcommand(
      "break", "Forcibly release a file's locks without notifying their holders");
  auto options = std::make_shared<BreakOptions>();
  AddClusterOptions(verb, options->target.cluster);
  AddLockedFile(verb, options->target);
  verb.add_option("--session", options->session, "Break only the locks of this session")
      ->check(ListedNumberOf("session", "session ls"));
  verb.add_option("--owner", options->owner, "Break only the locks of this process or open file")
      ->needs("--session");
  verb.add_flag("--all", options->all, "Break the locks of all mounts");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Break(*options, console); };
  });
}

}  // namespace cairn
