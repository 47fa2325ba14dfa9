#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/numbers.h"
#include "cli/connection/admin_client.h"
#include "cli/diagnosis/health_through_mount.h"
#include "cli/files/owner_names.h"
#include "cli/files/risk_text.h"
#include "cli/help.h"
#include "cli/metaservers/group_view.h"
#include "cli/monitoring/health_files.h"
#include "cli/verb.h"
#include "health/item.h"
#include "health/metaserver_health.h"

namespace cairn {

namespace {
// As Nagios plugins exit.
enum CheckExit { kCheckOk = 0, kCheckWarning = 1, kCheckCritical = 2 };

struct HealthOptions {
  ClusterOptions cluster;
  std::string path;
  bool check = false;
  bool cluster_only = false;
  bool advice = false;
};

Json HealthJson(const v1::GetHealthResponse& health) {
  Json items = Json::array();
  for (const auto& item : health.items()) items.push_back(ToJson(item));
  return items;
}

// Scripts rely on one line for each problem, so only a person gets the files below the table.
void PrintHealth(const v1::GetHealthResponse& health, bool for_person, const Console& console) {
  if (health.items().empty()) {
    console.out << Paint(console, Colour::kGood, "healthy") << "\n";
    return;
  }
  Table table({"SEVERITY", "CODE", "SUBJECT", "WHAT"});
  for (const auto& item : health.items()) {
    std::string text = item.text();
    if (item.has_files() && !for_person) text += "; " + FilesAtRiskLine(item.files());
    table.Add({item.severity(), item.code(), item.subject(), text},
              item.severity() == "error" ? Colour::kBad : Colour::kWarning);
  }
  table.Print(console);
  if (for_person) PrintHealthFiles(health, console);
}

void PrintAdvice(const v1::GetHealthResponse& health, const Console& console) {
  std::set<std::string> told;
  for (const auto& item : health.items()) {
    const std::string advice = HealthAdvice(item.code());
    if (advice.empty() || !told.insert(item.code()).second) continue;
    if (told.size() == 1) console.out << "\nWhat to do:\n";
    console.out << WrapHelp("  " + item.code() + ":", advice, /*indent=*/4);
  }
}

CheckExit Judge(const v1::GetHealthResponse& health) {
  CheckExit worst = kCheckOk;
  for (const auto& item : health.items()) {
    if (item.severity() == "error") return kCheckCritical;
    worst = kCheckWarning;
  }
  return worst;
}

// Only a metaserver itself knows when its certificate expires.
void AddFollowerCertificates(const Survey& survey, v1::GetHealthResponse& health) {
  std::map<std::string, v1::HealthItem> by_subject;  // One may have answered at two addresses.
  for (const MemberAnswer& member : survey) {
    if (member.answer == nullptr || member.Leads()) continue;
    for (const auto& item : static_cast<const v1::GetHealthResponse&>(*member.answer).items()) {
      if (item.code() != HealthCodeName(HealthCode::kCertExpiring)) continue;
      by_subject.emplace(item.subject(), item);
    }
  }
  for (const auto& [subject, item] : by_subject) *health.add_items() = item;
}

// Of the metaservers by the word of all, of the rest by the word of the leader.
Result<v1::GetHealthResponse> FetchHealth(const ClusterOptions& options) {
  ASSIGN_OR_RETURN(const ClusterAccess access,
                   FindCluster(options, LookupEnvironment::OfProcess()));
  ASSIGN_OR_RETURN(AdminClient client, AdminClient::Open(access));
  const Deadline files_wait = Deadline::After(kHealthFilesTime);
  const v1::GetHealthRequest request;
  const v1::GetHealthResponse type;
  ASSIGN_OR_RETURN(const Answers answers,
                   AskBest(client, {"GetHealth", &request, &type}, Deadline::After(kSurveyTime)));
  v1::GetHealthResponse health;
  for (v1::HealthItem& item : DiagnoseMetaservers(MakeGroupView(answers.survey))) {
    *health.add_items() = std::move(item);
  }
  AddFollowerCertificates(answers.survey, health);
  if (answers.best().Leads()) {
    const auto& first = static_cast<const v1::GetHealthResponse&>(*answers.best().answer);
    health.MergeFrom(AwaitHealthFiles(client, answers.best().address, first, files_wait));
    NameLostWrites(client, answers.best().address, health, Deadline::After(kSurveyTime));
  } else {
    *health.add_items() = MakeHealthItem(HealthCode::kMetaNotAsked, "chunkservers",
                                         "their state is unknown: only the leader tracks it, and "
                                         "no leader is reachable from this host");
  }
  return health;
}

// A mount never stands in for a cluster that was named, because it may belong to another.
Result<v1::GetHealthResponse> FetchPermittedHealth(const HealthOptions& options) {
  if (!options.path.empty()) return FetchHealthThroughMount(options.path);
  const ClusterOptions& cluster = options.cluster;
  Result<v1::GetHealthResponse> health = FetchHealth(cluster);
  const bool is_named = !cluster.directory.empty() || !cluster.cluster.empty() ||
                        !cluster.tls_directory.empty() ||
                        !LookupEnvironment::OfProcess().cluster.empty();
  if (health || is_named) return health;
  const ErrorCode code = health.error().code();
  const bool lacks_access = code == ErrorCode::kAccessDenied || code == ErrorCode::kPermission ||
                            code == ErrorCode::kNotFound || code == ErrorCode::kInvalidArgument;
  if (!lacks_access) return health;
  const Result<std::string> path = FindDefaultMountPath();
  if (!path) return Fail(code, "{}; {}", health.error().message(), path.error().message());
  return FetchHealthThroughMount(*path);
}

// Metaservers know owners only by number. The subject stays, because scripts match it.
void AddOwnerName(v1::HealthItem& item) {
  const bool is_user = item.subject().starts_with("user ");
  if (!is_user && !item.subject().starts_with("group ")) return;
  const std::string number = item.subject().substr(item.subject().find(' ') + 1);
  uint32_t id = 0;
  if (!item.code().starts_with("QUOTA_") || !absl::SimpleAtoi(number, &id)) return;
  const std::string name = OwnerName(id, is_user);
  if (name != number) item.set_text(name + ": " + item.text());
}

Result<ExitCode> ShowHealth(const HealthOptions& options, const Console& console) {
  Result<v1::GetHealthResponse> health = FetchPermittedHealth(options);
  if (options.check && !health.has_value()) {
    const auto code = static_cast<ExitCode>(kCheckCritical);
    PrintFailure(health.error(), code, options.cluster.json, console);
    return code;
  }
  RETURN_IF_ERROR(health);
  for (v1::HealthItem& item : *health->mutable_items()) AddOwnerName(item);
  if (options.cluster_only) KeepClusterItems(*health->mutable_items());
  if (options.cluster.json) {
    PrintJson(HealthJson(*health), console);
  } else {
    const bool for_person = options.advice || console.colour;
    PrintHealth(*health, for_person, console);
    if (for_person) PrintAdvice(*health, console);
  }
  return options.check ? static_cast<ExitCode>(Judge(*health)) : ExitCode::kOk;
}
}  // namespace

void AddHealthVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("health", "Report cluster health problems");
  auto options = std::make_shared<HealthOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_flag("--check", options->check,
                "Exit 0 if healthy, 1 on warnings, 2 on errors or no response");
  verb.add_flag("--cluster-only", options->cluster_only,
                "Ignore problems that concern only users' data, such as full quotas");
  verb.add_option("path", options->path,
                  "Query through the mount of this path; needs no certificate")
      ->excludes("--dir", "--cluster");
  verb.add_flag("--advice", options->advice, "Show recommended actions (default on a terminal)");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ShowHealth(*options, console); };
  });
}

}  // namespace cairn
