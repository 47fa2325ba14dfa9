#include "common/durable_env.h"

#include <memory>
#include <utility>

namespace cairn {

// Used by one thread at a time: whoever writes to the database.
class DurableEnv::LogFile final : public leveldb::WritableFile {
 public:
  LogFile(std::string path, DurableEnv& env) : path_(std::move(path)), env_(env) {
    end_.log_number = LevelDbLogNumber(path_.substr(path_.rfind('/') + 1)).value_or(0);
  }
  ~LogFile() override { env_.Replace(this, std::move(below_)); }

  leveldb::Status Append(const leveldb::Slice& data) override {
    return Guard([&] {
      leveldb::Status begun = below_ == nullptr ? env_.BeginLog(path_, below_) : leveldb::Status();
      end_.size_bytes += data.size();
      return begun.ok() ? below_->Append(data) : begun;
    });
  }
  leveldb::Status Flush() override {
    return Guard([&] { return below_ == nullptr ? leveldb::Status() : below_->Flush(); });
  }
  leveldb::Status Sync() override {
    return Guard([&] {
      leveldb::Status before = env_.SyncReplacedLogs();
      if (below_ == nullptr || !before.ok()) return before;
      if (leveldb::Status synced = below_->Sync(); !synced.ok()) return synced;
      const Status marked = env_.synced_mark_.NoteSynced(end_);
      return marked.ok() ? leveldb::Status() : leveldb::Status::IOError(path_, marked.ToString());
    });
  }
  // It stays open until it is on disk.
  leveldb::Status Close() override { return Flush(); }

 private:
  template <typename Call>
  leveldb::Status Guard(Call call) {
    leveldb::Status earlier = env_.failure();
    return earlier.ok() ? env_.Remember(call()) : earlier;
  }

  const std::string path_;
  DurableEnv& env_;
  std::unique_ptr<leveldb::WritableFile> below_;  // null until something is written
  SyncedMark end_;                                // of what was appended
};

// A file that is on disk with its name once it was synced.
class DurableEnv::NamedFile final : public leveldb::WritableFile {
 public:
  NamedFile(leveldb::WritableFile* below, DurableEnv& env, std::string path)
      : below_(below), env_(env), path_(std::move(path)) {}
  leveldb::Status Append(const leveldb::Slice& data) override { return below_->Append(data); }
  leveldb::Status Flush() override { return below_->Flush(); }
  leveldb::Status Close() override { return below_->Close(); }
  leveldb::Status Sync() override {
    leveldb::Status status = below_->Sync();
    return status.ok() ? env_.SyncNames(path_) : status;
  }

 private:
  std::unique_ptr<leveldb::WritableFile> below_;
  DurableEnv& env_;
  const std::string path_;
};

leveldb::Status DurableEnv::NewWritableFile(const std::string& path,
                                            leveldb::WritableFile** out) {
  if (!path.ends_with(".log")) {
    leveldb::Status status = target()->NewWritableFile(path, out);
    // The sync of a manifest includes its directory already.
    const bool is_manifest = path.substr(path.rfind('/') + 1).starts_with("MANIFEST");
    if (status.ok() && !is_manifest) *out = new NamedFile(*out, *this, path);
    return status;
  }
  *out = nullptr;
  if (leveldb::Status status = failure(); !status.ok()) return status;
  auto file = std::make_unique<LogFile>(path, *this);
  absl::MutexLock lock(&mu_);
  current_ = file.get();
  *out = file.release();
  return leveldb::Status::OK();
}

leveldb::Status DurableEnv::BeginLog(const std::string& path,
                                     std::unique_ptr<leveldb::WritableFile>& out) {
  if (leveldb::Status status = SyncReplacedLogs(); !status.ok()) return status;
  leveldb::WritableFile* file = nullptr;
  if (leveldb::Status status = target()->NewWritableFile(path, &file); !status.ok()) return status;
  out.reset(file);
  // Otherwise a sync of this log could be kept and its name lost.
  return SyncNames(path);
}

leveldb::Status DurableEnv::NewRandomAccessFile(const std::string& path,
                                                leveldb::RandomAccessFile** out) {
  leveldb::Status status = target()->NewRandomAccessFile(path, out);
  return status.IsNotFound() ? leveldb::Status::Corruption(path, "the table file is missing")
                             : status;
}

leveldb::Status DurableEnv::RenameFile(const std::string& from, const std::string& to) {
  if (leveldb::Status status = target()->RenameFile(from, to); !status.ok()) return status;
  leveldb::Status synced = SyncNames(to);
  if (!synced.ok()) has_unsynced_rename_ = true;
  return synced;
}

// LevelDB takes that failure for a rename that did not happen, and removes its new manifest.
leveldb::Status DurableEnv::RemoveFile(const std::string& path) {
  if (has_unsynced_rename_ && path.find("/MANIFEST-", path.rfind('/')) != std::string::npos) {
    return leveldb::Status::IOError(path, "CURRENT may still refer to this file");
  }
  return target()->RemoveFile(path);
}

leveldb::Status DurableEnv::SyncNames(const std::string& path) {
  Status status = files_.SyncDirectory(path.substr(0, path.rfind('/')));
  return status.ok() ? leveldb::Status::OK() : leveldb::Status::IOError(path, status.ToString());
}

leveldb::Status DurableEnv::SyncReplacedLogs() {
  std::vector<std::unique_ptr<leveldb::WritableFile>> replaced;
  {
    absl::MutexLock lock(&mu_);
    replaced.swap(replaced_);
  }
  for (const auto& log : replaced) {
    if (leveldb::Status status = log->Sync(); !status.ok()) return status;
  }
  return leveldb::Status::OK();
}

leveldb::Status DurableEnv::SyncLog() {
  LogFile* file = nullptr;
  {
    absl::MutexLock lock(&mu_);
    file = current_;
  }
  return file == nullptr ? leveldb::Status::OK() : file->Sync();
}

leveldb::Status DurableEnv::failure() {
  absl::MutexLock lock(&mu_);
  return failure_;
}

leveldb::Status DurableEnv::Remember(leveldb::Status status) {
  absl::MutexLock lock(&mu_);
  if (!status.ok() && failure_.ok()) failure_ = status;
  return status;
}

void DurableEnv::Replace(const LogFile* log, std::unique_ptr<leveldb::WritableFile> below) {
  absl::MutexLock lock(&mu_);
  if (current_ == log) current_ = nullptr;
  if (below != nullptr) replaced_.push_back(std::move(below));
}

}  // namespace cairn
