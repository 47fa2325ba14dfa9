#include "common/leveldb_recovery.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "common/file_presence.h"
#include "common/leveldb_log.h"
#include "common/logging.h"
#include "common/synced_mark_file.h"

namespace cairn {
namespace {

bool CrashExplains(LogTail tail, bool unclean_boot) {
  return tail != LogTail::kDamaged && (tail != LogTail::kTorn || unclean_boot);
}

// LevelDB makes a manifest before CURRENT, and every other file after it.
bool ShowsUsedDatabase(std::string_view name) {
  return name.ends_with(".log") || name.ends_with(".ldb") || name == kSyncedMarkName;
}

// Confined to one thread.
class LevelDbSurvey {
 public:
  LevelDbSurvey(FileSystem& files, std::string directory, bool unclean_boot)
      : files_(files), directory_(std::move(directory)), unclean_boot_(unclean_boot) {}

  Result<LevelDbRecoveryPlan> Run() {
    ASSIGN_OR_RETURN(const bool is_there, HasDirectory(files_, directory_));
    if (!is_there) return plan_;
    ASSIGN_OR_RETURN(names_, files_.List(directory_));
    plan_.exists = Has("CURRENT");
    if (!plan_.exists) {
      if (std::none_of(names_.begin(), names_.end(), ShowsUsedDatabase)) return plan_;
      return Fail(ErrorCode::kCorruption, "{} is missing", PathOf("CURRENT"));
    }
    ASSIGN_OR_RETURN(const uint64_t first_log, SurveyManifest());
    ASSIGN_OR_RETURN(mark_, LoadSyncedMark(files_, directory_));
    RETURN_IF_ERROR(SurveyLogs(first_log));
    return plan_;
  }

 private:
  struct Log {
    std::string path;
    std::string bytes;
  };

  bool Has(const std::string& name) const {
    return std::find(names_.begin(), names_.end(), name) != names_.end();
  }
  std::string PathOf(const std::string& name) const { return directory_ + "/" + name; }

  // Returns the number of the log from which recovery starts. A last record that was being written
  // is cut off: it was not synced, so all that it replaces is still there.
  Result<uint64_t> SurveyManifest() {
    ASSIGN_OR_RETURN(std::string name, LoadFile(files_, PathOf("CURRENT")));
    while (!name.empty() && name.back() == '\n') name.pop_back();
    if (!name.starts_with("MANIFEST-") || !Has(name)) {
      return Fail(ErrorCode::kCorruption, "{} does not refer to an existing manifest",
                  PathOf("CURRENT"));
    }
    ASSIGN_OR_RETURN(const std::string manifest, LoadFile(files_, PathOf(name)));
    LevelDbLogReader reader(manifest);
    while (reader.Next()) {
    }
    const std::optional<ManifestSummary> summary = ReadManifest(manifest);
    if (!summary || reader.AnotherRecordBegins() ||
        !CrashExplains(reader.TailFrom(reader.good_bytes()), unclean_boot_)) {
      return Fail(ErrorCode::kCorruption, "{} is damaged at byte {}", PathOf(name),
                  reader.good_bytes());
    }
    if (!reader.at_end()) plan_.cuts.push_back({PathOf(name), reader.good_bytes()});
    table_sequence_ = summary->table_sequence;
    return summary->log_number;
  }

  // An empty log is like none: release 0.1 made a log before it had a record for it.
  Result<std::map<uint64_t, Log>> LoadLogs(uint64_t first_log) {
    std::map<uint64_t, Log> logs;
    for (const std::string& name : names_) {
      const std::optional<uint64_t> number = LevelDbLogNumber(name);
      if (!number || *number < first_log) continue;
      ASSIGN_OR_RETURN(std::string bytes, LoadFile(files_, PathOf(name)));
      if (!bytes.empty()) logs[*number] = {PathOf(name), std::move(bytes)};
    }
    return logs;
  }

  Status SurveyLogs(uint64_t first_log) {
    ASSIGN_OR_RETURN(const auto logs, LoadLogs(first_log));
    if (first_log != 0 && !logs.empty() && !logs.contains(first_log)) NoteMissing(first_log);
    for (const auto& [number, log] : logs) {
      if (plan_.damage.ok()) {
        SurveyLog(number, log, /*has_successor=*/number != logs.rbegin()->first);
      } else {
        plan_.dropped_logs.push_back(log.path);
      }
    }
    const bool needs_marked_log = mark_.log_number != 0 && mark_.log_number >= first_log;
    if (plan_.damage.ok() && needs_marked_log && !logs.contains(mark_.log_number)) {
      NoteMissing(mark_.log_number);
    }
    return OkStatus();
  }

  void SurveyLog(uint64_t number, const Log& log, bool has_successor) {
    LevelDbLogReader reader(log.bytes);
    size_t good_bytes = 0;
    bool in_sequence = true;
    while (const std::optional<std::string> record = reader.Next()) {
      const std::optional<BatchRange> range = ReadBatchRange(*record);
      in_sequence = range && (next_sequence_ ? range->sequence == *next_sequence_
                                             : range->sequence > table_sequence_);
      if (!in_sequence) break;
      next_sequence_ = range->sequence + range->count;
      good_bytes = reader.good_bytes();
    }
    const LogTail tail = reader.TailFrom(good_bytes);
    if (good_bytes < log.bytes.size()) {
      plan_.cuts.push_back({log.path, good_bytes, tail == LogTail::kEmpty});
    }
    const auto note = [&](std::string_view why) {
      plan_.damage = Status::Error(ErrorCode::kCorruption, "{} is corrupt at byte {}: {}", log.path,
                                   good_bytes, why);
    };
    if (!in_sequence && good_bytes == 0) {
      note("there is a sequence gap after the preceding records");
    } else if (has_successor && (tail != LogTail::kEmpty || good_bytes == 0)) {
      note("it was fully synced before the next log was started");
    } else if (number == mark_.log_number && good_bytes < mark_.size_bytes) {
      note(fmt::format("it was synced up to byte {}", mark_.size_bytes));
    } else if (!CrashExplains(tail, unclean_boot_)) {
      note("the invalid record cannot be the result of a crash");
    }
  }

  void NoteMissing(uint64_t log_number) {
    plan_.damage = Status::Error(ErrorCode::kCorruption, "{}/{:06}.log is missing or empty",
                                 directory_, log_number);
  }

  FileSystem& files_;
  const std::string directory_;
  const bool unclean_boot_;
  std::vector<std::string> names_;
  SyncedMark mark_;
  uint64_t table_sequence_ = 0;
  std::optional<uint64_t> next_sequence_;
  LevelDbRecoveryPlan plan_;
};

}  // namespace

Result<LevelDbRecoveryPlan> PlanLevelDbRecovery(FileSystem& files, const std::string& directory,
                                                bool unclean_boot) {
  return LevelDbSurvey(files, directory, unclean_boot).Run();
}

Status RecoverLevelDb(FileSystem& files, const std::string& directory,
                      const LevelDbRecoveryPlan& plan) {
  // Later logs go first, so that none of them can seem to continue a log that was cut.
  for (const std::string& path : plan.dropped_logs) {
    LOG_WARN("discarded a write-ahead log that follows a corrupt one path={}", path);
    RETURN_IF_ERROR(files.Remove(path));
  }
  if (!plan.damage.ok()) {
    // The mark would be ahead of what is left, and LevelDB may use a log's number again.
    const Status removed = files.Remove(fmt::format("{}/{}", directory, kSyncedMarkName));
    if (removed.code() != ErrorCode::kNotFound) RETURN_IF_ERROR(removed);
    RETURN_IF_ERROR(files.SyncDirectory(directory));
  }
  for (const LevelDbRecoveryPlan::Cut& cut : plan.cuts) {
    if (!cut.is_padding) {
      LOG_WARN("log truncated after its last valid record path={} kept_bytes={}", cut.path,
               cut.kept_bytes);
    }
    ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files.Open(cut.path, OpenMode::kReadWrite));
    RETURN_IF_ERROR(file->Truncate(cut.kept_bytes));
    RETURN_IF_ERROR(file->Sync());
  }
  return OkStatus();
}

}  // namespace cairn
