#include "fuse_client/keeper.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <sstream>
#include <thread>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/clock.h"
#include "common/logging.h"
#include "common/proc_file.h"
#include "rpc/packet.h"

namespace cairn::fuse {
namespace {

// A worker of any later release must be able to use these.
constexpr char kKeeperVariable[] = "CAIRN_KEEPER_FD";
constexpr char kCrashVariable[] = "CAIRN_CRASH";  // "SIGNAL CONNECTION STATE HAS_GIVEN_UP"
constexpr char kConnectionPacket = 'C';           // With the connection, and its abort file.
constexpr char kStatePacket = 'S';                // With the program and the state.
constexpr char kDismissalPacket = 'D';

constexpr size_t kMaxKeeperPacketBytes = 256;
constexpr size_t kMaxCrashes = 5;
constexpr Duration kCrashCountTime = std::chrono::minutes(1);
constexpr int kZombieCheckMs = 250;
constexpr int kZombieChecksBeforeKill = 3;

sigset_t KeeperSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGCHLD}) sigaddset(&signals, signal);
  return signals;
}

bool EndsMount(int signal) {
  return signal == SIGTERM || signal == SIGINT || signal == SIGHUP;
}

bool IsDisconnectedAt(int connection) {
  pollfd events{connection, 0, 0};
  return connection < 0 || ::poll(&events, 1, 0) == 1;
}

// Returns whether the main thread of our child has exited.
bool IsZombieChild(pid_t child) {
  const std::string text = ReadProcFile(fmt::format("/proc/{}/stat", child));
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  char state = 0;
  pid_t parent = 0;
  return fields >> state >> parent && state == 'Z' && parent == ::getpid();
}

// Confined to one thread.
class Keeper {
 public:
  Keeper(char** arguments, pid_t worker, Descriptor own_end, Descriptor worker_end)
      : arguments_(arguments),
        own_end_(std::move(own_end)),
        worker_end_(std::move(worker_end)),
        worker_(worker) {}

  [[noreturn]] void Run();

 private:
  // Returns the status of waitpid(2).
  int AwaitWorker();
  void TakePackets();
  void PassSignalsOn();
  bool ShouldRestart(int status);
  bool Restart(int signal);
  void EndConnection();
  [[noreturn]] static void ExitLike(int status);

  char** const arguments_;
  const Descriptor own_end_;
  const Descriptor worker_end_;
  const sigset_t awaited_ = KeeperSignals();
  const Descriptor signals_{::signalfd(-1, &awaited_, SFD_CLOEXEC | SFD_NONBLOCK)};
  pid_t worker_;
  bool has_served_ = false;  // The worker has sent its own state.
  bool is_ending_ = false;
  bool has_given_up_ = false;
  std::deque<BootTime> crashes_;
  size_t failed_recoveries_ = 0;
  Descriptor connection_;
  std::string abort_file_;
  Descriptor program_;
  Descriptor state_;
};

void Keeper::TakePackets() {
  while (Result<Packet> packet = ReceivePacket(own_end_.get(), kMaxKeeperPacketBytes)) {
    std::vector<Descriptor>& descriptors = packet->descriptors;
    if (packet->bytes.starts_with(kConnectionPacket) && descriptors.size() == 1) {
      connection_ = std::move(descriptors[0]);
      abort_file_ = packet->bytes.substr(1);
    } else if (packet->bytes.starts_with(kStatePacket) && descriptors.size() == 2) {
      program_ = std::move(descriptors[0]);
      state_ = std::move(descriptors[1]);
      has_served_ = true;
    } else if (packet->bytes.starts_with(kDismissalPacket)) {
      connection_ = Descriptor();
    }
  }
}

// The worker tells these signals from the ones that it gets itself, as with Ctrl-C.
void Keeper::PassSignalsOn() {
  for (signalfd_siginfo got{}; ::read(signals_.get(), &got, sizeof(got)) == sizeof(got);) {
    if (!EndsMount(static_cast<int>(got.ssi_signo))) continue;
    is_ending_ = true;
    ::sigqueue(worker_, static_cast<int>(got.ssi_signo), {});
  }
}

// A killed worker cannot be reaped while one of its threads waits in the kernel for a page, which
// only the next worker's reply will unlock. During an upgrade it is a zombie just for a moment.
int Keeper::AwaitWorker() {
  for (int zombie_checks = 0;;) {
    std::array<pollfd, 2> events{{{signals_.get(), POLLIN, 0}, {own_end_.get(), POLLIN, 0}}};
    const bool is_quiet = ::poll(events.data(), events.size(), kZombieCheckMs) == 0;
    PassSignalsOn();
    TakePackets();
    int status = 0;
    for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended == worker_) return status;
    }
    zombie_checks = is_quiet && IsZombieChild(worker_) ? zombie_checks + 1 : 0;
    if (zombie_checks == kZombieChecksBeforeKill) ::kill(worker_, SIGKILL);
    if (zombie_checks > kZombieChecksBeforeKill) return SIGKILL;
  }
}

// SIGKILL of a working process says nothing about its program, so that does not count as a crash.
bool Keeper::ShouldRestart(int status) {
  if (!state_.is_open() || has_given_up_ || !WIFSIGNALED(status) || EndsMount(WTERMSIG(status)))
    return false;
  const BootTime now = SystemClock().Now();
  std::erase_if(crashes_, [now](BootTime crash) { return now - crash > kCrashCountTime; });
  if (WTERMSIG(status) != SIGKILL) crashes_.push_back(now);
  failed_recoveries_ = has_served_ ? 0 : failed_recoveries_ + 1;
  if (crashes_.size() < kMaxCrashes && failed_recoveries_ < kMaxCrashes) return true;
  EndConnection();
  return has_given_up_ = true;  // One more worker reports the losses.
}

// The threads of a dead worker may keep the connection open, and its callers waiting.
void Keeper::EndConnection() {
  if (!IsDisconnectedAt(connection_.get())) std::ofstream(abort_file_) << "1" << std::flush;
  connection_ = Descriptor();
}

bool Keeper::Restart(int signal) {
  has_served_ = false;
  if (IsDisconnectedAt(connection_.get())) connection_ = Descriptor();
  while ((worker_ = ::fork()) < 0) {  // The host may be out of memory.
    if (++failed_recoveries_ >= kMaxCrashes) return false;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
  if (worker_ > 0 && is_ending_) ::sigqueue(worker_, SIGTERM, {});
  if (worker_ > 0) return true;
  for (const Descriptor* passed : {&connection_, &state_}) ::fcntl(passed->get(), F_SETFD, 0);
  const std::string crash =
      fmt::format("{} {} {} {:d}", signal, connection_.get(), state_.get(), has_given_up_);
  ::setenv(kCrashVariable, crash.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  ::fexecve(program_.get(), arguments_, environ);
  std::_Exit(EXIT_FAILURE);
}

void Keeper::ExitLike(int status) {
  if (WIFEXITED(status)) std::_Exit(WEXITSTATUS(status));
  const rlimit no_core{0, 0};
  ::setrlimit(RLIMIT_CORE, &no_core);
  std::signal(WTERMSIG(status), SIG_DFL);
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_UNBLOCK, &all, nullptr);
  ::raise(WTERMSIG(status));
  std::_Exit(128 + WTERMSIG(status));  // Process 1 ignores its own signals.
}

void Keeper::Run() {
  ::prctl(PR_SET_NAME, "cairn-keeper");
  for (;;) {
    const int status = AwaitWorker();
    TakePackets();
    if (ShouldRestart(status) && Restart(WTERMSIG(status))) continue;
    EndConnection();
    ExitLike(status);
  }
}

void TellKeeper(const std::string& bytes, std::span<const int> descriptors) {
  const char* text = std::getenv(kKeeperVariable);  // NOLINT(concurrency-mt-unsafe)
  int socket = -1;
  if (text == nullptr || !absl::SimpleAtoi(text, &socket)) return;
  const Status sent = SendPacket(socket, bytes, descriptors);
  if (!sent.ok() && bytes.front() == kStatePacket)
    LOG_WARN("the keeper process is gone, so this mount will not survive a crash");
}

}  // namespace

Status StartKeeper(char** arguments, bool is_detached, int descriptor_to_close) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return Status::FromErrno(errno, "socketpair");
  Descriptor own_end(ends[0]);
  ::fcntl(ends[1], F_SETFD, 0);  // All later programs of the worker inherit it.
  ::setenv(kKeeperVariable, std::to_string(ends[1]).c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  std::signal(SIGCHLD, SIG_DFL);
  const sigset_t awaited = KeeperSignals();
  sigset_t before;
  pthread_sigmask(SIG_BLOCK, &awaited, &before);
  const pid_t worker = ::fork();
  if (worker <= 0) {
    const Status forked = worker == 0 ? OkStatus() : Status::FromErrno(errno, "fork");
    if (worker == 0) ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return forked;
  }
  ::close(descriptor_to_close);
  if (const Descriptor null(::open("/dev/null", O_RDWR)); is_detached) {
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
      ::dup2(null.get(), stream);
  }
  Keeper(arguments, worker, std::move(own_end), Descriptor(ends[1])).Run();
}

void OutliveKeeper() {
  ::prctl(PR_SET_PDEATHSIG, 0);
}

void EntrustToKeeper(int connection, int state, const std::string& abort_file) {
  const Descriptor program(::open("/proc/self/exe", O_PATH | O_CLOEXEC));
  TellKeeper(kConnectionPacket + abort_file, std::array{connection});
  TellKeeper({kStatePacket}, std::array{program.get(), state});
}

void DismissKeeper() {
  TellKeeper({kDismissalPacket}, {});
}

bool IsEndDue(const Crash& crash) {
  sigset_t pending;
  ::sigpending(&pending);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) {
    if (sigismember(&pending, signal) == 1) return true;
  }
  return IsDisconnectedAt(crash.connection);
}

std::optional<Crash> ReceiveCrash() {
  const char* text = std::getenv(kCrashVariable);  // NOLINT(concurrency-mt-unsafe)
  if (text == nullptr) return std::nullopt;
  int signal = 0;
  int connection = -1;
  int state = -1;
  bool has_given_up = false;
  std::istringstream(text) >> signal >> connection >> state >> has_given_up;
  ::unsetenv(kCrashVariable);  // NOLINT(concurrency-mt-unsafe)
  for (const int passed : {connection, state}) ::fcntl(passed, F_SETFD, FD_CLOEXEC);
  return Crash{signal, connection, Descriptor(state), has_given_up};
}

}  // namespace cairn::fuse
