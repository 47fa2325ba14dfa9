#include "fuse_client/end_signals.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <ctime>

#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

namespace {

// A handler reaches nothing but what is here. Written before it is installed.
std::atomic<fuse_session*> serving{nullptr};  // null: unmounted
// A signal has come directly, and through the keeper. One sent to both processes comes both ways.
std::array<std::atomic<bool>, 2> told{};
std::atomic<int> end_event{-1};
std::array<char, PATH_MAX> mounted_at{};
std::array<char, 64> abort_file{};
std::atomic<bool> may_abort{false};  // it is written

// Only what a signal handler may do. Once we are gone the kernel answers all callers, and a lazy
// unmount does not wait for them.
void UnmountBehindUs() {
  const pid_t us = getpid();
  if (_Fork() != 0) return;
  close_range(3, ~0u, 0);  // the last descriptor of the session keeps it alive
  // A thread that waits for the kernel, which waits for an answer of ours, would keep us alive.
  if (may_abort) {
    const int file = open(abort_file.data(), O_WRONLY);
    (void)!write(file, "1", 1);
  }
  constexpr timespec kPause{0, 10'000'000};
  for (int i = 0; i < 500 && getppid() == us; ++i) nanosleep(&kPause, nullptr);
  struct statfs space {};
  const bool dead =
      statfs(mounted_at.data(), &space) != 0 && (errno == ENOTCONN || errno == ECONNABORTED);
  if (!dead) _exit(0);  // another one's by now
  if (umount2(mounted_at.data(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
    execlp("fusermount3", "fusermount3", "-u", "-q", "-z", "--", mounted_at.data(), nullptr);
  }
  // As RemoveFromUtab(), which a handler must not call.
  execlp("umount", "umount", "--fake", "--internal-only", "--no-canonicalize", "--",
         mounted_at.data(), nullptr);
  _exit(0);
}

void AskToEnd(fuse_session* session) {
  if (session == nullptr) return;
  const int saved = errno;
  if (eventfd_write(end_event, 1) != 0) fuse_session_exit(session);
  errno = saved;
}

void OnEndSignal(int signal, siginfo_t* origin, void*) {
  fuse_session* session = serving;
  // systemd sends one right behind SIGTERM when a login session ends: that is no second word.
  if (signal == SIGHUP || !told[origin->si_code == SI_QUEUE ? 1 : 0].exchange(true))
    return AskToEnd(session);
  if (session != nullptr) UnmountBehindUs();
  std::signal(signal, SIG_DFL);
  raise(signal);
}

void InstallHandler(int flags) {
  struct sigaction action {};
  action.sa_sigaction = OnEndSignal;
  action.sa_flags = static_cast<int>(SA_NODEFER | SA_SIGINFO) | flags;
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) sigaction(signal, &action, nullptr);
}

}  // namespace

void EndOnSignal(fuse_session* session, const std::string& mount_point, int event_descriptor) {
  end_event = event_descriptor;
  mounted_at.fill(0);
  mount_point.copy(mounted_at.data(), mounted_at.size() - 1);
  for (std::atomic<bool>& each : told) each = false;
  may_abort = false;
  serving = session;
  InstallHandler(0);  // the loop wakes up only if its wait is not restarted
}

void AbortOnNextSignal(const std::string& file) {
  may_abort = false;
  abort_file.fill(0);
  file.copy(abort_file.data(), abort_file.size() - 1);
  may_abort = true;
}

void EndOnNextSignal() {
  serving = nullptr;
  InstallHandler(SA_RESTART);
}

void EndProcess(int exit_code) {
  if (serving != nullptr) UnmountBehindUs();
  _exit(exit_code);
}

}  // namespace cairn::fuse
