#include "bench/scale_bench/leader_process.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <fstream>

#include "common/logging.h"
#include "metaserver/server.h"

namespace cairn::bench {
namespace {

[[noreturn]] void Serve(const std::string& directory, const TlsFiles& tls, int port_pipe) {
  (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
  MetaserverConfig config;
  config.directory = directory + "/meta";
  config.listen = {"127.0.0.1", 0, ""};
  config.grpc_listen = {"127.0.0.1", 0, ""};
  config.tls = tls;
  config.log.file = directory + "/meta.log";
  (void)InitLogging(config.log).ok();
  const auto server = Metaserver::Start(config, [](const Status&) { std::_Exit(EXIT_FAILURE); });
  if (!server.has_value()) {
    fmt::print(stderr, "the metaserver does not start: {}\n", server.error());
    std::_Exit(EXIT_FAILURE);
  }
  const uint16_t port = (*server)->port();
  if (write(port_pipe, &port, sizeof(port)) != sizeof(port)) std::_Exit(EXIT_FAILURE);
  while (true) pause();
}

}  // namespace

Result<std::unique_ptr<LeaderProcess>> LeaderProcess::Start(const std::string& directory,
                                                            const TlsFiles& tls) {
  std::array<int, 2> ends{};
  if (pipe(ends.data()) != 0) return Fail(Status::FromErrno(errno, "pipe"));
  const pid_t pid = fork();
  if (pid < 0) return Fail(Status::FromErrno(errno, "fork"));
  if (pid == 0) Serve(directory, tls, ends[1]);
  close(ends[1]);
  uint16_t port = 0;
  const bool has_started = read(ends[0], &port, sizeof(port)) == sizeof(port);
  close(ends[0]);
  auto leader = std::make_unique<LeaderProcess>(pid, port);
  if (!has_started) return Fail(ErrorCode::kUnavailable, "the metaserver has not started");
  return leader;
}

LeaderProcess::~LeaderProcess() {
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
}

double LeaderProcess::CpuSeconds() const {
  clockid_t clock{};
  timespec used{};
  if (clock_getcpuclockid(pid_, &clock) != 0 || clock_gettime(clock, &used) != 0) return 0;
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

double LeaderProcess::MemoryMebibytes() const {
  std::ifstream status(fmt::format("/proc/{}/status", pid_));
  double kibibytes = 0;
  for (std::string word; status >> word;) {
    if (word == "RssAnon:") status >> kibibytes;
  }
  return kibibytes / 1024;
}

}  // namespace cairn::bench
