#include "cli/coordination/guarded_command.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <sstream>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/notification.h"
#include "common/await.h"
#include "common/printable.h"
#include "common/proc_file.h"

namespace cairn {
namespace {

using EndCause = CommandEnd::Cause;

// What the guard is told. It passes a signal on, or else it learns how the lock stands.
struct GuardOrder {
  int signal = 0;
  bool is_lost = false;
  Deadline confirmed = Deadline::After(Duration::zero());
};

template <typename Message>
void SendPacket(int socket, const Message& message) {
  ::send(socket, &message, sizeof(message), MSG_NOSIGNAL | MSG_DONTWAIT);
}

template <typename Message>
bool ReceivePacket(int socket, Message& message) {
  return ::recv(socket, &message, sizeof(message), 0) == static_cast<ssize_t>(sizeof(message));
}

int PollMilliseconds(Duration time) {
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}

int ShellCodeOf(int status) {
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

// It walks the whole tree, because a process that hangs in a mount does not pass its children on.
void KillDescendantsOnce() {
  std::multimap<pid_t, pid_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    pid_t process = 0;
    if (!absl::SimpleAtoi(entry->path().filename().string(), &process)) continue;
    const std::string stat = ReadProcFile((entry->path() / "stat").string());
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    char state = 0;
    pid_t parent = 0;
    if (fields >> state >> parent) children.emplace(parent, process);
  }
  for (std::vector<pid_t> parents{::getpid()}; !parents.empty();) {
    const auto [first, last] = children.equal_range(parents.back());
    parents.pop_back();
    for (auto child = first; child != last; ++child) {
      ::kill(child->second, SIGKILL);
      parents.push_back(child->second);
    }
    children.erase(first, last);
  }
}

sigset_t ChildSignal() {
  sigset_t set{};
  ::sigemptyset(&set);
  ::sigaddset(&set, SIGCHLD);
  return set;
}

// The lock must outlast every process that may still write, so this waits for the last of them.
void EndAllDescendants() {
  const sigset_t child_signal = ChildSignal();
  const timespec pause{.tv_sec = 0, .tv_nsec = 100'000'000};
  const auto has_children = [] {
    pid_t reaped = 1;
    while (reaped > 0) reaped = ::waitpid(-1, nullptr, WNOHANG);
    return reaped == 0;
  };
  while (has_children()) {
    KillDescendantsOnce();
    ::sigtimedwait(&child_signal, nullptr, &pause);
  }
}

// If it fails, it writes the errno to `report`.
[[noreturn]] void BecomeCommand(const GuardedCommand& command, const sigset_t& mask, int report) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (command.input >= 0) ::dup2(command.input, STDIN_FILENO);
  if (command.output >= 0) ::dup2(command.output, STDOUT_FILENO);
  if (command.inherited >= 0) ::fcntl(command.inherited, F_SETFD, 0);
  for (const auto& [name, value] : command.environment) {
    ::setenv(name.c_str(), value.c_str(), /*overwrite=*/1);  // NOLINT(concurrency-mt-unsafe)
  }
  std::vector<std::string> words = command.words;
  std::vector<char*> pointers(words.size() + 1, nullptr);
  std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
  ::pthread_sigmask(SIG_SETMASK, &mask, nullptr);
  ::execvp(pointers[0], pointers.data());
  const int error = errno;
  SendPacket(report, error);
  ::_exit(error == ENOENT ? 127 : 126);
}

CommandEnd WatchOverCommand(const GuardedCommand& command, pid_t child, int orders, int children) {
  Deadline confirmed = command.confirmed;
  while (true) {
    int status = 0;
    for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended == child) return {.exit_code = ShellCodeOf(status)};
    }
    if (command.timeout && command.timeout->Passed()) return {.cause = EndCause::kTimedOut};
    if (confirmed.Passed()) return {.cause = EndCause::kUnconfirmed};
    // The time of poll(2) stands still while the host is suspended, and that of a deadline runs on.
    const Duration wait = std::min(
        {kLockCheckInterval, confirmed.Left(), command.timeout.value_or(confirmed).Left()});
    std::array<pollfd, 2> events{{{orders, POLLIN, 0}, {children, POLLIN, 0}}};
    ::poll(events.data(), events.size(), PollMilliseconds(wait));
    signalfd_siginfo ignored{};
    if (events[1].revents != 0 && ::read(children, &ignored, sizeof(ignored)) < 0) continue;
    if (events[0].revents == 0) continue;
    GuardOrder order;
    if (!ReceivePacket(orders, order) || order.is_lost) return {.cause = EndCause::kLockLost};
    if (order.signal == 0) confirmed = order.confirmed;
    if (order.signal != 0) ::kill(child, order.signal);
  }
}

[[noreturn]] void BecomeGuard(const GuardedCommand& command, const sigset_t& mask, int orders) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  const sigset_t child_signal = ChildSignal();
  ::pthread_sigmask(SIG_BLOCK, &child_signal, nullptr);
  const int children = ::signalfd(-1, &child_signal, SFD_CLOEXEC | SFD_NONBLOCK);
  std::array<int, 2> report{};
  const int type = SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK;
  const bool is_ready = children >= 0 && ::socketpair(AF_UNIX, type, 0, report.data()) == 0;
  const pid_t child = is_ready ? ::fork() : -1;
  if (child == 0) BecomeCommand(command, mask, report[1]);
  CommandEnd end{.exit_code = 126, .start_error = errno};
  if (child > 0) {
    end = WatchOverCommand(command, child, orders, children);
    ReceivePacket(report[0], end.start_error);
    EndAllDescendants();
  }
  SendPacket(orders, end);
  ::_exit(0);
}

void KeepConfirming(const GuardedCommand& command, int guard, const absl::Notification& ended) {
  while (!AwaitUntil(ended, Deadline::After(kLockCheckInterval))) {
    const Deadline confirmed = Deadline::After(kLongestUnconfirmedLock);
    const Result<bool> is_held = command.is_held();
    if (is_held) SendPacket(guard, GuardOrder{.is_lost = !*is_held, .confirmed = confirmed});
  }
}

// Returns nothing if the guard has died.
std::optional<CommandEnd> AwaitGuard(int guard, const HeldSignals& signals) {
  int stop_signal = 0;
  std::array<pollfd, 2> events{{{guard, POLLIN, 0}, {signals.descriptor(), POLLIN, 0}}};
  while (events[0].revents == 0) {
    ::poll(events.data(), events.size(), -1);
    const std::optional<HeldSignals::Signal> signal = signals.Take(Duration::zero());
    if (!signal) continue;
    if (signal->number != SIGUSR1 && signal->number != SIGUSR2) stop_signal = signal->number;
    if (!signal->is_from_terminal) SendPacket(guard, GuardOrder{.signal = signal->number});
  }
  CommandEnd end;
  // A guard that has left an order unread causes one ECONNRESET, and its answer comes after that.
  for (int attempt = 0; attempt < 2; ++attempt) {
    if (!ReceivePacket(guard, end)) continue;
    end.stop_signal = stop_signal;
    return end;
  }
  return std::nullopt;
}

}  // namespace

HeldSignals::HeldSignals() {
  sigset_t held{};
  ::sigemptyset(&held);
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}) {
    struct sigaction action{};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_IGN) ::sigaddset(&held, number);
  }
  ::pthread_sigmask(SIG_BLOCK, &held, &before_);
  pending_ = Descriptor(::signalfd(-1, &held, SFD_CLOEXEC | SFD_NONBLOCK));
}

HeldSignals::~HeldSignals() {
  ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

std::optional<HeldSignals::Signal> HeldSignals::Take(Duration wait) const {
  pollfd event{pending_.get(), POLLIN, 0};
  ::poll(&event, 1, PollMilliseconds(wait));
  signalfd_siginfo info{};
  if (::read(pending_.get(), &info, sizeof(info)) <= 0) return std::nullopt;
  const auto number = static_cast<int>(info.ssi_signo);
  return Signal{number, info.ssi_code == SI_KERNEL && number != SIGHUP};
}

Result<CommandEnd> RunGuarded(const GuardedCommand& command, const HeldSignals& signals) {
  std::array<int, 2> pair{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair.data()) != 0) {
    return Fail(Status::FromErrno(errno, "socketpair"));
  }
  Descriptor to_guard(pair[0]);
  Descriptor to_parent(pair[1]);
  std::signal(SIGCHLD, SIG_DFL);  // An inherited SIG_IGN would discard the exit code.
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  const pid_t guard = ::fork();
  if (guard < 0) return Fail(Status::FromErrno(errno, "fork"));
  (guard == 0 ? to_guard : to_parent) = Descriptor();
  if (guard == 0) BecomeGuard(command, signals.mask_before(), to_parent.get());

  absl::Notification ended;
  std::thread confirmer(KeepConfirming, std::cref(command), to_guard.get(), std::cref(ended));
  const std::optional<CommandEnd> end = AwaitGuard(to_guard.get(), signals);
  ended.Notify();
  ::waitpid(guard, nullptr, 0);
  if (!end) EndAllDescendants();
  confirmer.join();
  if (end) return *end;
  return Fail(ErrorCode::kIoError, "the guard of the command was killed, and so was the command");
}

std::string CommandEndText(const GuardedCommand& command, const CommandEnd& end) {
  const std::string name = Printable(command.words.front());
  switch (end.cause) {
    case EndCause::kLockLost:
      return fmt::format("the lock was lost, so {} was killed", name);
    case EndCause::kUnconfirmed:
      return fmt::format("the cluster has not confirmed the lock for {} s, so {} was killed",
                         PollMilliseconds(kLongestUnconfirmedLock) / 1000, name);
    case EndCause::kTimedOut:
      return fmt::format("the time is up, so {} was killed", name);
    case EndCause::kExited:
      break;
  }
  if (end.start_error == 0) return "";
  return Status::FromErrno(end.start_error, name + " cannot be started").message();
}

void JoinCommandWords(std::vector<std::string>& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  if (mark == arguments.end()) return;
  std::string joined;
  for (auto word = mark + 1; word != arguments.end(); ++word) joined += *word + '\0';
  arguments.erase(mark, arguments.end());
  if (!joined.empty()) arguments.insert(arguments.end(), {"--", joined});
}

std::vector<std::string> SplitCommandWords(const std::string& joined) {
  std::vector<std::string> words = absl::StrSplit(joined, absl::ByChar('\0'));
  if (joined.ends_with('\0')) words.pop_back();
  return words;
}

}  // namespace cairn
