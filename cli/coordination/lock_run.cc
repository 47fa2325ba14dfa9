// `cairn lock run` runs a command under a lock that protects (docs/operations/sessions.md).
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "cli/coordination/guarded_command.h"
#include "cli/coordination/lock_file.h"
#include "cli/coordination/transaction_caller.h"
#include "cli/files/mount_sync.h"
#include "cli/files/resolved_path.h"
#include "cli/verb.h"
#include "common/mount_request.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct LockRunOptions {
  std::string path;
  std::string command;
  bool shared = false;
  bool no_wait = false;
  bool no_sync = false;
  bool sync_mount = false;
  bool json = false;
};

Result<std::string> FindMountPointOfLock(const std::string& path) {
  std::error_code error;
  const std::filesystem::path place = RealPathOf(path, error);
  if (error) return Fail(Status::FromErrno(error.value(), Printable(path)));
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountOf(mounts, place.string());
  if (mount != nullptr && mount->type == kCairnMountType) return mount->mount_point;
  return Fail(ErrorCode::kInvalidArgument, "{} is not on a Cairn mount", Printable(path));
}

// kWouldBlock: another holds the lock.
Result<Descriptor> TakeRunLock(const LockRunOptions& options) {
  const char* path = options.path.c_str();
  const int how = (options.shared ? LOCK_SH : LOCK_EX) | (options.no_wait ? LOCK_NB : 0);
  while (true) {
    Descriptor file(::open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!file.is_open() && errno == ENOENT) {
      file = Descriptor(::open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0666));
    }
    struct stat locked{};
    if (!file.is_open() || ::fstat(file.get(), &locked) != 0) break;
    if (!S_ISREG(locked.st_mode)) {
      return Fail(ErrorCode::kInvalidArgument, "{} is not a regular file", Printable(path));
    }
    if (::flock(file.get(), how) != 0) {
      if (errno != EWOULDBLOCK) return Fail(Status::FromErrno(errno, "lock " + Printable(path)));
      return Fail(ErrorCode::kWouldBlock, "another process has locked {}", Printable(path));
    }
    // The last holder may have removed or replaced the file, whose lock then excludes nobody.
    struct stat named{};
    const bool exists = ::stat(path, &named) == 0;
    if (!exists && errno != ENOENT) break;
    if (exists && named.st_ino == locked.st_ino) return file;
  }
  return Fail(Status::FromErrno(errno, Printable(path)));
}

// kNoLocks: the lock is lost. kUnavailable: no leader has answered.
Result<uint64_t> FetchLockToken(int file, Duration patience) {
  const Deadline deadline = Deadline::After(patience);
  uint64_t token = 0;
  while (::ioctl(file, kLockTokenRequest, &token) != 0) {
    const int error = errno;
    if (error == ENOLCK) return Fail(ErrorCode::kNoLocks, "the lock was lost");
    if (error == ENOTCONN)
      return Fail(ErrorCode::kNoLocks, "the lock was lost because the mount disconnected");
    if (error == ENOTTY) {
      return Fail(
          ErrorCode::kUnimplemented,
          "the mount runs an older release without fencing tokens: upgrade the client and remount");
    }
    if (error == EOPNOTSUPP) {
      return Fail(ErrorCode::kNotSupported,
                  "fencing tokens require cluster version 3: upgrade all servers, then run 'cairn "
                  "upgrade finalize'");
    }
    if (error != ETIMEDOUT && error != EINTR)
      return Fail(Status::FromErrno(error, "cannot get the fencing token"));
    if (deadline.Passed()) return Fail(ErrorCode::kUnavailable, "no leader has confirmed the lock");
  }
  return token;
}

Result<bool> HoldsLockToken(int file, uint64_t token, Duration patience) {
  const Result<uint64_t> held = FetchLockToken(file, patience);
  if (!held && held.error().code() != ErrorCode::kNoLocks) return Fail(held.error());
  return held && *held == token;
}

// A symbolic link on the way, such as `current`, may be switched while the lock is held.
std::string ResolveDirectoryOf(const std::filesystem::path& file) {
  std::error_code error;
  const auto directory = std::filesystem::canonical(file.parent_path() / ".", error);
  // A relative path goes on working when the working directory is renamed.
  const auto resolved =
      error || file.is_absolute() ? directory : std::filesystem::relative(directory, error);
  return error ? file : resolved / file.filename();
}

// The same command under a lock of the same path, wherever a host has its mount.
uint64_t IdentifyLockedJob(const LockRunOptions& options) {
  const std::filesystem::path lock(options.path);
  struct stat directory{};
  ::stat((lock.parent_path() / ".").c_str(), &directory);
  return std::hash<std::string>()(lock.filename().string() + '/' + options.command) ^
         directory.st_ino;
}

Result<ExitCode> RunUnderLock(const LockRunOptions& options, int file, WriteScope& scope,
                              const Console& console) {
  const auto report_loss = [&](const std::string& cause) {
    return ReportWithCode(ExitCode::kLockLost, Printable(options.path) + ": " + cause, options.json,
                          console);
  };
  const Result<uint64_t> token = FetchLockToken(file, kLongestUnconfirmedLock);
  if (!token && token.error().code() == ErrorCode::kNoLocks) {
    return report_loss("the lock was lost before the command started");
  }
  RETURN_IF_ERROR(token);
  // A command may remove the file as its last step, so one check without it does not count.
  int checks_without_file = 0;
  const std::string place = ResolveDirectoryOf(options.path);
  const auto holds_lock = [&]() -> Result<bool> {
    Result<bool> is_held = HoldsLockToken(file, *token, Duration::zero());
    if (is_held != true) return is_held;
    checks_without_file = HasLeftPath(file, place) ? checks_without_file + 1 : 0;
    return checks_without_file < 2;
  };
  const GuardedCommand command{.words = SplitCommandWords(options.command),
                               .environment = {{"CAIRN_LOCK_TOKEN", std::to_string(*token)}},
                               .inherited = file,
                               .is_held = holds_lock};
  const HeldSignals signals;
  ASSIGN_OR_RETURN(const CommandEnd end, RunGuarded(command, signals, GroupWitness()));
  const std::string cause = CommandEndText(command, end);
  if (end.cause != CommandEnd::Cause::kExited)
    return report_loss(checks_without_file > 0 ? "the file was removed or replaced and " + cause
                                               : cause);
  const auto code = static_cast<ExitCode>(end.exit_code);
  if (!cause.empty()) return ReportWithCode(code, cause, options.json, console);

  const bool has_rival = HasRivalLockFile(file, place);
  const std::string history = scope.history();
  // The command's exit code counts only if its writes were on disk while the lock was still held.
  const Result<SyncAnswer> synced = options.no_sync ? SyncAnswer() : scope.Sync();
  if (synced && synced->unfinished == 0 && scope.history() != history)
    StoreLockHistory(file, scope.history());
  const Result<bool> is_held = HoldsLockToken(file, *token, kLongestUnconfirmedLock);
  if (!is_held) return report_loss("after the command, " + is_held.error().message());
  if (!*is_held) return report_loss("the lock was lost before the command's writes were synced");
  RETURN_IF_ERROR(synced);
  RETURN_IF_ERROR(StatusOfSync(*synced));
  if (has_rival)
    return report_loss(
        "the file was removed during the command, and another process has locked a new one");
  // A close would return before the lock is free.
  ::flock(file, LOCK_UN);
  return code;
}

Result<ExitCode> RunLockRun(const LockRunOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::string mount_point, FindMountPointOfLock(options.path));
  if (const auto found = FindLocalFile(options.path);
      found && found->inode >= kFirstInodeInSnapshots) {
    return Fail(ErrorCode::kReadOnly,
                "{} is in a snapshot, where locks do not apply across hosts: lock a live file",
                Printable(options.path));
  }
  const Result<Descriptor> file = TakeRunLock(options);
  if (!file && file.error().code() == ErrorCode::kWouldBlock)
    return ReportWithCode(ExitCode::kConditionFailed, file.error().message(), options.json,
                          console);
  RETURN_IF_ERROR(file);
  AwaitHolderOfRemovedFile(file->get(), options.path);
  const bool may_write = ::eaccess(options.path.c_str(), W_OK) == 0;
  std::string history = LoadLockHistory(file->get());
  if (history.empty() && !may_write) history = kUnknownHistory;
  ASSIGN_OR_RETURN(WriteScope scope, options.no_sync
                                         ? WriteScope()
                                         : WriteScope::Begin(file->get(), mount_point,
                                                             {.includes_all = options.sync_mount,
                                                              .job = IdentifyLockedJob(options),
                                                              .history = history,
                                                              .stores_history = may_write}));
  return RunUnderLock(options, file->get(), scope, console);
}

}  // namespace

void AddLockRunVerb(CLI::App& lock, Action& chosen) {
  CLI::App& verb = *lock.add_subcommand("run", "Run a command while holding a cluster-wide lock");
  verb.footer(
      "The command receives the fencing token in CAIRN_LOCK_TOKEN, and its exit code is returned.\n"
      "Exit code 9: another process holds the lock. 11: the lock was lost and the command killed.");
  auto options = std::make_shared<LockRunOptions>();
  verb.add_option("file", options->path, "Lock file on a Cairn mount; created if missing")
      ->required();
  verb.add_option("command", options->command, "The command and its arguments, after --")
      ->required();
  verb.add_flag("--shared", options->shared, "Take a shared lock instead of an exclusive one");
  verb.add_flag("--no-wait", options->no_wait, "Fail if another process holds the lock");
  verb.add_flag("--no-sync", options->no_sync,
                "Unlock without syncing what the command has written");
  verb.add_flag("--sync-mount", options->sync_mount,
                "Also sync other processes' writes, such as a daemon's")
      ->excludes("--no-sync");
  verb.add_flag("--json", options->json, "Print errors as JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunLockRun(*options, console); };
  });
}

}  // namespace cairn
