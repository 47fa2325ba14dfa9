#include "cli/backup/backup_file.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "cli/backup/backup_format.h"
#include "cli/output/progress_report.h"
#include "cli/output/quantities.h"
#include "common/printable.h"

namespace cairn {

Result<BackupSummary> ReadBackupFile(
    const std::string& path,
    const std::function<Status(uint64_t, const v1::SnapshotRecord&)>& visit) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0) return Fail(Status::FromErrno(errno, path));
  if (!S_ISREG(status.st_mode)) {
    return Fail(ErrorCode::kInvalidArgument, "{} is not a regular file", path);
  }
  std::ifstream in(path, std::ios::binary);
  if (!in) return Fail(Status::FromErrno(errno, path));
  BackupDecoder decoder(in);
  BackupSummary summary;
  summary.size_bytes = static_cast<uint64_t>(status.st_size);
  while (true) {
    const Result<v1::SnapshotRecord> record = decoder.Next();
    if (!record) return Fail(record.error().code(), "{}: {}", path, record.error().message());
    if (visit) RETURN_IF_ERROR(visit(summary.records, *record));
    ++summary.records;
    if (record->has_header()) summary.header = record->header();
    if (!record->has_end()) continue;
    summary.rows = record->end();
    return summary;
  }
}

Result<BackupSummary> VerifyBackupFile(const std::string& path, const Console& console, bool json) {
  const SystemClock clock;
  ProgressReport progress(console, clock, json);
  std::error_code ignored;  // Reading the file reports it.
  ProgressStep step{"verifying", "bytes", 0, std::filesystem::file_size(path, ignored)};
  return ReadBackupFile(path, [&](uint64_t, const v1::SnapshotRecord& record) {
    step.done += record.ByteSizeLong();
    progress.Show(step);
    return OkStatus();
  });
}

std::string DescribeBackup(const std::string& path, const BackupSummary& summary) {
  const v1::StateRecord& state = summary.header.state();
  const int64_t seconds = summary.header.time().seconds();
  return fmt::format("{}: backup of cluster {} at {}, {}, {}", path, Printable(state.cluster_id()),
                     LocalTime(seconds), CountText(state.inode_count(), "inode"),
                     FormatBytes(summary.size_bytes));
}

Json BackupJson(const std::string& path, const BackupSummary& summary) {
  const v1::StateRecord& state = summary.header.state();
  return {{"file", Printable(path)},
          {"cluster_id", state.cluster_id()},
          {"time", std::to_string(summary.header.time().seconds())},
          {"inodes", std::to_string(state.inode_count())},
          {"rows", std::to_string(summary.rows)},
          {"bytes", std::to_string(summary.size_bytes)}};
}

}  // namespace cairn
