#include "chunkserver/failed_disks.h"

#include <chrono>
#include <utility>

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
    LOG_WARN("replacing a corrupt backup of the disk identity reason={}", spare.error());
    ++count;
  }
  const auto mark = LoadFile(files, fmt::format("{}/index/{}", directory, kSyncedMarkName));
  if (mark.has_value() && !DecodeSyncedMark(*mark)) ++count;
  return count;
}

std::optional<IdentityFile> LoadIdentityOrSpare(FileSystem& files, const std::string& directory) {
  Result<IdentityFile> file = LoadIdentityFile(files, directory);
  if (!file.has_value()) file = LoadIdentityFile(files, SpareDirectory(directory));
  if (!file.has_value() || file->role != kChunkserverRole) return std::nullopt;
  return *std::move(file);
}

bool ReportClosedDisk(MetaserverCaller& metaserver, const IdentityFile& disk, const Status& cause,
                      const v1::Endpoint& frames) {
  if (cause.code() == ErrorCode::kInUse || disk.format < kFaultRecordsClusterVersion) return true;
  v1::JoinRequest report;
  report.set_cluster_id(disk.identity.cluster_id);
  report.set_server(disk.identity.server.value);
  report.set_disk_uuid(disk.disk_uuid);
  report.set_incarnation(disk.incarnation.value);
  report.set_boot_id(BootId());
  report.set_host(frames.host());
  *report.mutable_frames() = frames;
  report.set_max_cluster_version(kMaxClusterVersion);
  report.set_paused(cause.code() == ErrorCode::kShortage);
  report.set_failure(Printable(report.paused() ? cause.message() : cause.ToString()));
  v1::JoinResponse unused;
  const Deadline deadline = Deadline::After(kFailureReportWait);
  return !IsTransient(metaserver.Call("/cairn.v1.Cluster/Join", report, unused, deadline).code());
}

}  // namespace cairn
