// `cairn log level` makes one server log more, or less, for a while.
#include <nlohmann/json.hpp>

#include "cli/connection/server_processes.h"
#include "cli/output/quantities.h"
#include "cli/verb.h"

namespace cairn {
namespace {

struct LogLevelOptions {
  ClusterOptions cluster;
  std::string server;
  std::string level;
  std::string duration = "10m";
};

Result<ExitCode> ChangeLevel(const LogLevelOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::chrono::seconds duration, ParseDuration(options.duration));
  ASSIGN_OR_RETURN(ServerProcesses servers, ServerProcesses::Fetch(options.cluster));
  ASSIGN_OR_RETURN(const ServerProcess server, servers.Find(options.server));
  v1::SetLogLevelRequest request;
  request.set_level(options.level);
  request.set_seconds(static_cast<uint32_t>(std::min<int64_t>(duration.count(), UINT32_MAX)));
  const auto response =
      servers.Call<v1::SetLogLevelResponse>(server, v1::ADMIN_SET_LOG_LEVEL, request);
  if (!response && response.error().code() == ErrorCode::kUnimplemented) {
    return Fail(ErrorCode::kUnimplemented, "{} is too old to change its log level", server.name);
  }
  RETURN_IF_ERROR(response);
  if (options.cluster.json) {
    PrintJson({{"server", server.name},
               {"level", options.level},
               {"seconds", request.seconds()},
               {"configured_level", response->configured_level()}},
              console);
  } else {
    console.out << fmt::format("{} logs at level {} for {}, and then at {} again\n", server.name,
                               options.level, options.duration, response->configured_level());
  }
  return ExitCode::kOk;
}

}  // namespace

void AddLogLevelVerb(CLI::App& log, Action& chosen) {
  CLI::App& verb = *log.add_subcommand("level", "Changes a server's log level for a while");
  auto options = std::make_shared<LogLevelOptions>();
  verb.add_option("server", options->server, "meta1 or chunk2, by the ids of 'cairn status'")
      ->required();
  verb.add_option("level", options->level, "trace, debug, info, warn or error")
      ->required()
      ->check(CLI::IsMember({"trace", "debug", "info", "warn", "error"}));
  verb.add_option("--for", options->duration, "How long: 90s, 10m, 2h; at most 7d")
      ->capture_default_str();
  AddClusterOptions(verb, options->cluster);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ChangeLevel(*options, console); };
  });
}

}  // namespace cairn
