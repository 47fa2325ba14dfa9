#include <chrono>
#include <optional>

#include "cli/connection/admin_client.h"
#include "cli/verb.h"
#include "common/cluster_version.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr std::chrono::seconds kLongestGrace = std::chrono::days(30);

struct GraceOptions {
  ClusterOptions cluster;
  std::string time;  // If it is empty, the grace is only shown.
};

ExitCode TellGrace(const GraceOptions& options, const v1::Settings& settings,
                   const Console& console) {
  if (options.cluster.json) {
    PrintJsonOf(settings, console);
    return ExitCode::kOk;
  }
  console.out << "the replicas of an offline disk are rebuilt after "
              << (settings.has_grace_seconds() ? DurationInWords(settings.grace_seconds())
                                               : "30 seconds, the default")
              << "\n";
  return ExitCode::kOk;
}

Result<ExitCode> ShowGrace(const GraceOptions& options, const Console& console) {
  v1::GetRepairResponse repair;
  RETURN_IF_ERROR(AskCluster(options.cluster, "GetRepair", v1::GetRepairRequest(), repair));
  return TellGrace(options, repair.settings(), console);
}

Result<std::optional<uint32_t>> ParseGrace(const std::string& text) {
  if (text == "default") return std::nullopt;
  ASSIGN_OR_RETURN(const std::chrono::seconds grace, ParseDuration(text));
  if (grace <= kLongestGrace) return static_cast<uint32_t>(grace.count());
  return Fail(ErrorCode::kInvalidArgument, "the grace period must be at most 30 days, not {}",
              text);
}

// SetSettings replaces all settings, so those of the leader are read first. A leader of release 0.2
// would store the grace without obeying it.
Result<ExitCode> SetGrace(const GraceOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::optional<uint32_t> seconds, ParseGrace(options.time));
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  const Deadline deadline = Deadline::After(kChangeTime);
  v1::GetStatusResponse status;
  RETURN_IF_ERROR(client.CallLeader("GetStatus", v1::GetStatusRequest(), status, deadline));
  if (seconds && status.cluster_version() < kLargeMapClusterVersion) {
    return Fail(ErrorCode::kNotSupported,
                "setting the grace period needs cluster version {}: upgrade all servers, then run "
                "'cairn upgrade finalize'",
                kLargeMapClusterVersion);
  }
  v1::GetRepairResponse repair;
  RETURN_IF_ERROR(client.CallLeader("GetRepair", v1::GetRepairRequest(), repair, deadline));
  v1::SetSettingsRequest request;
  *request.mutable_settings() = repair.settings();
  request.mutable_settings()->clear_grace_seconds();
  if (seconds) request.mutable_settings()->set_grace_seconds(*seconds);
  v1::SetSettingsResponse response;
  RETURN_IF_ERROR(client.CallLeader("SetSettings", request, response, deadline));
  return TellGrace(options, request.settings(), console);
}

}  // namespace

void AddRepairGraceVerb(CLI::App& repair, Action& chosen) {
  CLI::App& verb = *repair.add_subcommand(
      "grace", "Show or set how long a disk may be offline before its replicas are rebuilt");
  auto options = std::make_shared<GraceOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("time", options->time, "Grace period: 30s, 10m, 2h or default");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) {
      return options->time.empty() ? ShowGrace(*options, console) : SetGrace(*options, console);
    };
  });
}

}  // namespace cairn
