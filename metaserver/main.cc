// cairn-metaserver [--config FILE]: runs in the foreground until SIGTERM or SIGINT.
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "common/allocator.h"
#include "common/exit_code.h"
#include "common/free_descriptors.h"
#include "common/logging.h"
#include "common/mutex_checks.h"
#include "common/self_restart.h"
#include "common/server_command_line.h"
#include "common/service_notifier.h"
#include "metaserver/api/backup/directory_export.h"
#include "metaserver/metaserver_config.h"
#include "metaserver/server.h"

namespace cairn {
namespace {

constexpr uint64_t kAttemptsPerWarning = 60;
constexpr std::string_view kPauseText =
    "metaserver paused by a resource shortage; it will resume automatically";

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

// Tries again for as long as something is short. Returns null if one of `signals` came first.
Result<std::unique_ptr<Metaserver>> StartWhenPossible(
    const MetaserverConfig& config, const std::function<void(const Status&)>& failed,
    const sigset_t& signals, ServiceNotifier& notifier) {
  const timespec rest{1, 0};
  for (uint64_t attempt = 1;; ++attempt) {
    const Status ready = CheckFreeDescriptors(kDescriptorsToStart);
    auto server = ready.ok() ? Metaserver::Start(config, failed) : Fail(ready);
    if (server.has_value() || server.error().code() != ErrorCode::kShortage) return server;
    const std::string& reason = server.error().message();
    if (attempt % kAttemptsPerWarning == 1) LOG_WARN("{} reason={}", kPauseText, reason);
    notifier.Update({"paused: " + reason, attempt});
    if (sigtimedwait(&signals, nullptr, &rest) > 0) return nullptr;
  }
}

Status Run(const std::string& config_file, char** argv, ServiceNotifier& notifier) {
  const sigset_t signals = BlockSignals();
  RaiseFileLimit();
  ASSIGN_OR_RETURN(const MetaserverConfig config, LoadMetaserverConfig(config_file));
  RETURN_IF_ERROR(InitLogging(config.log));
  notifier.SetStatus("opening the metadata");
  std::atomic<bool> failed = false;
  std::atomic<bool> stopping = false;
  Status reason;
  std::once_flag first_failure;
  const auto on_failure = [&](const Status& status) {
    if (status.code() == ErrorCode::kShortage && !stopping) {
      LOG_WARN("{} reason={}", kPauseText, status.message());
      RaiseFileLimit();  // Even the loader needs a descriptor.
      RestartProcess(argv);
    }
    std::call_once(first_failure, [&] { reason = status; });
    failed = true;
    kill(getpid(), SIGTERM);
  };
  ASSIGN_OR_RETURN(const std::unique_ptr<Metaserver> server,
                   StartWhenPossible(config, on_failure, signals, notifier));
  if (server == nullptr) return OkStatus();
  const int signal_number = notifier.WaitForSignal(signals, [&] { return server->Report(); });
  stopping = true;
  kill(getpid(), SIGTERM);  // It stays pending, and stops a restart that is already under way.
  if (failed) {
    notifier.SetStatus(reason.message());
    LOG_ERROR("stopping because of a failure reason={}", reason);
    std::fprintf(stderr, "cairn-metaserver: %s\n", reason.ToString().c_str());
    std::_Exit(EXIT_FAILURE);  // to stop in good order would ask the disk again
  }
  LOG_INFO("stopping signal={}", signal_number);
  return server->Stop();
}

int Export(const std::string& directory) {
  RaiseFileLimit();
  Status status = InitLogging({.level = "error"});
  if (status.ok()) status = ExportDirectoryTo(directory, STDOUT_FILENO);
  if (!status.ok()) std::fprintf(stderr, "cairn-metaserver: %s\n", status.message().c_str());
  return static_cast<int>(ExitCodeOf(status));
}

}  // namespace
}  // namespace cairn

int main(int argc, char** argv) {
  cairn::SkipLockOrderChecks();
  const cairn::ServerCommandLine line = cairn::ParseServerCommandLine(
      "metaserver", "Cairn metaserver: stores the namespace and the cluster map",
      {argv, argv + argc});
  if (line.exit_code) return *line.exit_code;
  if (!line.export_directory.empty()) return cairn::Export(line.export_directory);
  cairn::ServiceNotifier notifier;
  cairn::ReleaseFreedMemoryInBackground();
  const cairn::Status status = cairn::Run(line.config_file, argv, notifier);
  notifier.SetStatus(status.ok() ? "stopped" : status.message());
  if (status.ok()) return 0;
  std::fprintf(stderr, "cairn-metaserver: %s\n", status.ToString().c_str());
  return 1;
}
