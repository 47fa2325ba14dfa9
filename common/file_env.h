// LevelDB's files on a FileSystem, so that what fails or forgets there does so for a database too.
// Buffers and syncs as LevelDB's own files do: before a manifest is synced its directory is. What
// differs, because a disk may fail or hang:
// - Tables are read, not mapped into memory, where a bad sector would end the process.
// - Background work has a thread of its own here; LevelDB has one for all databases of a process.
// - There is no diary: LevelDB writes it with the lock held that every read takes.
// And the database is not locked: its owner holds the DirectoryLock.
#pragma once

#include <leveldb/env.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/file.h"
#include "common/thread_pool.h"

namespace cairn {

// For one database, or for several that may wait for each other. Thread-safe.
class FileEnv : public leveldb::EnvWrapper {
 public:
  // `files` must outlive the object.
  explicit FileEnv(FileSystem& files) : EnvWrapper(Default()), files_(files) {}
  FileSystem& files() { return files_; }
  // From now on a write-ahead log that is synced in small steps is padded with zeros. A sync then
  // overwrites blocks and changes no metadata of the file, which takes a third of the time.
  // DurableLevelDb::Open cuts the zeros off.
  void PadLogs() { pad_logs_ = true; }

  leveldb::Status NewSequentialFile(const std::string& path,
                                    leveldb::SequentialFile** out) override;
  leveldb::Status NewRandomAccessFile(const std::string& path,
                                      leveldb::RandomAccessFile** out) override;
  leveldb::Status NewWritableFile(const std::string& path, leveldb::WritableFile** out) override;
  leveldb::Status NewAppendableFile(const std::string& path, leveldb::WritableFile** out) override;
  bool FileExists(const std::string& path) override { return files_.Exists(path); }
  leveldb::Status GetChildren(const std::string& path, std::vector<std::string>* out) override;
  leveldb::Status RemoveFile(const std::string& path) override;
  leveldb::Status CreateDir(const std::string& path) override;
  leveldb::Status RemoveDir(const std::string& path) override;
  leveldb::Status GetFileSize(const std::string& path, uint64_t* size_bytes) override;
  leveldb::Status RenameFile(const std::string& from, const std::string& to) override;
  leveldb::Status LockFile(const std::string& path, leveldb::FileLock** out) override;
  leveldb::Status UnlockFile(leveldb::FileLock* lock) override;
  // None: the database does without.
  leveldb::Status NewLogger(const std::string& path, leveldb::Logger** out) override;
  void Schedule(void (*function)(void*), void* argument) override;

 private:
  leveldb::Status OpenForWriting(const std::string& path, bool append,
                                 leveldb::WritableFile** out);
  FileSystem& files_;
  std::atomic<bool> pad_logs_{false};
  absl::Mutex mu_;
  // Made when there is something to do. A database that is closed has nothing left there.
  std::unique_ptr<ThreadPool> background_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
