// 'cairn export set', 'cairn export ls' and 'cairn export remove'.
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/connection/admin_client.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr uint32_t kDefaultAnonymousId = 65534;

struct ExportOptions {
  ClusterOptions cluster;
  std::string name;
  std::string path;
  bool read_only = false;
  std::string squash = "none";
  std::optional<uint32_t> anonymous_uid;
  std::optional<uint32_t> anonymous_gid;
  bool force = false;
};

const char* SquashName(v1::SquashMode mode) {
  if (mode == v1::SQUASH_NONE) return "none";
  return mode == v1::SQUASH_ROOT ? "root" : "all";
}

std::string SquashText(const v1::Export& rule) {
  if (rule.squash() == v1::SQUASH_NONE) return "none";
  return fmt::format("{} to {}:{}", SquashName(rule.squash()), rule.anonymous_uid(),
                     rule.anonymous_gid());
}

const char* AccessText(const v1::Export& rule) {
  return rule.read_only() ? "read-only" : "read-write";
}

Json ExportJson(const v1::Export& rule) {
  return {{"name", rule.name()},
          {"path", rule.path()},
          {"read_only", rule.read_only()},
          {"squash", SquashName(rule.squash())},
          {"anonuid", rule.anonymous_uid()},
          {"anongid", rule.anonymous_gid()}};
}

Status ExplainOlderLeader(const Status& status) {
  if (status.code() != ErrorCode::kUnimplemented) return status;
  return Status(ErrorCode::kNotSupported,
                "the metaservers run a release without exports: upgrade all servers, then run "
                "'cairn upgrade finalize'");
}

void TellEndedSessions(uint32_t count, const Console& console) {
  if (count == 0) return;
  console.out << fmt::format(
      "ended the session of {} mount{}; files open there now fail with EIO\n", count,
      count == 1 ? "" : "s");
}

Status CheckExportText(std::string_view what, const std::string& text) {
  if (Printable(text) == text) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "the {} of an export must be printable UTF-8",
                       what);
}

Result<v1::Export> ExportFrom(const ExportOptions& options) {
  RETURN_IF_ERROR(CheckExportText("name", options.name));
  RETURN_IF_ERROR(CheckExportText("path", options.path));
  v1::Export rule;
  rule.set_name(options.name);
  rule.set_path(options.path);
  rule.set_read_only(options.read_only);
  if (options.squash != "none") {
    rule.set_squash(options.squash == "root" ? v1::SQUASH_ROOT : v1::SQUASH_ALL);
  } else if (options.anonymous_uid || options.anonymous_gid) {
    return Fail(ErrorCode::kInvalidArgument, "--anonuid and --anongid need --squash root or all");
  }
  rule.set_anonymous_uid(options.anonymous_uid.value_or(kDefaultAnonymousId));
  rule.set_anonymous_gid(options.anonymous_gid.value_or(kDefaultAnonymousId));
  return rule;
}

Result<ExitCode> RunExportSet(const ExportOptions& options, const Console& console) {
  v1::SetExportRequest request;
  ASSIGN_OR_RETURN(*request.mutable_rule(), ExportFrom(options));
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::SetExportResponse response;
  RETURN_IF_ERROR(ExplainOlderLeader(
      client.CallLeader("SetExport", request, response, Deadline::After(kChangeTime))));
  const v1::Export& rule = response.rule();
  // If an answer was lost, the first attempt may have made the change.
  const bool changed = response.changed() || client.repeated();
  if (options.cluster.json) {
    Json answer = ExportJson(rule);
    answer["changed"] = changed;
    answer["ended_sessions"] = response.ended_sessions();
    PrintJson(answer, console);
    return ExitCode::kOk;
  }
  console.out << fmt::format("{} may mount {} ({}, squash {}){}\n", rule.name(), rule.path(),
                             AccessText(rule), SquashText(rule), changed ? "" : ", unchanged");
  if (response.first()) {
    console.out << "this is the first export: client certificates without one are refused now\n";
  }
  TellEndedSessions(response.ended_sessions(), console);
  return ExitCode::kOk;
}

Result<ExitCode> RunExportRemove(const ExportOptions& options, const Console& console) {
  RETURN_IF_ERROR(CheckExportText("name", options.name));
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::RemoveExportRequest request;
  request.set_name(options.name);
  request.set_force(options.force);
  v1::RemoveExportResponse response;
  const Status status =
      client.CallLeader("RemoveExport", request, response, Deadline::After(kChangeTime));
  const bool removed_by_lost_attempt = status.code() == ErrorCode::kNotFound && client.repeated();
  if (!removed_by_lost_attempt) RETURN_IF_ERROR(ExplainOlderLeader(status));
  if (options.cluster.json) {
    PrintJson({{"removed", options.name},
               {"last", response.last()},
               {"ended_sessions", response.ended_sessions()}},
              console);
    return ExitCode::kOk;
  }
  console.out << "removed the export of " << options.name << "\n";
  if (response.last()) {
    console.out << "no exports remain: every client certificate may mount everything\n";
  }
  TellEndedSessions(response.ended_sessions(), console);
  return ExitCode::kOk;
}

Result<std::vector<v1::ExportStatus>> FetchExports(const ClusterOptions& options) {
  std::vector<v1::ExportStatus> exports;
  v1::ListExportsRequest request;
  for (;;) {
    v1::ListExportsResponse page;
    const Result<bool> asked = AskCluster(options, "ListExports", request, page);
    if (!asked) return Fail(ExplainOlderLeader(asked.error()));
    exports.insert(exports.end(), page.exports().begin(), page.exports().end());
    if (!page.more() || page.exports().empty()) return exports;
    request.set_after(exports.back().rule().name());
  }
}

Result<ExitCode> RunExportLs(const ExportOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::vector<v1::ExportStatus> exports, FetchExports(options.cluster));
  Table table({"NAME", "PATH", "ACCESS", "SQUASH", "DIRECTORY"});
  Json list = Json::array();
  for (const v1::ExportStatus& status : exports) {
    const v1::Export& rule = status.rule();
    table.Add({rule.name(), rule.path(), AccessText(rule), SquashText(rule), status.directory()},
              status.directory() == "ok" ? Colour::kNone : Colour::kWarning);
    Json entry = ExportJson(rule);
    entry["directory"] = status.directory();
    list.push_back(entry);
  }
  if (options.cluster.json) {
    PrintJson({{"exports", list}}, console);
  } else if (table.empty()) {
    console.out << "no exports: every client certificate may mount everything\n";
  } else {
    table.Print(console);
  }
  return ExitCode::kOk;
}

void AddExportSetOptions(CLI::App& verb, ExportOptions& options) {
  verb.add_option("--path", options.path, "Directory to export, as a path from the cluster root")
      ->required();
  verb.add_flag("--ro", options.read_only, "Export read-only");
  verb.add_option("--squash", options.squash,
                  "Users to map to the anonymous user: none (default), root or all")
      ->check(CLI::IsMember({"none", "root", "all"}));
  const CLI::Range ids(uint32_t{0}, UINT32_MAX - 1);
  verb.add_option("--anonuid", options.anonymous_uid, "Anonymous user ID (default: 65534)")
      ->check(ids);
  verb.add_option("--anongid", options.anonymous_gid, "Anonymous group ID (default: 65534)")
      ->check(ids);
  verb.footer(
      "Replaces any existing export of that name. Once a cluster has an export, client "
      "certificates\n"
      "without one are refused. Mounts whose permissions change lose their open files.");
}

}  // namespace

void AddExportVerbs(CLI::App& app, Action& chosen) {
  CLI::App& group = *app.add_subcommand("export", "Control what each client certificate may mount");
  group.require_subcommand(1);
  auto options = std::make_shared<ExportOptions>();
  const auto add = [&](const char* name, const char* help, auto run) -> CLI::App& {
    CLI::App& verb = *group.add_subcommand(name, help);
    AddClusterOptions(verb, options->cluster);
    verb.callback([&chosen, options, run] {
      chosen = [options, run](const Console& console) { return run(*options, console); };
    });
    return verb;
  };
  CLI::App& set = add("set", "Allow a client certificate to mount one directory", RunExportSet);
  add("ls", "List the exports", RunExportLs);
  CLI::App& remove = add("remove", "Remove the export of a client certificate", RunExportRemove);
  for (CLI::App* verb : {&set, &remove}) {
    verb->add_option("name", options->name, "The name given to 'cairn tls issue client'")
        ->required();
  }
  AddExportSetOptions(set, *options);
  remove.add_flag("--force", options->force,
                  "Remove the last export, which lets every client certificate mount everything");
}

}  // namespace cairn
