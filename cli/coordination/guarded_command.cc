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
#include <cstdio>
#include <cstdlib>
#include <set>
#include <thread>
#include <utility>

#include "absl/strings/str_split.h"
#include "absl/synchronization/notification.h"
#include "cli/coordination/leftovers.h"
#include "common/await.h"
#include "common/printable.h"

namespace cairn {
namespace {

using EndCause = CommandEnd::Cause;

constexpr Duration kCleanUpTime = std::chrono::seconds(90);  // The default of systemd.
constexpr Duration kFiltersStartWithin = std::chrono::milliseconds(20);
constexpr Duration kConfirmationAfterPause = std::chrono::seconds(4);
// systemd signals one process after the other.
constexpr Duration kSignalsArriveWithin = std::chrono::milliseconds(100);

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

// If it fails, it writes the errno to `report`.
[[noreturn]] void BecomeCommand(const GuardedCommand& command, const sigset_t& mask, int report) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (command.input >= 0) ::dup2(command.input, STDIN_FILENO);
  if (command.tail != nullptr) command.tail->Redirect();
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

bool IsStopSignal(int number) {
  return number != SIGUSR1 && number != SIGUSR2;
}

// The guard's view of the command. `orders` and `children` are descriptors to wait on.
class CommandWatch {
 public:
  CommandWatch(const GuardedCommand& command, pid_t child, int orders, int children)
      : command_(command), child_(child), orders_(orders), children_(children) {}

  CommandEnd AwaitCommand() {
    while (true) {
      int status = 0;
      for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0;) {
        if (ended != child_) continue;
        child_ = 0;
        return {.exit_code = ShellCodeOf(status)};
      }
      if (const std::optional<EndCause> cause = Wait()) return {.cause = *cause};
    }
  }

  bool IsStopping(const GroupWitness& witness) const {
    return is_stopping_ || witness.stop_signal() != 0;
  }

  // After a stop signal, a shell ends at once while the programs that it has started clean up.
  EndCause AwaitCleanUp(const GroupWitness& witness) {
    if (!ReapChildren()) return EndCause::kExited;
    if (!IsStopping(witness)) return AwaitFilters();
    std::this_thread::sleep_for(kSignalsArriveWithin);
    std::set<pid_t> asked;
    for (const Deadline end = Deadline::After(kCleanUpTime); ReapChildren() && !end.Passed();) {
      AskOrphansToStop(witness, asked);
      if (const std::optional<EndCause> cause = Wait()) return *cause;
    }
    return EndCause::kExited;
  }

 private:
  // Their output is a part of the command's, so cutting it short is a failure.
  EndCause AwaitFilters() {
    std::this_thread::sleep_for(kFiltersStartWithin);
    const int input = std::max(command_.input, STDIN_FILENO);
    const int result = command_.tail == nullptr ? -1 : command_.tail->result_pipe();
    std::set<pid_t> readers;
    // A background `git gc`, say, must remove its lock files.
    if (ReapChildren() && KillChildrenExceptFilters(SIGTERM, input, result, readers).killed > 0)
      ::dprintf(STDERR_FILENO,
                "cairn: terminating background processes that the command did not wait for\n");
    for (const Deadline end = Deadline::After(std::chrono::seconds(1));
         ReapChildren() && !end.Passed();) {
      if (const std::optional<EndCause> cause = Wait()) return *cause;
    }
    for (const Deadline end = Deadline::After(kCleanUpTime);
         ReapChildren() &&
         KillChildrenExceptFilters(SIGKILL, input, result, readers).filters > 0;) {
      if (end.Passed()) return EndCause::kTimedOut;
      if (const std::optional<EndCause> cause = Wait()) return *cause;
    }
    return EndCause::kExited;
  }

  // Nothing confirms the lock during Ctrl-Z or `docker pause`. The steady clock stands still while
  // the host is suspended, which ends the session and so must not count as such a pause.
  void AllowForPause() {
    const auto now = std::chrono::steady_clock::now();
    const bool was_paused = now - std::exchange(last_wait_, now) > kConfirmationAfterPause;
    if (confirmed_.Left() < kConfirmationAfterPause && (was_paused || IsFamilyStopped()))
      confirmed_ = Deadline::After(kConfirmationAfterPause);
  }

  // Returns a cause if all processes must be killed now.
  std::optional<EndCause> Wait() {
    if (command_.timeout && command_.timeout->Passed()) return EndCause::kTimedOut;
    const bool was_overdue = confirmed_.Passed();  // A pause may also begin after the next line.
    AllowForPause();
    if (was_overdue && confirmed_.Passed()) return EndCause::kUnconfirmed;
    // The time of poll(2) stands still while the host is suspended, and that of a deadline runs on.
    const Duration wait = std::min(
        {kLockCheckInterval, confirmed_.Left(), command_.timeout.value_or(confirmed_).Left()});
    std::array<pollfd, 2> events{{{orders_, POLLIN, 0}, {children_, POLLIN, 0}}};
    ::poll(events.data(), events.size(), PollMilliseconds(wait));
    signalfd_siginfo ignored{};
    if (events[1].revents != 0 && ::read(children_, &ignored, sizeof(ignored)) < 0)
      return std::nullopt;
    if (events[0].revents == 0) return std::nullopt;
    GuardOrder order;
    if (!ReceivePacket(orders_, order) || order.is_lost) return EndCause::kLockLost;
    if (order.signal == 0) {
      if (order.confirmed.Left() > confirmed_.Left()) confirmed_ = order.confirmed;
    } else if (child_ != 0) {
      is_stopping_ |= IsStopSignal(order.signal);
      ::kill(child_, order.signal);
    }
    return std::nullopt;
  }

  const GuardedCommand& command_;
  pid_t child_;  // 0 once it has ended.
  const int orders_;
  const int children_;
  Deadline confirmed_ = command_.confirmed;
  std::chrono::steady_clock::time_point last_wait_ = command_.created;
  bool is_stopping_ = false;
};

[[noreturn]] void BecomeGuard(const GuardedCommand& command, const GroupWitness& witness,
                              const sigset_t& mask, int orders) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  if (command.tail != nullptr) command.tail->CloseReaders();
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
    ::setpgid(0, 0);  // SIGKILL to the worker's group must leave somebody to end the rest.
    CommandWatch watch(command, child, orders, children);
    end = watch.AwaitCommand();
    const bool has_orphans = ReapChildren();
    if (end.cause == EndCause::kExited) end.cause = watch.AwaitCleanUp(witness);
    // The signal may have cut their output short.
    if (end.exit_code == 0 && has_orphans && watch.IsStopping(witness))
      end.exit_code = 128 + SIGTERM;
    ReceivePacket(report[0], end.start_error);
    EndAllDescendants();  // The lock must outlast every process that may still write.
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
  bool is_interrupted = false;
  std::array<pollfd, 2> events{{{guard, POLLIN, 0}, {signals.descriptor(), POLLIN, 0}}};
  while (events[0].revents == 0) {
    ::poll(events.data(), events.size(), -1);
    const std::optional<HeldSignals::Signal> signal = signals.Take(Duration::zero());
    if (!signal) continue;
    if (IsStopSignal(signal->number)) stop_signal = signal->number;
    is_interrupted |= signal->is_from_terminal && signal->number == SIGINT;
    if (!signal->is_from_terminal) SendPacket(guard, GuardOrder{.signal = signal->number});
  }
  CommandEnd end;
  // A guard that has left an order unread causes one ECONNRESET, and its answer comes after that.
  for (int attempt = 0; attempt < 2; ++attempt) {
    if (!ReceivePacket(guard, end)) continue;
    end.stop_signal = stop_signal;
    // A shell stops its script only if this process dies of Ctrl-C too. The signal is held for now.
    if (is_interrupted && end.exit_code == 128 + SIGINT && ::signal(SIGINT, SIG_DFL) != SIG_ERR)
      ::kill(::getpid(), SIGINT);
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
  pending_ = Descriptor(::signalfd(-1, &held, SFD_CLOEXEC | SFD_NONBLOCK));
  ::sigaddset(&held, kEndAfterCommandSignal);
  ::pthread_sigmask(SIG_BLOCK, &held, &before_);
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

Result<CommandEnd> RunGuarded(const GuardedCommand& command, const HeldSignals& signals,
                              const GroupWitness& witness) {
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
  if (guard == 0) BecomeGuard(command, witness, signals.mask_before(), to_parent.get());

  if (command.tail != nullptr) command.tail->Start();
  absl::Notification ended;
  std::thread confirmer(KeepConfirming, std::cref(command), to_guard.get(), std::cref(ended));
  const std::optional<CommandEnd> end = AwaitGuard(to_guard.get(), signals);
  ended.Notify();
  ::waitpid(guard, nullptr, 0);
  if (!end) EndAllDescendants();
  confirmer.join();
  if (end) return *end;
  return Fail(ErrorCode::kIoError,
              "the command was killed because its supervisor process was killed");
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
      return fmt::format("the timeout expired, so {} was killed", name);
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
