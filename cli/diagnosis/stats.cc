// `cairn stats` shows what a mount is doing (docs/operations/diagnosis.md).
#include <fcntl.h>

#include "cli/diagnosis/findings.h"
#include "cli/diagnosis/mount_report.h"
#include "cli/diagnosis/report_text.h"
#include "cli/output/watch.h"
#include "cli/verb.h"
#include "common/descriptor.h"
#include "common/mount_request.h"
#include "common/units.h"

namespace cairn {
namespace {

struct StatsOptions {
  std::string path = ".";
  std::string every = "1s";
  int rows = 10;
  bool once = false;
  bool json = false;
};

Result<ExitCode> RunStats(const StatsOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const Duration interval, ParseMilliseconds(options.every, BareNumber::kSeconds));
  if (interval < kShortestObservation || interval > kLongestObservation)
    return Fail(ErrorCode::kInvalidArgument, "--every must be between 100ms and 10s");
  ASSIGN_OR_RETURN(const MountEntry mount, FindMountContaining(options.path));
  // An observation keeps the mount busy. This lets a refused unmount name the process.
  const Descriptor in_use(::open(mount.mount_point.c_str(), O_PATH | O_CLOEXEC));
  const auto draw = [&](const Console& screen) -> Status {
    ASSIGN_OR_RETURN(v1::MountReport report,
                     ObserveMount(mount, interval, /*probes_servers=*/false));
    ExplainWaitingCalls(report);
    if (options.json) {
      PrintJsonOf(report, screen);
      return OkStatus();
    }
    PrintReportSummary(report, screen);
    PrintRequestTables(report, options.rows, screen);
    PrintWaitingCalls(report, options.rows, screen);
    return OkStatus();
  };
  if (!options.once) {
    const auto is_fatal = [](ErrorCode code) { return code != ErrorCode::kDeadlineExceeded; };
    return Watch({Duration::zero(), options.json, is_fatal}, console, draw);
  }
  RETURN_IF_ERROR(draw(console));
  return ExitCode::kOk;
}

}  // namespace

void AddStatsVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("stats", "Show a mount's rates, latencies and waiting calls");
  verb.footer(
      "Ordinary users see only their own processes. Requests that the kernel answers from its\nown "
      "caches never reach the mount and are not counted.");
  auto options = std::make_shared<StatsOptions>();
  verb.add_option("mount", options->path, "A mount point, or a path below it")
      ->capture_default_str();
  verb.add_flag("--once", options->once, "Print one report and exit");
  verb.add_option("--every", options->every, "Measurement interval, up to 10s")
      ->type_name("DURATION")
      ->capture_default_str();
  verb.add_option("--rows", options->rows, "Maximum number of users, processes and calls to list")
      ->check(CLI::Range(1, 50))
      ->capture_default_str();
  verb.add_flag("--json", options->json, "Print one line of JSON per report");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunStats(*options, console); };
  });
}

}  // namespace cairn
