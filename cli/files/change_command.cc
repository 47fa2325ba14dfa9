#include "cli/files/change_command.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string_view>

#include "absl/cleanup/cleanup.h"
#include "cli/files/change_text.h"
#include "cli/files/shell_scanner.h"

namespace cairn {
namespace {

// Shell patterns: commands that run another program, those among them that take an operand before
// it, and their options whose value is the next word.
constexpr std::string_view kLaunchers =
    "exec|command|time|env|nice|ionice|nohup|setsid|stdbuf|sudo|doas|timeout|xargs|chrt|"
    "runuser|setpriv|prlimit|strace|flock|chroot|taskset";
constexpr std::string_view kLaunchersWithOperand = "flock|chroot|taskset";
constexpr std::string_view kOptionsWithValue =
    "env:-[uC]|timeout:-s|sudo:-[ugDhpRrt]|doas:-u|ionice:-c|stdbuf:-[ioe]|xargs:-[adEI]|"
    "time:-[fo]|flock:-[wE]|*:--unset|*:--chdir|*:--signal|*:--user|*:--group|*:--timeout|"
    "runuser:-[ugG]|strace:-[eo]|*:--class|*:--input|*:--output|*:--error|*:--re[ug]id";

// Defines `cairn_guard`, which runs its arguments unless the path comes directly after launchers
// and their options, assignments and numbers. `cairn_eval` refuses text after which a new command
// would begin: only there is `fi` a syntax error. It is one line, to preserve line numbers.
std::string ShellGuardDefinition() {
  return fmt::format(
      R"(cairn_path=$1; cairn_refuse() {{ )"
      R"(echo 'cairn: --exec names no program to pass the path to' >&2; exit 127; }}; )"
      R"(cairn_has_program() {{ cairn_in=; while [ $# -gt 1 ]; do )"
      R"(case $cairn_in:${{1%%/*}} in env:-S?*|env:--split-string=?*) return 0;; )"
      R"({options}) shift;; )"
      R"(*:-*|*=*) ;; *) case $cairn_in in {with_operand}) cairn_in=;; *) )"
      R"(case ${{1#*/bin/}} in {launchers}) cairn_in=${{1##*/}};; )"
      R"(inf) ;; [!0-9.]*|*[!0-9.smhd]*) return 0;; esac;; esac;; esac; shift; done; )"
      R"([ "${{1-}}" != "$cairn_path" ]; }}; )"
      R"(cairn_guard() {{ cairn_has_program "$@" || cairn_refuse; "$@"; }}; )"
      R"(cairn_eval() {{ /bin/sh -nc "$* fi" 2>/dev/null || cairn_refuse; )"
      R"(eval 'set -- "$cairn_path";' "$@" '"$@"'; }}; )",
      fmt::arg("options", kOptionsWithValue), fmt::arg("with_operand", kLaunchersWithOperand),
      fmt::arg("launchers", kLaunchers));
}

// Whether the program is known only after expansion: `$HANDLER` may expand to nothing.
bool NeedsShellGuard(const std::string& name) {
  const std::string program = name.substr(name.rfind('/') + 1);
  return name.find_first_of("$`'\"\\*?[") != std::string::npos ||
         fmt::format("|{}|", kLaunchers).find("|" + program + "|") != std::string::npos;
}

// A second copy of the path would be taken for an output file, as in `wc <"$1" | tee out`. Commands
// written for release 0.3, such as `logger "$CAIRN_PATH" && gzip`, still rely on getting one.
bool HandlesPathItself(const std::string& script, const FinalCommand& last) {
  if (last.takes_path_variable || (last.script_passes_argument && !last.is_function)) return true;
  const bool uses_variable = script.find("CAIRN_PATH") != std::string::npos;
  return (last.is_terminated || last.is_piped) && (uses_variable || last.script_expands_argument);
}

std::string ScriptWithPath(std::string script) {
  const FinalCommand last = FindFinalCommand(script);
  if (last.has_open_redirection) return script.insert(last.end_offset, R"( "$@")");
  if (last.name.empty() || HandlesPathItself(script, last)) return script;
  if (last.name == "eval") {
    // It parses its arguments again, so it gets a reference to the path instead of its text.
    if (!last.has_arguments) return script;
    return ShellGuardDefinition() + script.insert(last.name_offset, "cairn_");
  }
  // As in `generate | sh;`, this shell reads its commands from standard input.
  const std::string program = last.name.substr(last.name.rfind('/') + 1);
  const bool is_shell = program == "sh" || program == "bash" || program == "dash";
  if (is_shell && last.is_terminated && !last.has_arguments) return script;
  // As in `make | tee log` or `...; rm -f stamp`, these would destroy the file along with their
  // own.
  if ((program == "tee" || program == "rm") && last.has_operands) return script;
  script.insert(last.end_offset, R"( "$@")");
  if (!NeedsShellGuard(last.name)) return script;
  return ShellGuardDefinition() + script.insert(last.name_offset, "cairn_guard ");
}

// Returns the wait status. A termination signal is passed on, and ends this process only after the
// child, so that a restarted watch does not overlap it.
Result<int> RunShell(char* const* arguments) {
  std::signal(SIGCHLD, SIG_DFL);  // An inherited SIG_IGN would discard the exit code.
  sigset_t held{};
  sigset_t before{};
  ::sigemptyset(&held);
  for (const int number : {SIGTERM, SIGCHLD}) ::sigaddset(&held, number);
  ::pthread_sigmask(SIG_BLOCK, &held, &before);
  const absl::Cleanup restore = [&] { ::pthread_sigmask(SIG_SETMASK, &before, nullptr); };
  posix_spawnattr_t attributes{};
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setsigmask(&attributes, &before);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int error = ::posix_spawn(&child, "/bin/sh", nullptr, &attributes, arguments, environ);
  ::posix_spawnattr_destroy(&attributes);
  if (error != 0) return Fail(Status::FromErrno(error, "/bin/sh"));
  const timespec recheck{.tv_sec = 1, .tv_nsec = 0};  // Another thread may take SIGCHLD.
  bool is_terminated = false;
  int status = 0;
  for (pid_t ended = 0; (ended = ::waitpid(child, &status, WNOHANG)) != child;) {
    if (ended < 0) return Fail(Status::FromErrno(errno, "cannot wait for the command"));
    if (::sigtimedwait(&held, nullptr, &recheck) != SIGTERM) continue;
    is_terminated = true;
    ::kill(child, SIGTERM);
  }
  if (is_terminated) ::kill(::getpid(), SIGTERM);
  return status;
}

}  // namespace

Status RunForChange(const std::string& command, const v1::Change& change) {
  if (change.is_cut()) {
    return Status::Error(ErrorCode::kNameTooLong, "the path of revision {} is longer than 64 KiB",
                         change.revision());
  }
  // NOLINTBEGIN(concurrency-mt-unsafe): the verb has one thread.
  ::setenv("CAIRN_KIND", ChangeKindName(change.kind()).c_str(), /*overwrite=*/1);
  ::setenv("CAIRN_PATH", change.path().c_str(), /*overwrite=*/1);
  ::setenv("CAIRN_FROM", change.from().c_str(), /*overwrite=*/1);
  ::setenv("CAIRN_REVISION", std::to_string(change.revision()).c_str(), /*overwrite=*/1);
  // NOLINTEND(concurrency-mt-unsafe)
  std::array<std::string, 5> words{"sh", "-c", ScriptWithPath(command), "cairn-watch",
                                   change.path()};
  std::array<char*, 6> arguments{};
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  ASSIGN_OR_RETURN(const int status, RunShell(arguments.data()));
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return OkStatus();
  return Status::Error(ErrorCode::kIoError, "the command failed with {} {} at revision {}, for {}",
                       WIFEXITED(status) ? "exit code" : "signal",
                       WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status),
                       change.revision(), QuotedPath(change.path()));
}

}  // namespace cairn
