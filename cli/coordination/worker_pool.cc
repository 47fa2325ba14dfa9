#include "cli/coordination/worker_pool.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <set>

#include "cli/coordination/guarded_command.h"

namespace cairn {
namespace {

constexpr Duration kWorkerPoll = std::chrono::milliseconds(50);

[[noreturn]] void BecomeWorker(pid_t parent, const sigset_t& mask,
                               const std::function<ExitCode()>& work) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(1);
  // These are meant for the running commands, and must not end an idle worker.
  for (const int number : {SIGUSR1, SIGUSR2}) std::signal(number, [](int) {});
  ::pthread_sigmask(SIG_SETMASK, &mask, nullptr);
  ::_exit(static_cast<int>(work()));
}

}  // namespace

Result<ExitCode> RunWorkerProcesses(uint32_t count, const std::function<ExitCode()>& work) {
  std::signal(SIGCHLD, SIG_DFL);
  const HeldSignals signals;
  const pid_t parent = ::getpid();
  std::set<pid_t> workers;
  while (workers.size() < count) {
    const pid_t worker = ::fork();
    if (worker < 0) return Fail(Status::FromErrno(errno, "fork"));
    if (worker == 0) BecomeWorker(parent, signals.mask_before(), work);
    workers.insert(worker);
  }
  const GroupWitness witness;
  int code = 0;
  int stop_signal = 0;
  while (!workers.empty()) {
    if (const std::optional<HeldSignals::Signal> signal = signals.Take(kWorkerPoll)) {
      stop_signal = signal->number;
      if (witness.stop_signal() == stop_signal) continue;
      for (const pid_t worker : workers) ::kill(worker, stop_signal);
    }
    int status = 0;
    for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0;) {
      if (workers.erase(ended) == 0 || code != 0) continue;
      code = ShellCodeOf(status);
      if (code == 0) continue;
      for (const pid_t worker : workers) ::kill(worker, kEndAfterCommandSignal);
    }
  }
  // systemd takes death by its own signal for a clean stop, but not this exit code.
  if (stop_signal == SIGTERM && code == 128 + SIGTERM) ::raise(SIGTERM);
  return static_cast<ExitCode>(code);
}

}  // namespace cairn
