#include "cli/connection/admin_client.h"
#include "cli/verb.h"
#include "common/units.h"

namespace cairn {

namespace {
constexpr std::chrono::seconds kShortest{60};

struct ScrubSetOptions {
  ClusterOptions cluster;
  std::string every;
};

// SetSettings replaces all of them: what the leader has is read first.
Result<ExitCode> SetPeriod(const ScrubSetOptions& options, const Console& console) {
  std::chrono::seconds period{0};
  if (options.every != "default") {
    ASSIGN_OR_RETURN(period, ParseDuration(options.every));
    if (period < kShortest) {
      return Fail(ErrorCode::kInvalidArgument,
                  "the scrub interval must be at least 1 minute, not {}", options.every);
    }
  }
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  const Deadline deadline = Deadline::After(kChangeTime);
  v1::GetRepairResponse repair;
  RETURN_IF_ERROR(client.CallLeader("GetRepair", v1::GetRepairRequest(), repair, deadline));
  v1::SetSettingsRequest request;
  *request.mutable_settings() = repair.settings();
  request.mutable_settings()->set_scrub_seconds(static_cast<uint64_t>(period.count()));
  v1::SetSettingsResponse response;
  RETURN_IF_ERROR(client.CallLeader("SetSettings", request, response, deadline));
  if (options.cluster.json) {
    PrintJsonOf(request.settings(), console);
  } else {
    console.out << "all data is scrubbed once every "
                << (period.count() == 0 ? "14d" : options.every) << "\n";
  }
  return ExitCode::kOk;
}
}  // namespace

void AddScrubSetVerb(CLI::App& scrub, Action& chosen) {
  CLI::App& verb = *scrub.add_subcommand("set", "Set how often all data is scrubbed");
  auto options = std::make_shared<ScrubSetOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("--every", options->every, "Scrub interval: 12h, 14d or default")->required();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return SetPeriod(*options, console); };
  });
}

}  // namespace cairn
