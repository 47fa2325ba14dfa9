#include "common/file_env.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <span>
#include <utility>

namespace cairn {
namespace {

constexpr size_t kBufferBytes = 64u << 10;  // of a file being written, as LevelDB's own has
constexpr uint64_t kPageBytes = 4096;
constexpr uint64_t kWriteOutBytes = 1u << 20;  // at a time, so that a sync finds little left to do
constexpr uint64_t kMinPaddingBytes = 32u << 10;
constexpr uint64_t kMaxPaddingBytes = 512u << 10;

leveldb::Status ToLevelDb(const std::string& path, const Status& status) {
  if (status.ok()) return leveldb::Status::OK();
  if (status.code() == ErrorCode::kNotFound) {
    return leveldb::Status::NotFound(path, status.message());
  }
  // FromLevelDb knows a full disk by the errno's text.
  if (status.code() == ErrorCode::kNoSpace) {
    const std::string full = std::strerror(ENOSPC);
    const bool says_so = status.message().ends_with(full);
    return leveldb::Status::IOError(path, says_so ? full : status.message() + ": " + full);
  }
  return leveldb::Status::IOError(path, status.message());
}

std::string ParentPath(const std::string& path) {
  return path.substr(0, path.rfind('/'));
}

bool IsManifest(const std::string& path) {
  return path.substr(path.rfind('/') + 1).starts_with("MANIFEST");
}

leveldb::Status ReadAt(File& file, const std::string& path, uint64_t offset, size_t length,
                       leveldb::Slice* out, char* scratch) {
  *out = leveldb::Slice();
  Result<size_t> got = file.Read(offset, std::as_writable_bytes(std::span(scratch, length)));
  if (!got.has_value()) return ToLevelDb(path, got.error());
  *out = leveldb::Slice(scratch, *got);
  return leveldb::Status::OK();
}

class SequentialReader final : public leveldb::SequentialFile {
 public:
  SequentialReader(std::unique_ptr<File> file, std::string path)
      : file_(std::move(file)), path_(std::move(path)) {}
  leveldb::Status Read(size_t length, leveldb::Slice* out, char* scratch) override {
    leveldb::Status status = ReadAt(*file_, path_, at_, length, out, scratch);
    at_ += out->size();
    return status;
  }
  leveldb::Status Skip(uint64_t length) override {
    at_ += length;
    return leveldb::Status::OK();
  }

 private:
  const std::unique_ptr<File> file_;
  const std::string path_;
  uint64_t at_ = 0;
};

class RandomReader final : public leveldb::RandomAccessFile {
 public:
  RandomReader(std::unique_ptr<File> file, std::string path)
      : file_(std::move(file)), path_(std::move(path)) {}
  leveldb::Status Read(uint64_t offset, size_t length, leveldb::Slice* out,
                       char* scratch) const override {
    return ReadAt(*file_, path_, offset, length, out, scratch);
  }

 private:
  const std::unique_ptr<File> file_;
  const std::string path_;
};

// Appends through a buffer; what it holds reaches the file with Flush, Sync or Close.
class Writer final : public leveldb::WritableFile {
 public:
  Writer(FileSystem& files, std::unique_ptr<File> file, std::string path, uint64_t at,
         const std::atomic<bool>& pad_logs)
      : files_(files),
        file_(std::move(file)),
        path_(std::move(path)),
        pad_logs_(pad_logs),
        at_(at),
        written_out_(at) {}
  ~Writer() override { (void)Close(); }

  leveldb::Status Append(const leveldb::Slice& data) override {
    buffer_.append(data.data(), data.size());
    return buffer_.size() < kBufferBytes ? leveldb::Status::OK() : WriteBuffer();
  }
  // LevelDB flushes a table after each block, although nobody reads it before it is synced.
  leveldb::Status Flush() override {
    return path_.ends_with(".ldb") ? leveldb::Status::OK() : WriteBuffer();
  }
  leveldb::Status Sync() override {
    // A manifest that is on disk must not name files that are not.
    if (IsManifest(path_)) {
      Status status = files_.SyncDirectory(ParentPath(path_));
      if (!status.ok()) return ToLevelDb(path_, status);
    }
    if (leveldb::Status status = WriteBuffer(); !status.ok()) return status;
    if (pad_logs_ && path_.ends_with(".log")) {
      if (const Status padded = Pad(); !padded.ok()) return ToLevelDb(path_, padded);
    }
    return ToLevelDb(path_, file_->Sync());
  }
  leveldb::Status Close() override { return WriteBuffer(); }

 private:
  leveldb::Status WriteBuffer() {
    if (buffer_.empty()) return leveldb::Status::OK();
    const std::string bytes = std::exchange(buffer_, {});
    Status status = file_->Write(at_, std::as_bytes(std::span(bytes.data(), bytes.size())));
    at_ += bytes.size();
    if (at_ - written_out_ >= kWriteOutBytes) StartWriteOut();
    return ToLevelDb(path_, status);
  }

  // The padding grows with the log. It would not pay if it lasted for only a few syncs.
  Status Pad() {
    const uint64_t step = at_ - std::exchange(synced_, at_);
    const uint64_t padding = std::clamp(at_, kMinPaddingBytes, kMaxPaddingBytes);
    if (at_ < padded_ || step == 0 || step > padding / 4) return OkStatus();
    padded_ = at_ + padding;
    const Status written = file_->Write(at_, std::vector<std::byte>(padding));
    return written.code() == ErrorCode::kNoSpace ? OkStatus() : written;
  }

  // Whole pages only: the next write goes to the last one.
  void StartWriteOut() {
    const uint64_t end = at_ / kPageBytes * kPageBytes;
    file_->StartWriteOut(written_out_, end - written_out_);
    written_out_ = end;
  }

  FileSystem& files_;
  const std::unique_ptr<File> file_;
  const std::string path_;
  const std::atomic<bool>& pad_logs_;
  std::string buffer_;
  uint64_t at_ = 0;
  uint64_t synced_ = 0;
  uint64_t padded_ = 0;
  uint64_t written_out_ = 0;
};

class NoLock final : public leveldb::FileLock {};

// Hands `value` out, or the error.
template <typename Made, typename Out>
leveldb::Status HandOut(const std::string& path, Result<std::unique_ptr<File>> file, Out** out) {
  *out = nullptr;
  if (!file.has_value()) return ToLevelDb(path, file.error());
  *out = new Made(std::move(*file), path);
  return leveldb::Status::OK();
}

Result<uint64_t> BeginWriting(File& file, bool append) {
  ASSIGN_OR_RETURN(const uint64_t size_bytes, file.Size());
  if (append || size_bytes == 0) return size_bytes;
  RETURN_IF_ERROR(file.Truncate(0));
  return uint64_t{0};
}

}  // namespace

leveldb::Status FileEnv::NewSequentialFile(const std::string& path,
                                           leveldb::SequentialFile** out) {
  return HandOut<SequentialReader>(path, files_.Open(path, OpenMode::kRead), out);
}

leveldb::Status FileEnv::NewRandomAccessFile(const std::string& path,
                                             leveldb::RandomAccessFile** out) {
  return HandOut<RandomReader>(path, files_.Open(path, OpenMode::kRead), out);
}

leveldb::Status FileEnv::OpenForWriting(const std::string& path, bool append,
                                        leveldb::WritableFile** out) {
  *out = nullptr;
  auto file = files_.Open(path, OpenMode::kCreate);
  if (!file.has_value()) return ToLevelDb(path, file.error());
  Result<uint64_t> at = BeginWriting(**file, append);
  if (!at.has_value()) return ToLevelDb(path, at.error());
  *out = new Writer(files_, std::move(*file), path, *at, pad_logs_);
  return leveldb::Status::OK();
}

leveldb::Status FileEnv::NewWritableFile(const std::string& path, leveldb::WritableFile** out) {
  return OpenForWriting(path, /*append=*/false, out);
}

leveldb::Status FileEnv::NewAppendableFile(const std::string& path,
                                           leveldb::WritableFile** out) {
  return OpenForWriting(path, /*append=*/true, out);
}

leveldb::Status FileEnv::GetChildren(const std::string& path, std::vector<std::string>* out) {
  Result<std::vector<std::string>> names = files_.List(path);
  out->clear();
  if (!names.has_value()) return ToLevelDb(path, names.error());
  *out = std::move(*names);
  return leveldb::Status::OK();
}

leveldb::Status FileEnv::RemoveFile(const std::string& path) {
  return ToLevelDb(path, files_.Remove(path));
}

leveldb::Status FileEnv::CreateDir(const std::string& path) {
  return ToLevelDb(path, files_.MakeDirectory(path));
}

leveldb::Status FileEnv::RemoveDir(const std::string& path) {
  return ToLevelDb(path, files_.Remove(path));
}

leveldb::Status FileEnv::GetFileSize(const std::string& path, uint64_t* size_bytes) {
  *size_bytes = 0;
  auto file = files_.Open(path, OpenMode::kRead);
  if (!file.has_value()) return ToLevelDb(path, file.error());
  Result<uint64_t> size = (*file)->Size();
  if (!size.has_value()) return ToLevelDb(path, size.error());
  *size_bytes = *size;
  return leveldb::Status::OK();
}

leveldb::Status FileEnv::RenameFile(const std::string& from, const std::string& to) {
  return ToLevelDb(from, files_.Rename(from, to));
}

leveldb::Status FileEnv::LockFile(const std::string&, leveldb::FileLock** out) {
  *out = new NoLock;
  return leveldb::Status::OK();
}

leveldb::Status FileEnv::UnlockFile(leveldb::FileLock* lock) {
  delete lock;
  return leveldb::Status::OK();
}

leveldb::Status FileEnv::NewLogger(const std::string& path, leveldb::Logger** out) {
  *out = nullptr;
  return leveldb::Status::NotSupported(path, "the LevelDB info log is disabled");
}

void FileEnv::Schedule(void (*function)(void*), void* argument) {
  absl::MutexLock lock(&mu_);
  if (background_ == nullptr) background_ = std::make_unique<ThreadPool>("leveldb");
  background_->Submit([function, argument] { function(argument); });
}

}  // namespace cairn
