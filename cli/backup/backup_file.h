// Reads a saved backup from its file, and describes it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cairn/v1/backup.pb.h"
#include "cli/output/output.h"
#include "common/status.h"

namespace cairn {

struct BackupSummary {
  v1::SnapshotHeader header;
  uint64_t records = 0;
  uint64_t rows = 0;
  uint64_t size_bytes = 0;
};

// Verifies the whole file. `visit`, if given, gets each verified record and its position.
Result<BackupSummary> ReadBackupFile(
    const std::string& path,
    const std::function<Status(uint64_t, const v1::SnapshotRecord&)>& visit = nullptr);

// Verifies the whole file, and shows the progress.
Result<BackupSummary> VerifyBackupFile(const std::string& path, const Console& console, bool json);

// One line, without its line feed.
std::string DescribeBackup(const std::string& path, const BackupSummary& summary);
Json BackupJson(const std::string& path, const BackupSummary& summary);

}  // namespace cairn
