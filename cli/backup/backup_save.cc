// `cairn meta backup save` and `verify`.
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "cli/backup/backup_file.h"
#include "cli/backup/backup_format.h"
#include "cli/connection/admin_client.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "cli/verb.h"
#include "common/file.h"
#include "common/hash.h"

namespace cairn {
namespace {

constexpr Duration kSaveRecordTime = std::chrono::seconds(30);
constexpr Duration kShowWaitEvery = std::chrono::milliseconds(250);

struct BackupFileOptions {
  ClusterOptions cluster;
  std::string file;
};

// A mistyped name must not destroy another file, nor put a file in the place of a device.
Status CheckSaveTarget(const std::string& path) {
  std::error_code ignored;
  const auto status = std::filesystem::symlink_status(path, ignored);
  if (path.empty() || path == "-") {
    return Status(ErrorCode::kInvalidArgument, "specify a file name for the backup");
  }
  if (!std::filesystem::exists(status)) return OkStatus();
  if (std::filesystem::is_regular_file(status)) {
    std::string magic(kBackupMagic.size(), '\0');
    std::ifstream(path, std::ios::binary).read(magic.data(), std::ssize(magic));
    if (magic == kBackupMagic || std::filesystem::is_empty(path, ignored)) return OkStatus();
  }
  return Status::Error(ErrorCode::kNotEmpty,
                       "{} exists and is not a backup file; choose another name", path);
}

// The first record comes when the leases of the chunkservers have run out. Returns false if the
// wait is interrupted.
bool AwaitLeases(Duration wait, const Interruption& interruption, ProgressReport& progress) {
  const auto seconds = [](Duration time) {
    return static_cast<uint64_t>(std::chrono::ceil<std::chrono::seconds>(time).count());
  };
  const Deadline end = Deadline::After(wait);
  while (!interruption.Rest(std::min(kShowWaitEvery, end.Left()))) {
    if (end.Passed()) return true;
    progress.Show(
        {"waiting for leases", "seconds", seconds(wait) - seconds(end.Left()), seconds(wait)});
  }
  return false;
}

Status FetchBackupInto(AdminClient& client, File& file, const Interruption& interruption,
                       const Console& console, bool json) {
  const SystemClock clock;
  ProgressReport progress(console, clock, json);
  ProgressStep step{"saving", "rows"};
  v1::SaveSnapshotRequest request;
  request.set_id(RandomHex(16));
  BackupEncoder encoder;
  uint64_t offset = 0;
  Deadline deadline = Deadline::After(kSaveRecordTime);
  v1::SaveSnapshotResponse response;
  while (!response.record().has_end()) {
    const Duration wait = std::chrono::milliseconds(response.wait_ms());
    if (!AwaitLeases(std::min(wait, deadline.Left()), interruption, progress)) {
      return Status(ErrorCode::kCancelled, "interrupted; nothing was saved");
    }
    const Status fetched = client.CallLeader("SaveSnapshot", request, response, deadline);
    if (fetched.code() == ErrorCode::kUnimplemented) {
      return Status(fetched.code(),
                    "the metaserver leader is too old to save a backup; upgrade it");
    }
    RETURN_IF_ERROR(fetched);
    if (!response.has_record()) continue;
    const std::string bytes = encoder.Encode(response.record());
    RETURN_IF_ERROR(file.Write(offset, std::as_bytes(std::span(bytes))));
    offset += bytes.size();
    // Most rows are inodes and their names.
    if (response.record().has_header()) {
      step.total = 2 * response.record().header().state().inode_count();
    }
    step.done += static_cast<uint64_t>(response.record().block().rows_size());
    progress.Show(step);
    request.set_position(request.position() + 1);
    deadline = Deadline::After(kSaveRecordTime);
  }
  return file.Sync();
}

// The file gets its name only after it has been synced and read back.
Result<BackupSummary> SaveBackupVia(AdminClient& client, const std::string& temporary,
                                    const BackupFileOptions& options, const Console& console) {
  const std::string& path = options.file;
  const bool json = options.cluster.json;
  const Interruption interruption;
  FileSystem& files = PosixFiles();
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(temporary, OpenMode::kReadWrite));
  RETURN_IF_ERROR(FetchBackupInto(client, *file, interruption, console, json));
  ASSIGN_OR_RETURN(BackupSummary summary, VerifyBackupFile(temporary, console, json));
  RETURN_IF_ERROR(files.Rename(temporary, path));
  const std::string directory = std::filesystem::path(path).parent_path();
  RETURN_IF_ERROR(files.SyncDirectory(directory.empty() ? "." : directory));
  return summary;
}

void PrintBackup(const BackupFileOptions& options, const BackupSummary& summary,
                 const Console& console) {
  if (options.cluster.json) return PrintJson(BackupJson(options.file, summary), console);
  console.out << DescribeBackup(options.file, summary) << "\n";
}

Result<ExitCode> SaveBackup(const BackupFileOptions& options, const Console& console) {
  RETURN_IF_ERROR(CheckSaveTarget(options.file));
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  // mkstemp gives mode 0600, which suits a file with all names and the contents of small files.
  std::string temporary = options.file + ".partial-XXXXXX";
  const Descriptor created(::mkstemp(temporary.data()));
  if (!created.is_open()) return Fail(Status::FromErrno(errno, options.file));
  const auto summary = SaveBackupVia(client, temporary, options, console);
  if (!summary) {
    ::unlink(temporary.c_str());
    return Fail(summary.error());
  }
  PrintBackup(options, *summary, console);
  return ExitCode::kOk;
}

Result<ExitCode> VerifyBackup(const BackupFileOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const BackupSummary summary,
                   VerifyBackupFile(options.file, console, options.cluster.json));
  PrintBackup(options, summary, console);
  return ExitCode::kOk;
}

}  // namespace

void AddBackupSaveVerb(CLI::App& backup, Action& chosen) {
  CLI::App& verb =
      *backup.add_subcommand("save", "Save a point-in-time metadata backup of a running cluster");
  auto options = std::make_shared<BackupFileOptions>();
  verb.add_option("file", options->file, "Output file; an existing backup is replaced")->required();
  AddClusterOptions(verb, options->cluster);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return SaveBackup(*options, console); };
  });
}

void AddBackupVerifyVerb(CLI::App& backup, Action& chosen) {
  CLI::App& verb = *backup.add_subcommand(
      "verify", "Verify the checksums of a backup file offline and print a summary");
  auto options = std::make_shared<BackupFileOptions>();
  verb.add_option("file", options->file, "The backup file")->required();
  verb.add_flag("--json", options->cluster.json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return VerifyBackup(*options, console); };
  });
}

}  // namespace cairn
