// `cairn quota set`, `rm`, `ls` and `show`.
#include <sys/stat.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "cairn/v1/files.pb.h"
#include "cli/connection/admin_client.h"
#include "cli/files/mount_caller.h"
#include "cli/files/owner_names.h"
#include "cli/quotas/quota_limits.h"
#include "cli/quotas/quota_text.h"
#include "cli/verb.h"
#include "common/backoff.h"
#include "common/mount_table.h"
#include "common/printable.h"
#include "common/retry.h"
#include "common/units.h"

namespace cairn {
namespace {

constexpr uint32_t kQuotasPerPage = 1000;

struct QuotaOptions {
  ClusterOptions cluster;
  std::vector<std::string> paths;
  bool default_user = false;
  bool default_group = false;
  std::optional<std::string> cluster_path;
  std::optional<std::string> user;
  std::optional<std::string> group;
  std::optional<std::string> bytes;
  std::optional<std::string> inodes;
  std::optional<std::string> soft_bytes;
  std::optional<std::string> soft_inodes;
  std::optional<std::string> grace;
};

Status ExplainNoQuotas(const Status& status) {
  if (status.code() != ErrorCode::kUnimplemented) return status;
  return {ErrorCode::kNotSupported,
          "the metaservers run a release without quotas: upgrade all servers, then run 'cairn "
          "upgrade finalize'"};
}

// REQUIRES: the options name a user or a group.
Result<v1::QuotaSubject> OwnerFrom(const QuotaOptions& options) {
  const bool is_user = options.user.has_value();
  ASSIGN_OR_RETURN(const uint32_t id,
                   FindOwner(options.user.value_or(options.group.value_or("")), is_user));
  v1::QuotaSubject subject;
  subject.set_kind(is_user ? v1::QuotaSubject::USER : v1::QuotaSubject::GROUP);
  subject.set_id(id);
  return subject;
}

// A directory below a mount also names its cluster.
Result<v1::QuotaSubject> SubjectFrom(QuotaOptions& options, const std::string& path) {
  if (options.user || options.group) return OwnerFrom(options);
  v1::QuotaSubject subject;
  if (options.default_user || options.default_group) {
    subject.set_kind(options.default_user ? v1::QuotaSubject::DEFAULT_USER
                                          : v1::QuotaSubject::DEFAULT_GROUP);
    return subject;
  }
  if (options.cluster_path) {
    if (Printable(*options.cluster_path) != *options.cluster_path) {
      return Fail(ErrorCode::kInvalidArgument,
                  "--path must be printable UTF-8: specify the directory on a mount instead");
    }
    subject.set_path(*options.cluster_path);
    return subject;
  }
  if (path.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                "specify a directory, --user, --group, --default-user, --default-group or --path");
  }
  ASSIGN_OR_RETURN(const LocalFile directory, FindLocalFile(path));
  RETURN_IF_ERROR(CheckDirectory(path, directory));
  UseClusterOf(directory, options.cluster);
  subject.set_id(directory.inode);
  return subject;
}

Result<v1::QuotaChange> QuotaChangeFrom(const QuotaOptions& options) {
  v1::QuotaChange change;
  const auto read = [&](const std::optional<std::string>& text, auto parse, auto set) -> Status {
    if (!text) return OkStatus();
    ASSIGN_OR_RETURN(const uint64_t limit, parse(*text));
    (change.*set)(limit);
    return OkStatus();
  };
  using Change = v1::QuotaChange;
  RETURN_IF_ERROR(read(options.bytes, ParseByteLimit, &Change::set_bytes));
  RETURN_IF_ERROR(read(options.inodes, ParseInodeLimit, &Change::set_inodes));
  RETURN_IF_ERROR(read(options.soft_bytes, ParseByteLimit, &Change::set_soft_bytes));
  RETURN_IF_ERROR(read(options.soft_inodes, ParseInodeLimit, &Change::set_soft_inodes));
  if (options.grace) {
    ASSIGN_OR_RETURN(const std::chrono::seconds grace, ParseDuration(*options.grace));
    change.set_grace_seconds(static_cast<uint64_t>(grace.count()));
  }
  if (change.ByteSizeLong() > 0) return change;
  return Fail(ErrorCode::kInvalidArgument,
              "specify --bytes, --inodes, --soft-bytes, --soft-inodes or --grace");
}

// The change is to hold for whatever a script does next. A silent mount hears of it on its return.
void AwaitMounts(AdminClient& client) {
  const Deadline deadline = Deadline::After(timing::kMountLeaseEnded);
  Backoff backoff;
  v1::ListQuotasResponse list;
  while (client.CallLeader("ListQuotas", v1::ListQuotasRequest(), list, deadline).ok() &&
         list.unaware_mounts() > 0 && backoff.Sleep(deadline)) {
  }
}

Result<v1::SetQuotaResponse> ChangeQuota(QuotaOptions options, const std::string& path,
                                         const v1::QuotaChange& change) {
  v1::SetQuotaRequest request;
  *request.mutable_change() = change;
  ASSIGN_OR_RETURN(*request.mutable_subject(), SubjectFrom(options, path));
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::SetQuotaResponse response;
  *response.mutable_quota()->mutable_subject() = request.subject();
  if (!path.empty()) {
    response.mutable_quota()->mutable_subject()->set_path(Printable(path));
  }
  const std::string subject = SubjectText(response.quota().subject());
  const Status status =
      client.CallLeader("SetQuota", request, response, Deadline::After(kChangeTime));
  const bool removed_by_lost_attempt =
      change.remove() && status.code() == ErrorCode::kNotFound && client.repeated();
  if (!status.ok() && !removed_by_lost_attempt) {
    const Status cause = ExplainNoQuotas(status);
    return Fail(cause.code(), "{}: {}", subject, cause.message());
  }
  AwaitMounts(client);
  return response;
}

// Runs `each` for every path, or for `fallback` if there is none, and prints the results. As with
// chmod(1), a failure does not stop the other paths. JSON output is always one document.
template <typename Each, typename Print>
Result<ExitCode> RunForQuotaPaths(const QuotaOptions& options, const std::string& fallback,
                                  const Each& each, const Print& print) {
  Status failures;
  bool any_succeeded = false;
  for (const std::string& path : options.paths.empty() ? std::vector{fallback} : options.paths) {
    const Status status = each(path);
    any_succeeded |= status.ok();
    if (status.ok()) continue;
    failures = failures.ok()
                   ? status
                   : Status::Error(failures.code(), "{}; {}", failures.message(), status.message());
    if (IsTransient(status.code())) break;  // Each further path would wait for the same timeout.
  }
  if (options.cluster.json ? failures.ok() : any_succeeded) print();
  RETURN_IF_ERROR(failures);
  return ExitCode::kOk;
}

Result<ExitCode> RunQuotaSet(const QuotaOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const v1::QuotaChange change, QuotaChangeFrom(options));
  const bool has_several = options.paths.size() > 1;
  std::vector<v1::QuotaStatus> quotas;
  Json rows = Json::array();
  std::string remarks;
  const auto set_one = [&](const std::string& path) -> Status {
    ASSIGN_OR_RETURN(const v1::SetQuotaResponse set, ChangeQuota(options, path, change));
    quotas.push_back(set.quota());
    rows.emplace_back(QuotaJson(set.quota()))["remarks"] = RemarksOn(set);
    for (const std::string& remark : RemarksOn(set)) {
      remarks += fmt::format("{}{}\n", has_several ? Printable(path) + ": " : "", remark);
    }
    return OkStatus();
  };
  return RunForQuotaPaths(options, "", set_one, [&] {
    if (options.cluster.json)
      return PrintJson(has_several ? Json{{"quotas", rows}} : rows.front(), console);
    PrintQuotas(quotas, "", /*json=*/false, console);
    if (options.default_user)
      remarks += "Users under a quota cannot take snapshots, and their snapshot schedules stop.\n";
    console.out << remarks;
  });
}

Result<ExitCode> RunQuotaRm(const QuotaOptions& options, const Console& console) {
  v1::QuotaChange change;
  change.set_remove(true);
  std::vector<std::string> subjects;
  const auto remove_one = [&](const std::string& path) -> Status {
    ASSIGN_OR_RETURN(const v1::SetQuotaResponse removed, ChangeQuota(options, path, change));
    subjects.push_back(SubjectText(removed.quota().subject()));
    return OkStatus();
  };
  return RunForQuotaPaths(options, "", remove_one, [&] {
    if (options.cluster.json) {
      return PrintJson({{"removed", subjects.size() > 1 ? Json(subjects) : Json(subjects.front())}},
                       console);
    }
    for (const std::string& subject : subjects)
      console.out << "removed the quota of " << subject << "\n";
  });
}

Result<ExitCode> RunQuotaLs(const QuotaOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  std::vector<v1::QuotaStatus> quotas;
  v1::ListQuotasRequest request;
  request.set_limit(kQuotasPerPage);
  for (v1::ListQuotasResponse page;; request.set_first(page.next())) {
    RETURN_IF_ERROR(
        ExplainNoQuotas(client.CallLeader("ListQuotas", request, page, Deadline::After(kAskTime))));
    quotas.insert(quotas.end(), page.quotas().begin(), page.quotas().end());
    if (!page.has_next()) break;
  }
  std::ranges::stable_sort(quotas, {}, [](const v1::QuotaStatus& quota) {
    return std::pair(quota.subject().kind(), quota.subject().path());
  });
  PrintQuotas(quotas, "no quotas are set", options.cluster.json, console);
  return ExitCode::kOk;
}

// The leader tells no names, for the directory may lie outside an export. Returns nothing if it is
// above the mount.
std::string LocalPathOf(const v1::QuotaStatus& quota, const std::string& below) {
  std::error_code error;
  const bool is_link = std::filesystem::is_symlink(below, error);
  const std::filesystem::path absolute = std::filesystem::absolute(below, error);
  std::filesystem::path path =
      std::filesystem::canonical(is_link ? absolute.parent_path() : absolute, error);
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountOf(mounts, path.string());
  for (uint32_t level = is_link ? 1 : 0; level < quota.levels_up(); ++level) {
    path = path.parent_path();
  }
  struct stat attributes{};
  const bool is_it = MountOf(mounts, path.string()) == mount &&
                     ::stat(path.c_str(), &attributes) == 0 &&
                     attributes.st_ino == quota.subject().id();
  return is_it ? Printable(path.string()) : "";
}

Result<ExitCode> RunQuotaShow(const QuotaOptions& options, const Console& console) {
  v1::GetQuotasRequest request;
  const std::string first = options.paths.empty() ? "." : Printable(options.paths.front());
  std::string if_none = fmt::format("no quota applies to {}, to you or to your groups",
                                    options.paths.size() > 1 ? "these paths" : first);
  if (options.user || options.group) {
    ASSIGN_OR_RETURN(*request.mutable_owner(), OwnerFrom(options));
    if_none = SubjectText(request.owner()) + " has no quota";
  }
  std::vector<v1::QuotaStatus> quotas;
  std::set<std::tuple<std::string, int, uint64_t>> seen;
  const auto fetch_one = [&](const std::string& path) -> Status {
    ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(path));
    ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::Open(path, file));
    v1::GetQuotasResponse response;
    RETURN_IF_ERROR(mount.Call(v1::FILES_GET_QUOTAS, request, response));
    for (v1::QuotaStatus& quota : *response.mutable_quotas()) {
      v1::QuotaSubject& subject = *quota.mutable_subject();
      if (!seen.emplace(file.mount_source, subject.kind(), subject.id()).second) continue;
      if (subject.kind() == v1::QuotaSubject::DIRECTORY) subject.set_path(LocalPathOf(quota, path));
      quotas.push_back(quota);
    }
    return OkStatus();
  };
  return RunForQuotaPaths(options, ".", fetch_one,
                          [&] { PrintQuotas(quotas, if_none, options.cluster.json, console); });
}

void AddOwnerOptions(CLI::App& verb, QuotaOptions& options) {
  CLI::Option* user = verb.add_option("--user", options.user, "User name or ID");
  verb.add_option("--group", options.group, "Group name or ID")->excludes(user);
}

void AddSubjectOptions(CLI::App& verb, QuotaOptions& options) {
  CLI::Option* directory = verb.add_option("directory", options.paths, "Directories on a mount");
  AddOwnerOptions(verb, options);
  directory->excludes("--user", "--group");
  verb.add_option("--path", options.cluster_path, "Directory path relative to the cluster root")
      ->excludes(directory)
      ->excludes("--user", "--group");
  verb.add_flag("--default-user", options.default_user,
                "The default for users without their own quota, except root")
      ->excludes(directory)
      ->excludes("--user", "--group", "--path");
  verb.add_flag("--default-group", options.default_group,
                "The default for groups without their own quota, except group 0")
      ->excludes(directory)
      ->excludes("--user", "--group", "--path", "--default-user");
}

void AddLimitOptions(CLI::App& verb, QuotaOptions& options) {
  verb.add_option("--bytes", options.bytes, "Hard limit on space: 10G, 10 GiB, 1.5TB, or none");
  verb.add_option("--inodes", options.inodes, "Hard limit on files and directories: 50000, 1M");
  verb.add_option("--soft-bytes", options.soft_bytes,
                  "Soft limit on space, which may be exceeded during the grace period");
  verb.add_option("--soft-inodes", options.soft_inodes, "Soft limit on files and directories");
  verb.add_option("--grace", options.grace, "Grace period: 12h, 30d (default: 7d)");
  verb.footer(
      "Omitted limits are unchanged. Space is the allocated size of one copy, as du(1) reports "
      "it.\n"
      "G and GiB are powers of 1024; GB is a power of 1000. Quotas also apply to root.");
}

}  // namespace

void AddQuotaVerbs(CLI::App& app, Action& chosen) {
  CLI::App& group = *app.add_subcommand("quota", "Manage directory, user and group quotas");
  group.require_subcommand(1);
  auto options = std::make_shared<QuotaOptions>();
  const auto add = [&](const char* name, const char* help, auto run) -> CLI::App& {
    CLI::App& verb = *group.add_subcommand(name, help);
    verb.callback([&chosen, options, run] {
      chosen = [options, run](const Console& console) { return run(*options, console); };
    });
    return verb;
  };
  CLI::App& set = add("set", "Set space or inode limits", RunQuotaSet);
  CLI::App& list = add("ls", "List all quotas and their usage", RunQuotaLs);
  CLI::App& show = add("show", "Show the quotas that apply to a path and to you", RunQuotaShow);
  CLI::App& remove = add("rm", "Remove a quota without deleting any files", RunQuotaRm);
  for (CLI::App* verb : {&set, &remove}) AddSubjectOptions(*verb, *options);
  AddLimitOptions(set, *options);
  for (CLI::App* verb : {&set, &list, &remove}) AddClusterOptions(*verb, options->cluster);
  show.add_option("path", options->paths, "Files or directories on a mount (default: .)");
  AddOwnerOptions(show, *options);
  show.add_flag("--json", options->cluster.json, "Print JSON");
}

}  // namespace cairn
