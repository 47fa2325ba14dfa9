#include "cli/mirror/child_command.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <string_view>

#include "absl/cleanup/cleanup.h"
#include "cli/files/change_text.h"

namespace cairn::mirroring {
namespace {

std::vector<char*> PointersTo(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  pointers.reserve(strings.size() + 1);
  for (std::string& each : strings) pointers.push_back(each.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> EnvironmentWith(const std::vector<std::string>& variables) {
  std::vector<std::string> all = variables;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view inherited = *each;
    const auto is_replaced = [&](const std::string& variable) {
      return inherited.starts_with(variable.substr(0, variable.find('=') + 1));
    };
    if (std::ranges::none_of(variables, is_replaced)) all.emplace_back(inherited);
  }
  return all;
}

Result<pid_t> Spawn(const ChildCommand& command, const sigset_t& mask) {
  std::vector<std::string> words = command.words;
  std::vector<std::string> environment = EnvironmentWith(command.variables);
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  posix_spawn_file_actions_init(&actions);
  posix_spawnattr_init(&attributes);
  sigset_t defaults;
  sigemptyset(&defaults);
  sigaddset(&defaults, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &defaults);
  posix_spawnattr_setsigmask(&attributes, &mask);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  if (command.directory >= 0) {
    posix_spawn_file_actions_addfchdir_np(&actions, command.directory);
    posix_spawn_file_actions_adddup2(&actions, command.directory, command.directory);
  }
  pid_t child = 0;
  const int error = ::posix_spawnp(&child, words[0].c_str(), &actions, &attributes,
                                   PointersTo(words).data(), PointersTo(environment).data());
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) return Fail(Status::FromErrno(error, "cannot run " + QuotedPath(words[0])));
  return child;
}

}  // namespace

Result<int> RunChild(const ChildCommand& command) {
  sigset_t awaited;
  sigset_t before;
  sigemptyset(&awaited);
  sigaddset(&awaited, SIGCHLD);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction action{};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_IGN) sigaddset(&awaited, number);  // See nohup(1).
  }
  (void)std::signal(SIGCHLD, SIG_DFL);
  ::pthread_sigmask(SIG_BLOCK, &awaited, &before);
  const absl::Cleanup unblock = [&] { ::pthread_sigmask(SIG_SETMASK, &before, nullptr); };
  ASSIGN_OR_RETURN(const pid_t child, Spawn(command, before));
  bool is_interrupted = false;
  int status = 0;
  for (pid_t ended = 0; ended != child;) {
    siginfo_t signal{};
    if (::sigwaitinfo(&awaited, &signal) > 0 && signal.si_signo != SIGCHLD) {
      is_interrupted = true;
      if (signal.si_code != SI_KERNEL) ::kill(child, signal.si_signo);  // A terminal signals both.
    }
    ended = ::waitpid(child, &status, WNOHANG);
    if (ended < 0) return Fail(Status::FromErrno(errno, "cannot wait for the command"));
  }
  if (is_interrupted) return Fail(ErrorCode::kCancelled, "the pass was interrupted");
  constexpr int kSignalBase = 128;
  return WIFEXITED(status) ? WEXITSTATUS(status) : kSignalBase + WTERMSIG(status);
}

}  // namespace cairn::mirroring
