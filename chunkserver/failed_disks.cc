#include "chunkserver/failed_disks.h"

#include <chrono>

#include "common/backoff.h"
#include "common/cluster_version.h"
#include "common/data_directory.h"
#include "common/leveldb_log.h"
#include "common/logging.h"
#include "common/printable.h"
#include "common/synced_mark_file.h"

namespace cairn {
namespace {

constexpr Duration kFailureReportWait = std::chrono::seconds(2);
constexpr Duration kFailureReportRetry = std::chrono::seconds(1);
constexpr Duration kFailureReportPeriod = std::chrono::seconds(10);

std::string SpareDirectory(const std::string& directory) {
  return directory + "/spare";
}

}  // namespace

Status KeepSpareIdentity(FileSystem& files, const std::string& directory) {
  const std::string spare = SpareDirectory(directory);
  ASSIGN_OR_RETURN(const IdentityFile own, LoadIdentityFile(files, directory));
  const Result<IdentityFile> kept = LoadIdentityFile(files, spare);
  if (kept.has_value() && kept->disk_uuid == own.disk_uuid &&
      kept->identity.cluster_id == own.identity.cluster_id) {
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string text, LoadFile(files, directory + "/identity"));
  RETURN_IF_ERROR(files.MakeDirectory(spare));
  return ReplaceFile(files, spare + "/identity", text);
}

uint64_t CountDamagedSideFiles(FileSystem& files, const std::string& directory) {
  uint64_t count = 0;
  const Result<IdentityFile> spare = LoadIdentityFile(files, SpareDirectory(directory));
  if (!spare.has_value() && spare.error().code() != ErrorCode::kNotFound) {
    LOG_WARN("a damaged spare identity will be replaced reason={}", spare.error());
    ++count;
  }
  const auto mark = LoadFile(files, fmt::format("{}/index/{}", directory, kSyncedMarkName));
  if (mark.has_value() && !DecodeSyncedMark(*mark)) ++count;
  return count;
}

void FailedDisks::Add(FileSystem& files, const std::string& directory, const Status& cause,
                      const v1::Endpoint& frames) {
  Result<IdentityFile> file = LoadIdentityFile(files, directory);
  if (!file.has_value()) file = LoadIdentityFile(files, SpareDirectory(directory));
  if (cause.code() == ErrorCode::kBusy || !file.has_value() || file->role != kChunkserverRole ||
      file->format < kFaultRecordsClusterVersion) {
    return;
  }
  v1::JoinRequest& report = reports_.emplace_back();
  report.set_cluster_id(file->identity.cluster_id);
  report.set_server(file->identity.server.value);
  report.set_disk_uuid(file->disk_uuid);
  report.set_incarnation(file->incarnation.value);
  report.set_boot_id(BootId());
  report.set_host(frames.host());
  *report.mutable_frames() = frames;
  report.set_max_cluster_version(kMaxClusterVersion);
  report.set_failure(Printable(cause.ToString()));
}

bool FailedDisks::Report() {
  const Deadline deadline = Deadline::After(kFailureReportWait);
  for (const v1::JoinRequest& report : reports_) {
    v1::JoinResponse unused;
    const Status sent = metaserver_.Call("/cairn.v1.Cluster/Join", report, unused, deadline);
    if (IsTransient(sent.code())) return false;
  }
  return true;
}

void FailedDisks::Start() {
  if (reports_.empty()) return;
  thread_.Start("failed-disks", kFailureReportRetry, [this] {
    thread_.SetPeriod(Report() ? kFailureReportPeriod : kFailureReportRetry);
  });
}

}  // namespace cairn
