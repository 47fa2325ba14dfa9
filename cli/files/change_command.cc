#include "cli/files/change_command.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <string_view>

#include "cli/files/change_text.h"
#include "cli/files/shell_scanner.h"

namespace cairn {
namespace {

// Commands that run their first operand, as a shell pattern.
constexpr std::string_view kLaunchers =
    "exec|command|time|env|nice|ionice|nohup|setsid|stdbuf|sudo|timeout|xargs";

// Defines `cairn_guard`, which runs its arguments unless the path comes directly after launchers
// and their options, assignments and numbers. It is one line, to preserve the user's line numbers.
std::string ShellGuardDefinition() {
  return fmt::format(
      R"(cairn_path=$1; cairn_has_program() {{ while [ $# -gt 1 ]; do )"
      R"(case ${{1%%/*}} in -*|*=*) ;; *) case ${{1#*/bin/}} in {}) ;; )"
      R"([!0-9]*|*[!0-9.smhd]*) return 0;; esac;; esac; shift; done; )"
      R"([ "${{1-}}" != "$cairn_path" ]; }}; )"
      R"(cairn_guard() {{ if cairn_has_program "$@"; then "$@"; else )"
      R"(echo 'cairn: --exec names no program to pass the path to' >&2; exit 127; fi; }}; )",
      kLaunchers);
}

// Whether the program is known only after expansion: `$HANDLER` may expand to nothing.
bool NeedsShellGuard(const std::string& name) {
  const std::string program = name.substr(name.rfind('/') + 1);
  return name.find_first_of("$`'\"\\*?[") != std::string::npos ||
         fmt::format("|{}|", kLaunchers).find("|" + program + "|") != std::string::npos;
}

std::string ScriptWithPath(std::string script) {
  const FinalCommand last = FindFinalCommand(script);
  if (last.has_open_redirection) return script.insert(last.end_offset, R"( "$@")");
  const bool uses_path =
      last.script_expands_argument || script.find("CAIRN_PATH") != std::string::npos;
  if (last.name.empty() || (last.is_terminated && uses_path)) return script;
  if (last.name == "eval") {
    // It parses its arguments again, so it gets a reference to the path instead of its text.
    return last.has_arguments ? script.insert(last.end_offset, R"( '"$@"')") : script;
  }
  script.insert(last.end_offset, R"( "$@")");
  if (!NeedsShellGuard(last.name)) return script;
  return ShellGuardDefinition() + script.insert(last.name_offset, "cairn_guard ");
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
  pid_t child = 0;
  const int error = ::posix_spawn(&child, "/bin/sh", nullptr, nullptr, arguments.data(), environ);
  if (error != 0) return Status::FromErrno(error, "/bin/sh");
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return Status::FromErrno(errno, "the command");
  }
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return OkStatus();
  return Status::Error(ErrorCode::kIoError,
                       "the command has ended with {} {} at revision {}, for {}",
                       WIFEXITED(status) ? "exit code" : "signal",
                       WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status),
                       change.revision(), QuotedPath(change.path()));
}

}  // namespace cairn
