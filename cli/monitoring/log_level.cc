// `cairn log level` makes one server or mount log more, or less, for a while.
#include <nlohmann/json.hpp>

#include "cli/connection/server_processes.h"
#include "cli/diagnosis/mount_report.h"
#include "cli/output/quantities.h"
#include "cli/verb.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

struct LogLevelOptions {
  ClusterOptions cluster;
  std::string server;
  std::string level;
  std::string duration = "10m";
};

struct ChangedLevel {
  std::string target;
  std::string configured_level;
};

Result<ChangedLevel> ChangeLevelOfMount(const LogLevelOptions& options, uint32_t seconds) {
  ASSIGN_OR_RETURN(const MountEntry mount, FindMountContaining(options.server));
  const Result<std::string> level = ChangeMountLogLevel(mount, options.level, seconds);
  if (!level && level.error().code() == ErrorCode::kInvalidArgument)
    return Fail(ErrorCode::kInvalidArgument, "--for must be between 1s and 7d");
  RETURN_IF_ERROR(level);
  return ChangedLevel{Printable(mount.mount_point), *level};
}

Result<ChangedLevel> ChangeLevelOfServer(const LogLevelOptions& options, uint32_t seconds) {
  ASSIGN_OR_RETURN(ServerProcesses servers, ServerProcesses::Fetch(options.cluster));
  ASSIGN_OR_RETURN(const ServerProcess server, servers.Find(options.server));
  v1::SetLogLevelRequest request;
  request.set_level(options.level);
  request.set_seconds(seconds);
  const auto response =
      servers.Call<v1::SetLogLevelResponse>(server, v1::ADMIN_SET_LOG_LEVEL, request);
  if (!response && response.error().code() == ErrorCode::kUnimplemented) {
    return Fail(ErrorCode::kUnimplemented, "{} is too old to change its log level", server.name);
  }
  RETURN_IF_ERROR(response);
  return ChangedLevel{server.name, response->configured_level()};
}

Result<ExitCode> ChangeLevel(const LogLevelOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::chrono::seconds duration, ParseDuration(options.duration));
  const auto seconds = static_cast<uint32_t>(std::min<int64_t>(duration.count(), UINT32_MAX));
  const bool is_path = options.server == "." || options.server.find('/') != std::string::npos;
  ASSIGN_OR_RETURN(const ChangedLevel changed, is_path ? ChangeLevelOfMount(options, seconds)
                                                       : ChangeLevelOfServer(options, seconds));
  if (options.cluster.json) {
    PrintJson({{is_path ? "mount" : "server", changed.target},
               {"level", options.level},
               {"seconds", seconds},
               {"configured_level", changed.configured_level}},
              console);
  } else {
    console.out << fmt::format("{} logs at level {} for {}, and then at {} again\n", changed.target,
                               options.level, options.duration, changed.configured_level);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddLogLevelVerb(CLI::App& log, Action& chosen) {
  CLI::App& verb =
      *log.add_subcommand("level", "Temporarily change the log level of a server or mount");
  auto options = std::make_shared<LogLevelOptions>();
  verb.add_option("server", options->server,
                  "A server (meta1, chunk2 or a host name), or the path of a mount")
      ->required();
  verb.add_option("level", options->level, "trace, debug, info, warn or error")
      ->required()
      ->check(CLI::IsMember({"trace", "debug", "info", "warn", "error"}));
  verb.add_option("--for", options->duration, "Duration of the change: 90s, 10m, 2h; at most 7d")
      ->capture_default_str();
  AddClusterOptions(verb, options->cluster);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ChangeLevel(*options, console); };
  });
}

}  // namespace cairn
