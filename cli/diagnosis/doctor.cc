// `cairn doctor` names the likely cause of a slow or failing mount (docs/operations/diagnosis.md).
#include <sys/utsname.h>

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>
#include <thread>

#include "cli/diagnosis/findings.h"
#include "cli/diagnosis/health_through_mount.h"
#include "cli/diagnosis/host_checks.h"
#include "cli/diagnosis/mount_report.h"
#include "cli/diagnosis/report_text.h"
#include "cli/verb.h"
#include "common/printable.h"
#include "health/item.h"
#include "rpc/certificate.h"

namespace cairn {
namespace {

constexpr Duration kDoctorInterval = std::chrono::seconds(3);

struct DoctorOptions {
  std::optional<std::string> path;
  bool json = false;
};

struct Examination {
  std::string mount_point;  // Empty for a host without a mount.
  v1::MountReport report{};
  std::vector<DoctorFinding> findings{};
};

Result<std::vector<MountEntry>> ChooseMountsToExamine(const DoctorOptions& options) {
  const Result<MountEntry> named = FindMountContaining(options.path.value_or("."));
  if (named) return std::vector{*named};
  if (options.path) return Fail(named.error());
  std::vector<MountEntry> mounts;
  for (const MountEntry& mount : ListMounts()) {
    if (mount.type == kCairnMountType &&
        std::ranges::count(mounts, mount.device, &MountEntry::device) == 0)
      mounts.push_back(mount);
  }
  return mounts;
}

// The query can hang with the mount, so its thread may be abandoned.
std::future<v1::GetHealthResponse> StartHealthQuery(const std::string& path) {
  std::packaged_task query(
      [path] { return FetchHealthThroughMount(path).value_or(v1::GetHealthResponse()); });
  std::future<v1::GetHealthResponse> health = query.get_future();
  std::thread(std::move(query)).detach();
  return health;
}

void AddHealthFindings(const std::string& path, std::vector<DoctorFinding>& findings) {
  std::future<v1::GetHealthResponse> query = StartHealthQuery(path);
  if (query.wait_for(std::chrono::seconds(2)) != std::future_status::ready) return;
  const v1::GetHealthResponse health = query.get();
  for (const v1::HealthItem& item : health.items()) {
    if (item.severity() == "error" || item.code() == HealthCodeName(HealthCode::kNearFull) ||
        item.code() == HealthCodeName(HealthCode::kQuotaFull))
      findings.push_back({Printable(item.code()), item.subject() + ": " + item.text(),
                          "Run 'cairn health --advice'."});
  }
}

Examination ExamineMount(const MountEntry& mount, const std::string& path) {
  Examination result{Printable(mount.mount_point)};
  Result<v1::MountReport> report = ObserveMount(mount, kDoctorInterval, /*probes_servers=*/true);
  if (report) {
    ExplainWaitingCalls(*report);
    result.findings = DiagnoseMount(*report, SystemClock().WallNow().seconds);
    if (report->has_cluster()) AddHealthFindings(path, result.findings);
    result.report = *std::move(report);
  } else if (report.error().code() == ErrorCode::kUnavailable) {
    result.findings = {{"MOUNT_DEAD", report.error().message(),
                        "Look for the cause in the system log, and mount it again."}};
  } else if (report.error().code() == ErrorCode::kDeadlineExceeded) {
    result.findings = {
        {"MOUNT_HUNG", report.error().message(),
         "Check whether the process is stopped, or this host is short of memory or CPU."}};
  } else {
    result.findings = {{"NOT_EXAMINED", report.error().message(),
                        "An administrator can still use 'cairn top' and 'cairn health'."}};
  }
  return result;
}

Examination ExamineHost() {
  const Result<v1::MountReport> report = CheckUnmountedHost();
  if (report) return {"", *report, DiagnoseMount(*report, SystemClock().WallNow().seconds)};
  return {"",
          {},
          {{"HOST_SETUP", "This host cannot mount the cluster: " + report.error().message(),
            "Run this as root. 'cairn config check' validates the configuration."}}};
}

void PrintExamination(const Examination& examination, const Console& console) {
  const v1::MountReport& report = examination.report;
  console.out << (examination.mount_point.empty() ? "No Cairn mount on this host"
                                                  : "Mount: " + examination.mount_point)
              << "\n";
  utsname system{};
  ::uname(&system);
  console.out << fmt::format("Versions: Linux {}, cairn {}", system.release, CAIRN_VERSION);
  if (!report.version().empty()) console.out << ", mount " << Printable(report.version());
  if (report.has_cluster())
    console.out << fmt::format(", leader {}, cluster version {}",
                               Printable(report.cluster().leader_version()),
                               report.cluster().cluster_version());
  console.out << "\n";
  if (report.has_certificate())
    console.out << fmt::format("Certificate: {}, valid until {}\n",
                               Printable(report.certificate().file()),
                               CertificateTimeText(report.certificate().not_after()));
  if (!report.version().empty() && !report.has_cluster())
    console.out << "Disks, leases and lock holders were not checked: "
                << (report.leader_error().empty() ? "the leader is older than 0.4.\n"
                                                  : "no leader responds.\n");
  if (report.interval_ms() > 0) PrintReportSummary(report, console);
  PrintServerContacts(report, console);
  PrintWaitingCalls(report, /*max_rows=*/5, console);
  for (const DoctorFinding& finding : examination.findings) {
    const char* label =
        &finding == examination.findings.data() ? "Most likely cause" : "Also found";
    console.out << fmt::format("\n{}: {}\n  {}\n  {}\n", label,
                               Paint(console, Colour::kBad, finding.code),
                               WithoutControls(finding.text), finding.advice);
  }
  if (!examination.findings.empty()) return;
  console.out << "\n"
              << Paint(console, Colour::kGood, "No problem found.")
              << (report.interval_ms() > 0 &&
                          report.total().requests() + report.waiting_count() == 0
                      ? " Run this again while the slow program is running.\n"
                      : "\n");
}

Json ExaminationJson(const Examination& examination) {
  Json findings = Json::array();
  for (const DoctorFinding& finding : examination.findings)
    findings.push_back(
        {{"code", finding.code}, {"text", finding.text}, {"advice", finding.advice}});
  return {{"mount_point", examination.mount_point},
          {"findings", findings},
          {"report", ToJson(examination.report)}};
}

Result<ExitCode> RunDoctor(const DoctorOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::vector<MountEntry> mounts, ChooseMountsToExamine(options));
  std::vector<std::future<Examination>> running;
  running.reserve(mounts.size());
  for (const MountEntry& mount : mounts)
    running.push_back(std::async(std::launch::async, ExamineMount, mount,
                                 options.path.value_or(mount.mount_point)));
  if (mounts.empty()) running.push_back(std::async(std::launch::deferred, ExamineHost));
  Json all = Json::array();
  ExitCode code = ExitCode::kOk;
  for (std::future<Examination>& each : running) {
    const Examination examination = each.get();
    if (!options.json && !all.empty()) console.out << "\n";
    if (!options.json) PrintExamination(examination, console);
    all.push_back(ExaminationJson(examination));
    if (!examination.findings.empty()) code = ExitCode::kFailed;
  }
  if (options.json) PrintJson({{"mounts", all}}, console);
  return code;
}

}  // namespace

void AddDoctorVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("doctor", "Find out why a mount is slow or failing");
  verb.footer(
      "Observes the mount for 3 seconds, so run it while the problem lasts. Without a mount, "
      "it\nchecks this host's configuration. Exits with 1 if it finds a problem.");
  auto options = std::make_shared<DoctorOptions>();
  AddTextOption(verb, "path", options->path,
                "A path on the mount (default: the current mount, or else all mounts)");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunDoctor(*options, console); };
  });
}

}  // namespace cairn
