// `cairn meta rebuild`: a restore whose backup is the directory of a stopped metaserver.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/backup/backup_restore.h"
#include "cli/backup/exported_directory.h"
#include "cli/output/progress_report.h"
#include "cli/output/quantities.h"
#include "cli/usage.h"
#include "cli/verb.h"
#include "common/cluster_version.h"
#include "common/printable.h"
#include "common/retired_mark.h"

namespace cairn {
namespace {

// Metaservers of older releases load the backup, but tell no former member of it.
constexpr uint32_t kRebuildProgramVersion = 3;

struct RebuildOptions {
  std::string directory;
  RestoreOptions restore;
  std::optional<uint64_t> accepted_files;
};

std::string DescribeOrigin(const std::string& directory, const v1::SnapshotHeader& header) {
  const v1::StateRecord& state = header.state();
  std::string text = fmt::format(
      "{}: metaserver {} of cluster {}, term {}, entry {}, {}, last changed {}\n", directory,
      header.origin().server(), Printable(state.cluster_id()), state.applied_term(),
      state.applied_index(), CountText(state.inode_count(), "inode"),
      header.has_time() ? LocalTime(header.time().seconds()) : "at an unknown time");
  if (!header.origin().damage().empty()) {
    text += fmt::format("the directory is corrupt and is used only up to that entry: {}\n",
                        header.origin().damage());
  }
  if (header.origin().unapplied_entries() > 0) {
    text += fmt::format("unapplied log entries treated as committed: {}\n",
                        header.origin().unapplied_entries());
  }
  return text;
}

Json OriginJson(const std::string& directory, const v1::SnapshotHeader& header) {
  const v1::StateRecord& state = header.state();
  return {{"directory", Printable(directory)},
          {"cluster_id", state.cluster_id()},
          {"server", header.origin().server()},
          {"term", std::to_string(state.applied_term())},
          {"entry", std::to_string(state.applied_index())},
          {"inodes", std::to_string(state.inode_count())},
          {"time", std::to_string(header.time().seconds())},
          {"unapplied_entries", std::to_string(header.origin().unapplied_entries())},
          {"damage", header.origin().damage()}};
}

Result<ExitCode> DescribeDirectory(const RebuildOptions& options, const Console& console) {
  const bool json = options.restore.cluster.json;
  RETURN_IF_ERROR(CheckNotRetired(PosixFiles(), options.directory));
  ASSIGN_OR_RETURN(const auto source, ExportedDirectory::Make(options.directory, console, json));
  if (json) {
    PrintJson({{"source", OriginJson(options.directory, source.header())}}, console);
  } else {
    console.out << DescribeOrigin(options.directory, source.header())
                << "if you have several directories, use the one with the highest term, then the "
                   "highest entry\nnext: the same command with --meta\n";
  }
  return ExitCode::kOk;
}

// A member that still runs may know more than the directory, and may even be serving.
Status CheckNoOldMemberRuns(const Survey& survey, const std::string& old_cluster) {
  for (const MemberAnswer& answer : survey) {
    if (answer.says.cluster_id() != old_cluster) continue;
    return Status::Error(ErrorCode::kBusy,
                         "metaserver {} of the old cluster is still running at {}. If you can "
                         "restore quorum, no rebuild is needed. Otherwise stop it, move its "
                         "directory aside, and rebuild from the newest directory",
                         answer.says.server(), answer.address.ToString());
  }
  return OkStatus();
}

// One run of the verb. It finds out how far an earlier run has come, and goes on from there.
class Rebuild {
 public:
  Rebuild(const RebuildOptions& options, const Console& console, AdminClient& client,
          const ExportedDirectory& source, Birth birth)
      : options_(options),
        console_(console),
        client_(client),
        source_(source),
        birth_(std::move(birth)) {}

  // `survey` has the answers of the new metaservers to GetStatus.
  Result<ExitCode> Run(const Survey& survey);

 private:
  const std::string& old_cluster() const { return source_.header().state().cluster_id(); }
  Status CheckOldGroupIsDown(const Survey& survey) const;
  Status Load(const MemberAnswer& best);
  Result<ExitCode> CompareAndConfirm();
  void PrintLosses(const v1::CheckRestoreResponse& report) const;
  bool KeepsAnOldAddress() const;
  void RetireDirectory() const;
  void PrintOutcome(const v1::CheckRestoreResponse& report, bool confirmed) const;
  void Say(const std::string& text) const {
    if (!options_.restore.cluster.json) console_.out << text << std::flush;
  }

  const RebuildOptions& options_;
  const Console& console_;
  AdminClient& client_;
  const ExportedDirectory& source_;
  Birth birth_;
};

Status Rebuild::CheckOldGroupIsDown(const Survey& survey) const {
  RETURN_IF_ERROR(CheckNoOldMemberRuns(survey, old_cluster()));
  const auto& members = source_.header().origin().members();
  if (members.empty()) return OkStatus();
  ASSIGN_OR_RETURN(AdminClient old,
                   OpenMetaservers({members.begin(), members.end()}, options_.restore));
  return CheckNoOldMemberRuns(TakeSurvey(old, {}, Deadline::After(kPatientSurveyTime)),
                              old_cluster());
}

Status Rebuild::Load(const MemberAnswer& best) {
  const bool is_loaded =
      !static_cast<const v1::GetStatusResponse&>(*best.answer).cluster_id().empty();
  if (!is_loaded) {
    const uint32_t version = source_.header().state().cluster_version();
    RETURN_IF_ERROR(AdoptForRestore(client_, birth_, std::max(version, kRestoreClusterVersion)));
  }
  const SystemClock clock;
  ProgressReport progress(console_, clock, options_.restore.cluster.json);
  v1::LoadSnapshotRequest request;
  request.set_cluster_id(birth_.cluster_id);
  return source_.Read([&](uint64_t position, const v1::SnapshotRecord& record) {
    // The header alone shows whether the metaservers hold this backup or another one.
    if (is_loaded && position > 0) return OkStatus();
    progress.Show({"loading the metadata", "records", position, source_.records()});
    return LoadRecord(client_, request, position, record);
  });
}

void Rebuild::PrintLosses(const v1::CheckRestoreResponse& report) const {
  if (options_.restore.cluster.json) return;
  PrintAffectedFiles(report, console_);
  if (source_.header().origin().members_size() < 2) return;
  Say(
      fmt::format("Changes that other metaservers committed after entry {} are missing. The disk "
                  "check cannot detect\nlost changes to names, attributes and small files, or "
                  "appends within a file's last 4 KiB.\n",
                  source_.header().state().applied_index()));
  if (!options_.restore.without.empty()) {
    Say(
        fmt::format("Overwrites and new files that only reached disks {} are lost, and are not "
                    "listed.\n",
                    fmt::join(options_.restore.without, ",")));
  }
  if (!KeepsAnOldAddress()) {
    Say("The new group uses none of the old addresses, so it cannot fence the old metaservers. "
        "Make sure that they remain stopped.\n");
  }
}

bool Rebuild::KeepsAnOldAddress() const {
  const auto where = [](const v1::MetaserverMember& member) {
    return std::pair(member.address().frames().host(), member.address().frames().port());
  };
  const auto& old = source_.header().origin().members();
  return std::ranges::find_first_of(birth_.founders, old, {}, where, where) !=
         birth_.founders.end();
}

// The last sound directory may be read-only, so a mark that cannot be written is only a warning.
void Rebuild::RetireDirectory() const {
  const Status marked = MarkRetired(PosixFiles(), options_.directory, birth_.cluster_id);
  if (marked.ok()) return;
  console_.err << fmt::format(
      "cairn: cannot mark {} as retired; never start a metaserver on it: {}\n", options_.directory,
      marked.message());
}

void Rebuild::PrintOutcome(const v1::CheckRestoreResponse& report, bool confirmed) const {
  if (!options_.restore.cluster.json) return;
  PrintJson({{"source", OriginJson(options_.directory, source_.header())},
             {"cluster_id", birth_.cluster_id},
             {"check", ToJson(report)},
             {"accept", CountFilesToAccept(report)},
             {"confirmed", confirmed}},
            console_);
}

Result<ExitCode> Rebuild::CompareAndConfirm() {
  ASSIGN_OR_RETURN(auto report, AwaitRestoredDisks(client_, options_.restore, console_));
  if (!report.absent_disks().empty()) {
    Say(AbsentDisksText(report) + "\nnext: the same command again\n");
    PrintOutcome(report, /*confirmed=*/false);
    return ExitCode::kPartial;
  }
  PrintLosses(report);
  const uint64_t count = CountFilesToAccept(report);
  if (!options_.accepted_files) {
    Say(fmt::format("no chunk has been changed; next: the same command with --accept {}\n", count));
    PrintOutcome(report, /*confirmed=*/false);
    return ExitOfRestoreReport(report);
  }
  if (*options_.accepted_files != count) {
    return Fail(ErrorCode::kNotEmpty,
                "affected and unknown files: {0}; review the list, then continue with --accept {0}",
                count);
  }
  // The mark comes first, or an interruption would leave the old group complete.
  RetireDirectory();
  ASSIGN_OR_RETURN(report, FetchRestoreReport(client_, options_.restore, true, console_));
  if (!report.absent_disks().empty()) return Fail(ErrorCode::kBusy, "{}", AbsentDisksText(report));
  Say("the cluster is in service, and the old metaservers are retired; mount it again\n");
  PrintOutcome(report, /*confirmed=*/true);
  return ExitCode::kOk;
}

Result<ExitCode> Rebuild::Run(const Survey& survey) {
  RETURN_IF_ERROR(CheckOldGroupIsDown(survey));
  Say(DescribeOrigin(options_.directory, source_.header()));
  const MemberAnswer& best = *BestOf(survey);
  birth_.cluster_id = best.says.cluster_id();
  RETURN_IF_ERROR(CheckNotRetired(PosixFiles(), options_.directory, birth_.cluster_id));
  const Status loaded = Load(best);
  const bool is_replaced = std::ranges::count(best.says.replaced_clusters(), old_cluster()) > 0;
  if (loaded.code() == ErrorCode::kWrongCluster && is_replaced) {
    RetireDirectory();
    Say(fmt::format(
        "cluster {} already owns the disks, so nothing was loaded; this directory is retired\n",
        birth_.cluster_id));
    PrintOutcome({}, /*confirmed=*/true);
    return ExitCode::kOk;
  }
  RETURN_IF_ERROR(loaded);
  Say(fmt::format("loaded as cluster {}\n", birth_.cluster_id));
  return CompareAndConfirm();
}

// On success BestOf() finds a metaserver that has answered GetStatus.
Result<Survey> SurveyNewMetaservers(AdminClient& client) {
  const v1::GetStatusRequest request;
  const v1::GetStatusResponse type;
  ASSIGN_OR_RETURN(Answers answers, AskBest(client, {"GetStatus", &request, &type},
                                            Deadline::After(kPatientSurveyTime)));
  for (const MemberAnswer& answer : answers.survey) {
    if (!answer.status.ok() || !answer.says.cluster_id().empty()) continue;
    if (answer.says.max_cluster_version() >= kRebuildProgramVersion) continue;
    return Fail(ErrorCode::kNotSupported, "the metaserver at {} is too old to rebuild; upgrade it",
                answer.address.ToString());
  }
  return std::move(answers.survey);
}

Result<ExitCode> RebuildGroup(const RebuildOptions& options, const Console& console) {
  if (options.restore.meta.empty()) return DescribeDirectory(options, console);
  Birth birth;
  ASSIGN_OR_RETURN(birth.founders, ParseFounders(options.restore.meta));
  ASSIGN_OR_RETURN(AdminClient client, OpenMetaservers(birth.founders, options.restore));
  // A wrong address or certificate is told before the long work, which makes the answers stale.
  RETURN_IF_ERROR(SurveyNewMetaservers(client));
  ASSIGN_OR_RETURN(const auto source, ExportedDirectory::Make(options.directory, console,
                                                              options.restore.cluster.json));
  ASSIGN_OR_RETURN(const Survey survey, SurveyNewMetaservers(client));
  return Rebuild(options, console, client, source, std::move(birth)).Run(survey);
}

}  // namespace

void AddMetaRebuildVerb(CLI::App& meta, Action& chosen) {
  CLI::App& verb = *meta.add_subcommand(
      "rebuild", "Rebuild the metaserver group from the data directory of one stopped metaserver");
  auto options = std::make_shared<RebuildOptions>();
  RestoreOptions& restore = options->restore;
  restore.cluster.tls_directory = "/etc/cairn/tls";
  verb.add_option("directory", options->directory, "The data directory, on this host")->required();
  CLI::Option* group =
      verb.add_option("--meta", restore.meta,
                      "Empty metaservers to load: HOST[:FRAMES_PORT[/GRPC_PORT]],...; if omitted, "
                      "only describe the directory");
  verb.add_option(
          "--accept", options->accepted_files,
          "Complete the rebuild irreversibly; must match the number of affected and unknown files")
      ->needs(group);
  verb.add_option("--without", restore.without,
                  "Exclude these permanently lost disks (comma-separated numbers)")
      ->delimiter(',')
      ->needs(group);
  verb.add_option("--timeout", restore.wait_seconds, "Seconds to wait for the chunkservers")
      ->transform(DurationAsNumber())
      ->check(CLI::Range(0, 86400))
      ->capture_default_str();
  verb.add_option("--tls-dir", restore.cluster.tls_directory,
                  "Directory containing ca.crt, admin.crt and admin.key")
      ->capture_default_str();
  verb.add_flag("--json", restore.cluster.json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RebuildGroup(*options, console); };
  });
}

}  // namespace cairn
