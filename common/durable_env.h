// LevelDB's view of the file system with what rule M2 asks: a write-ahead log is on disk before its
// successor exists, and once one failed to be written or synced nothing is written to any. And
// names are on disk where LevelDB leaves that to the file system: that of a table before a manifest
// tells of it, that of CURRENT before the manifest it named goes. So no power cut leaves a database
// that names a file that is not there.
//
// LevelDB asks for the next log with the lock held that every read takes. So nothing is done then:
// the log before is synced, and the new one made, when the first record comes, which is written
// without that lock.
#pragma once

#include <leveldb/env.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/file.h"
#include "common/synced_mark_file.h"

namespace cairn {

// For one database. Thread-safe.
class DurableEnv final : public leveldb::EnvWrapper {
 public:
  // `files` are those below `below`; both must outlive the object.
  DurableEnv(leveldb::Env* below, FileSystem& files) : EnvWrapper(below), files_(files) {}

  leveldb::Status NewWritableFile(const std::string& path, leveldb::WritableFile** out) override;

  // A table that is not there is damage. LevelDB opens only those that must be there, and takes
  // "not found" for the answer to what is looked for in them.
  leveldb::Status NewRandomAccessFile(const std::string& path,
                                      leveldb::RandomAccessFile** out) override;

  leveldb::Status RenameFile(const std::string& from, const std::string& to) override;
  // Keeps every manifest once a rename could not be synced, because CURRENT may name any of them.
  leveldb::Status RemoveFile(const std::string& path) override;

  // Syncs all that was written to any log. REQUIRES: no write is under way.
  leveldb::Status SyncLog();

  // The first failure of a log, after which LevelDB would leave a hole and go on.
  leveldb::Status failure();

  // It hears of every sync of the current log.
  SyncedMarkFile& synced_mark() { return synced_mark_; }

 private:
  class LogFile;
  class NamedFile;

  // Of the directory that holds `path`.
  leveldb::Status SyncNames(const std::string& path);
  // Makes a log when all before it are on disk.
  leveldb::Status BeginLog(const std::string& path, std::unique_ptr<leveldb::WritableFile>& out);
  leveldb::Status SyncReplacedLogs();
  leveldb::Status Remember(leveldb::Status status);
  void Replace(const LogFile* log, std::unique_ptr<leveldb::WritableFile> below);

  FileSystem& files_;
  SyncedMarkFile synced_mark_;
  std::atomic<bool> has_unsynced_rename_{false};
  absl::Mutex mu_;
  LogFile* current_ ABSL_GUARDED_BY(mu_) = nullptr;
  // Those that LevelDB has closed, until they are on disk.
  std::vector<std::unique_ptr<leveldb::WritableFile>> replaced_ ABSL_GUARDED_BY(mu_);
  leveldb::Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
