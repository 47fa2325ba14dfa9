#include "common/run_apart.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <thread>

namespace cairn {

Result<int> RunApart(const std::function<int()>& work, Duration time,
                     const std::function<bool()>& keep_waiting) {
  constexpr std::chrono::milliseconds kPollInterval{5};
  Deadline deadline = Deadline::After(time);
  const pid_t child = ::fork();
  if (child < 0) return Fail(Status::FromErrno(errno, "fork"));
  if (child == 0) ::_exit(work());
  int status = 0;
  while (::waitpid(child, &status, WNOHANG) == 0) {
    if (deadline.Passed()) {
      deadline = Deadline::After(time);
      if (keep_waiting && keep_waiting()) continue;
      ::kill(child, SIGKILL);
      ::waitpid(child, &status, WNOHANG);
      return Fail(ErrorCode::kDeadlineExceeded, "no response within {} ms",
                  std::chrono::duration_cast<std::chrono::milliseconds>(time).count());
    }
    std::this_thread::sleep_for(kPollInterval);
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

}  // namespace cairn
