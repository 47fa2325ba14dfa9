// cairn-chunkserver [--config FILE]: runs in the foreground until SIGTERM or SIGINT.
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <string>

#include "chunkserver/chunkserver_config.h"
#include "chunkserver/server.h"
#include "common/allocator.h"
#include "common/logging.h"
#include "common/mutex_checks.h"
#include "common/server_command_line.h"
#include "common/service_notifier.h"

namespace cairn {
namespace {

// Blocked in all threads from now on; taken by WaitForSignal().
sigset_t BlockSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);
  return signals;
}

void RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
}

Status Run(const std::string& config_file, ServiceNotifier& notifier) {
  const sigset_t signals = BlockSignals();
  RaiseFileLimit();
  ASSIGN_OR_RETURN(const ChunkserverConfig config, LoadChunkserverConfig(config_file));
  RETURN_IF_ERROR(InitLogging(config.log));
  notifier.SetStatus("opening the disks");
  std::atomic<bool> refused = false;
  Status reason;
  ASSIGN_OR_RETURN(const std::unique_ptr<Chunkserver> server,
                   Chunkserver::Start(config, [&](const Status& status) {
                     LOG_ERROR("chunkserver rejected by the cluster reason={}", status);
                     reason = status;
                     refused = true;
                     kill(getpid(), SIGTERM);
                   }));
  notifier.WaitForSignal(signals, [&] { return server->Report(); });
  const Status stopped = server->Stop();
  return refused ? reason : stopped;
}

}  // namespace
}  // namespace cairn

int main(int argc, char** argv) {
  cairn::SkipLockOrderChecks();
  const cairn::ServerCommandLine line = cairn::ParseServerCommandLine(
      "chunkserver", "Cairn chunkserver: stores and replicates chunks on its disks",
      {argv, argv + argc});
  if (line.exit_code) return *line.exit_code;
  cairn::ServiceNotifier notifier;
  cairn::ReleaseFreedMemoryInBackground();
  const cairn::Status status = cairn::Run(line.config_file, notifier);
  notifier.SetStatus(status.ok() ? "stopped" : status.message());
  if (status.ok()) return 0;
  std::fprintf(stderr, "cairn-chunkserver: %s\n", status.ToString().c_str());
  return 1;
}
