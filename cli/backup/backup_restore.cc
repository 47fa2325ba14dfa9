// `cairn meta backup restore`, `check` and `confirm`.
#include "cli/backup/backup_restore.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>
#include <utility>

#include "cli/backup/backup_file.h"
#include "cli/output/progress_report.h"
#include "cli/setup/cluster_birth.h"
#include "cli/tls/certificates.h"
#include "cli/usage.h"
#include "cli/verb.h"
#include "common/cluster_version.h"
#include "common/hash.h"

namespace cairn {
namespace {

constexpr Duration kLoadRecordTime = std::chrono::seconds(30);
constexpr Duration kRestorePageTime = std::chrono::seconds(90);
constexpr Duration kLookForDisks = std::chrono::milliseconds(250);

}  // namespace

// The leader reports a file once for each of its layers.
void MergeLayersOfFiles(v1::CheckRestoreResponse& report) {
  std::map<std::pair<uint64_t, std::string>, v1::RestoredFile*> files;
  for (const v1::RestoredFile& layer : std::exchange(*report.mutable_affected_files(), {})) {
    v1::RestoredFile*& file = files[{layer.inode(), layer.path()}];
    if (file == nullptr) file = report.add_affected_files();
    file->set_inode(layer.inode());
    file->set_path(layer.path());
    file->set_chunks(file->chunks() + layer.chunks());
    file->set_missing(file->missing() + layer.missing());
    file->set_truncated(file->truncated() + layer.truncated());
    file->set_changed(file->changed() + layer.changed());
    file->set_unverified(file->unverified() + layer.unverified());
    file->set_grown(file->grown() + layer.grown());
  }
}

Result<v1::CheckRestoreResponse> FetchRestoreReport(AdminClient& client,
                                                    const RestoreOptions& options, bool confirm,
                                                    const Console& console) {
  v1::CheckRestoreRequest request;
  request.set_id(RandomHex(16));
  request.set_confirm(confirm);
  request.mutable_without_disks()->Add(options.without.begin(), options.without.end());
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  std::optional<uint64_t> inodes;  // Only the regular files among them are checked.
  v1::CheckRestoreResponse report;
  while (true) {
    v1::CheckRestoreResponse page;
    RETURN_IF_ERROR(
        client.CallLeader("CheckRestore", request, page, Deadline::After(kRestorePageTime)));
    page.set_files_checked(page.files_checked() + report.files_checked());
    page.set_orphan_chunks(page.orphan_chunks() + report.orphan_chunks());
    page.set_unknown_files(page.unknown_files() + report.unknown_files());
    page.set_set_aside_copies(page.set_aside_copies() + report.set_aside_copies());
    report.MergeFrom(page);
    request.set_page(request.page() + 1);
    if (report.end()) break;
    if (!inodes) inodes = FetchInodeCount(client);
    progress.Show({"checking", "files", report.files_checked(), *inodes, /*may_end_early=*/true});
  }
  MergeLayersOfFiles(report);
  return report;
}

std::string AbsentDisksText(const v1::CheckRestoreResponse& report) {
  std::vector<std::string> names;
  for (const auto& disk : report.absent_disks()) {
    names.push_back(fmt::format("{} on {}", disk.disk(), disk.host()));
  }
  return fmt::format(
      "these disks have not joined: {}; restart their chunkservers, or exclude permanently lost "
      "disks with --without. Then run 'cairn meta backup check' to list the files that lose data; "
      "during a rebuild, run 'cairn meta rebuild' again instead",
      fmt::join(names, ", "));
}

// Only a rebuild finds grown and unknown files.
void PrintAffectedFiles(const v1::CheckRestoreResponse& report, const Console& console) {
  const bool any_grown = std::ranges::any_of(
      report.affected_files(), [](const v1::RestoredFile& file) { return file.grown() > 0; });
  const auto row = [any_grown](std::vector<std::string> cells) {
    if (!any_grown) cells.erase(cells.end() - 2);
    return cells;
  };
  Table table(
      row({"INODE", "CHUNKS", "MISSING", "TRUNCATED", "CHANGED", "UNVERIFIED", "GROWN", "PATH"}));
  for (const v1::RestoredFile& file : report.affected_files()) {
    table.Add(row({std::to_string(file.inode()), std::to_string(file.chunks()),
                   std::to_string(file.missing()), std::to_string(file.truncated()),
                   std::to_string(file.changed()), std::to_string(file.unverified()),
                   std::to_string(file.grown()), file.path().empty() ? "-" : file.path()}),
              file.missing() + file.truncated() > 0 ? Colour::kBad : Colour::kWarning);
  }
  if (!table.empty()) {
    table.Print(console);
    console.out << "MISSING and TRUNCATED chunks read as EIO. CHANGED chunks hold later writes.\n"
                   "UNVERIFIED chunks may be outdated or incomplete.\n";
  }
  if (any_grown)
    console.out << "GROWN chunks contain data appended later, which will be discarded.\n";
  if (report.unknown_files() > 0) {
    console.out << fmt::format(
        "unknown files: {}; they were probably created later and cannot be restored. To salvage "
        "their chunks, copy them before you accept.\n",
        report.unknown_files());
  }
  console.out << fmt::format(
      "files checked: {}; affected: {}; chunks of files that the backup does not have: {}\n",
      report.files_checked(), report.affected_files_size(), report.orphan_chunks());
}

uint64_t CountFilesToAccept(const v1::CheckRestoreResponse& report) {
  return static_cast<uint64_t>(report.affected_files_size()) + report.unknown_files();
}

ExitCode ExitOfRestoreReport(const v1::CheckRestoreResponse& report) {
  const bool whole = report.absent_disks().empty() && CountFilesToAccept(report) == 0;
  return whole ? ExitCode::kOk : ExitCode::kPartial;
}

Result<AdminClient> OpenMetaservers(const std::vector<v1::MetaserverMember>& members,
                                    const RestoreOptions& options) {
  ClusterAccess access;
  for (const v1::MetaserverMember& member : members) {
    access.metaservers.push_back(ChooseAddress(member.address().grpc(), /*allow_unix=*/false));
  }
  access.tls = CertificateFiles(options.cluster.tls_directory, "admin");
  return AdminClient::Open(access);
}

Status AdoptForRestore(AdminClient& client, Birth& birth, uint32_t cluster_version) {
  const v1::GetStatusRequest request;
  const v1::GetStatusResponse type;
  const Survey survey =
      TakeSurvey(client, {"GetStatus", &request, &type}, Deadline::After(kPatientSurveyTime));
  birth.cluster_id = RandomHex(16);
  for (const MemberAnswer& answer : survey) {
    const std::string address = answer.address.ToString();
    if (!answer.answered.ok() || answer.answer == nullptr) {
      return Status::Error(answer.answered.ok() ? ErrorCode::kUnavailable : answer.answered.code(),
                           "a restore needs the metaserver at {}: {}", address,
                           answer.answered.message());
    }
    const auto& status = static_cast<const v1::GetStatusResponse&>(*answer.answer);
    if (!status.cluster_id().empty()) {
      return Status::Error(
          ErrorCode::kWrongCluster,
          "the metaserver at {} belongs to cluster {}; a restore requires empty metaservers. If "
          "the backup is already loaded, continue with 'cairn meta backup check'",
          address, status.cluster_id());
    }
    if (answer.says.max_cluster_version() < cluster_version) {
      return Status::Error(ErrorCode::kNotSupported,
                           "the metaserver at {} is too old to restore this backup; upgrade it",
                           address);
    }
    if (!answer.says.cluster_id().empty()) birth.cluster_id = answer.says.cluster_id();
  }
  ASSIGN_OR_RETURN(const BirthStep step, PlanBirth(birth, /*born_before=*/false, survey));
  if (step.kind == BirthStep::Kind::kWait) return Status(ErrorCode::kUnavailable, step.waits_for);
  for (const v1::MetaserverMember& founder : step.adopt) {
    RETURN_IF_ERROR(AdoptFounder(client, birth, founder, Deadline::After(kChangeTime)));
  }
  for (const v1::MetaserverMember& founder : birth.founders) {
    v1::PrepareUpgradeRequest prepare;
    prepare.set_cluster_id(birth.cluster_id);
    prepare.set_server(founder.server());
    prepare.set_cluster_version(cluster_version);
    v1::PrepareUpgradeResponse prepared;
    RETURN_IF_ERROR(client.CallAt(ChooseAddress(founder.address().grpc(), /*allow_unix=*/false),
                                  "PrepareUpgrade", prepare, prepared,
                                  Deadline::After(kChangeTime)));
  }
  return OkStatus();
}

Status LoadRecord(AdminClient& client, v1::LoadSnapshotRequest& request, uint64_t position,
                  const v1::SnapshotRecord& record) {
  if (record.has_header()) request.set_snapshot_id(record.header().id());
  request.set_position(position);
  *request.mutable_record() = record;
  v1::LoadSnapshotResponse response;
  return client.CallLeader("LoadSnapshot", request, response, Deadline::After(kLoadRecordTime));
}

Result<v1::CheckRestoreResponse> AwaitRestoredDisks(AdminClient& client,
                                                    const RestoreOptions& options,
                                                    const Console& console) {
  const Deadline deadline = Deadline::After(std::chrono::seconds(options.wait_seconds));
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  uint64_t most_absent = 0;
  while (true) {
    ASSIGN_OR_RETURN(v1::CheckRestoreResponse report,
                     FetchRestoreReport(client, options, /*confirm=*/false, console));
    if (report.absent_disks().empty() || deadline.Passed()) return report;
    const auto absent = static_cast<uint64_t>(report.absent_disks_size());
    most_absent = std::max(most_absent, absent);
    progress.Show(
        {"waiting; restart the chunkservers", "disks", most_absent - absent, most_absent});
    std::this_thread::sleep_for(kLookForDisks);
  }
}

namespace {

void PrintRestoreReport(const v1::CheckRestoreResponse& report, const RestoreOptions& options,
                        const Console& console) {
  if (!report.absent_disks().empty()) {
    console.out << AbsentDisksText(report) << "\nnext: cairn meta backup check\n";
    return;
  }
  PrintAffectedFiles(report, console);
  console.out << "next: cairn meta backup confirm";
  if (!options.without.empty()) {
    console.out << fmt::format(" --without {}", fmt::join(options.without, ","));
  }
  if (CountFilesToAccept(report) > 0) console.out << " --accept " << CountFilesToAccept(report);
  console.out << "\n";
}

Status LoadBackupInto(AdminClient& client, const std::string& cluster_id,
                      const RestoreOptions& options, uint64_t records, const Console& console) {
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  v1::LoadSnapshotRequest request;
  request.set_cluster_id(cluster_id);
  const auto load = [&](uint64_t position, const v1::SnapshotRecord& record) {
    progress.Show({"loading the backup", "records", position, records});
    return LoadRecord(client, request, position, record);
  };
  return internal::StatusOf(ReadBackupFile(options.file, load));
}

Result<ExitCode> RestoreBackup(const RestoreOptions& options, const Console& console) {
  Birth birth;
  ASSIGN_OR_RETURN(birth.founders, ParseFounders(options.meta));
  // A damaged file is refused before any metaserver is touched.
  ASSIGN_OR_RETURN(const BackupSummary summary,
                   VerifyBackupFile(options.file, console, options.cluster.json));
  ASSIGN_OR_RETURN(AdminClient client, OpenMetaservers(birth.founders, options));
  const uint32_t saved_version = summary.header.state().cluster_version();
  RETURN_IF_ERROR(AdoptForRestore(client, birth, std::max(saved_version, kRestoreClusterVersion)));
  RETURN_IF_ERROR(LoadBackupInto(client, birth.cluster_id, options, summary.records, console));
  if (!options.cluster.json) {
    console.out << DescribeBackup(options.file, summary) << "\nloaded as cluster "
                << birth.cluster_id << std::endl;
  }
  ASSIGN_OR_RETURN(const auto report, AwaitRestoredDisks(client, options, console));
  if (options.cluster.json) {
    PrintJson({{"cluster_id", birth.cluster_id},
               {"snapshot", BackupJson(options.file, summary)},
               {"check", ToJson(report)}},
              console);
  } else {
    PrintRestoreReport(report, options, console);
  }
  return ExitOfRestoreReport(report);
}

Result<ExitCode> CheckRestore(const RestoreOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  ASSIGN_OR_RETURN(const auto report,
                   FetchRestoreReport(client, options, /*confirm=*/false, console));
  if (options.cluster.json) {
    PrintJsonOf(report, console);
  } else {
    PrintRestoreReport(report, options, console);
  }
  return ExitOfRestoreReport(report);
}

Result<ExitCode> ConfirmRestore(const RestoreOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  ASSIGN_OR_RETURN(auto report, FetchRestoreReport(client, options, /*confirm=*/false, console));
  if (report.absent_disks().empty()) {
    if (CountFilesToAccept(report) != options.accepted_files) {
      return Fail(ErrorCode::kNotEmpty,
                  "affected files: {0}; review them with 'cairn meta backup check', then confirm "
                  "with --accept {0}",
                  CountFilesToAccept(report));
    }
    ASSIGN_OR_RETURN(report, FetchRestoreReport(client, options, /*confirm=*/true, console));
  }
  if (!report.absent_disks().empty()) return Fail(ErrorCode::kBusy, "{}", AbsentDisksText(report));
  if (options.cluster.json) {
    PrintJsonOf(report, console);
    return ExitCode::kOk;
  }
  PrintAffectedFiles(report, console);
  console.out << fmt::format(
      "copies of chunks set aside for a day: {}\n"
      "the cluster is in service; mount it again and save a new backup\n",
      report.set_aside_copies());
  return ExitCode::kOk;
}

void AddRestoreCheckOptions(CLI::App& verb, RestoreOptions& options) {
  AddClusterOptions(verb, options.cluster);
  verb.add_option("--without", options.without,
                  "Exclude these permanently lost disks (comma-separated numbers)")
      ->delimiter(',');
}

}  // namespace

void AddBackupRestoreVerb(CLI::App& backup, Action& chosen) {
  CLI::App& verb = *backup.add_subcommand(
      "restore", "Load a backup into empty metaservers as a new cluster, without modifying chunks");
  auto options = std::make_shared<RestoreOptions>();
  options->cluster.tls_directory = "/etc/cairn/tls";
  verb.add_option("file", options->file, "The backup file")->required();
  verb.add_option("--meta", options->meta, "All metaservers: HOST[:FRAMES_PORT[/GRPC_PORT]],...")
      ->required();
  verb.add_option("--timeout", options->wait_seconds, "Seconds to wait for the chunkservers")
      ->transform(DurationAsNumber())
      ->check(CLI::Range(0, 86400))
      ->capture_default_str();
  verb.add_option("--tls-dir", options->cluster.tls_directory,
                  "Directory containing ca.crt, admin.crt and admin.key")
      ->capture_default_str();
  verb.add_flag("--json", options->cluster.json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RestoreBackup(*options, console); };
  });
}

void AddBackupCheckVerb(CLI::App& backup, Action& chosen) {
  CLI::App& verb =
      *backup.add_subcommand("check", "List files with missing or changed chunks after a restore");
  auto options = std::make_shared<RestoreOptions>();
  AddRestoreCheckOptions(verb, *options);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return CheckRestore(*options, console); };
  });
}

void AddBackupConfirmVerb(CLI::App& backup, Action& chosen) {
  CLI::App& verb = *backup.add_subcommand(
      "confirm", "Permanently assign the disks to a restored cluster and put it into service");
  auto options = std::make_shared<RestoreOptions>();
  AddRestoreCheckOptions(verb, *options);
  verb.add_option("--accept", options->accepted_files,
                  "Accept this many affected files; must match the count from 'check'");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ConfirmRestore(*options, console); };
  });
}

}  // namespace cairn
