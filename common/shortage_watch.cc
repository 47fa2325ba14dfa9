#include "common/shortage_watch.h"

#include <utility>

namespace cairn {

bool IsShortage(ErrorCode code) {
  return code == ErrorCode::kNoSpace || code == ErrorCode::kUnavailable ||
         code == ErrorCode::kShortage;
}

template <typename T>
Result<T> ShortageWatch::Note(Result<T> result) {
  if (!result.has_value()) return Fail(Note(std::move(result.error())));
  return result;
}

class ShortageWatch::WatchedFile final : public File {
 public:
  WatchedFile(std::unique_ptr<File> below, ShortageWatch& watch)
      : below_(std::move(below)), watch_(watch) {}

  Result<size_t> Read(uint64_t offset, std::span<std::byte> out) override {
    return watch_.Note(below_->Read(offset, out));
  }
  std::optional<size_t> ReadCached(uint64_t offset, std::span<std::byte> out) override {
    return below_->ReadCached(offset, out);
  }
  Status Write(uint64_t offset, std::span<const std::byte> data) override {
    return watch_.Note(below_->Write(offset, data));
  }
  Status Sync() override {
    RETURN_IF_ERROR(watch_.CheckFlushes());
    return watch_.NoteFlush(below_->Sync());
  }
  Status Truncate(uint64_t size_bytes) override {
    return watch_.Note(below_->Truncate(size_bytes));
  }
  Status PunchHole(uint64_t offset, uint64_t length) override {
    return watch_.Note(below_->PunchHole(offset, length));
  }
  Status Preallocate(uint64_t size_bytes) override {
    return watch_.Note(below_->Preallocate(size_bytes));
  }
  Result<uint64_t> Size() override { return watch_.Note(below_->Size()); }
  bool IsHole(uint64_t offset, uint64_t length) override { return below_->IsHole(offset, length); }
  void DropCached(uint64_t offset, uint64_t length) override { below_->DropCached(offset, length); }
  void StartWriteOut(uint64_t offset, uint64_t length) override {
    below_->StartWriteOut(offset, length);
  }

 private:
  const std::unique_ptr<File> below_;
  ShortageWatch& watch_;
};

class ShortageWatch::WatchedDisk final : public WholeDisk {
 public:
  WatchedDisk(std::unique_ptr<WholeDisk> below, ShortageWatch& watch)
      : below_(std::move(below)), watch_(watch) {}

  Status Sync() override {
    RETURN_IF_ERROR(watch_.CheckFlushes());
    return watch_.NoteFlush(below_->Sync());
  }

 private:
  const std::unique_ptr<WholeDisk> below_;
  ShortageWatch& watch_;
};

ShortageWatch::ShortageWatch(FileSystem& below, std::function<void(const Status&)> flush_failed)
    : below_(below), flush_failed_(std::move(flush_failed)) {}

Status ShortageWatch::Note(Status status) {
  const ErrorCode code = status.code();
  if (IsShortage(code)) has_seen_shortage_ = true;
  if (code == ErrorCode::kIoError || code == ErrorCode::kReadOnly) has_seen_fault_ = true;
  return status;
}

Status ShortageWatch::CheckFlushes() const {
  if (!has_failed_flush_) return OkStatus();
  absl::MutexLock lock(&mu_);
  return failed_flush_;
}

// A flush that ends well after another has failed may have been spared the kernel's one report.
Status ShortageWatch::NoteFlush(Status status) {
  if (status.ok()) return CheckFlushes();
  status = Note(std::move(status));
  absl::MutexLock lock(&mu_);
  if (has_failed_flush_.exchange(true)) return status;
  failed_flush_ = status;
  flush_failed_(status);
  return status;
}

Status ShortageWatch::Judge(const Status& failure) const {
  const ErrorCode code = failure.code();
  const bool is_vague = code == ErrorCode::kIoError || code == ErrorCode::kDiskFailed;
  const bool passes = IsShortage(code) || (is_vague && has_seen_shortage_);
  return passes && !has_seen_fault_ ? Status(ErrorCode::kShortage, failure.message()) : failure;
}

Result<std::unique_ptr<File>> ShortageWatch::Open(const std::string& path, OpenMode mode) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, Note(below_.Open(path, mode)));
  if (drop_cache_) {
    ASSIGN_OR_RETURN(const uint64_t size_bytes, Note(file->Size()));
    file->DropCached(0, size_bytes);
  }
  return std::make_unique<WatchedFile>(std::move(file), *this);
}

Result<Descriptor> ShortageWatch::OpenToShare(const std::string& path) {
  return below_.OpenToShare(path);
}

Status ShortageWatch::MakeDirectory(const std::string& path) {
  return Note(below_.MakeDirectory(path));
}

Status ShortageWatch::Remove(const std::string& path) {
  return Note(below_.Remove(path));
}

Status ShortageWatch::Rename(const std::string& from, const std::string& to) {
  return Note(below_.Rename(from, to));
}

Status ShortageWatch::Link(const std::string& from, const std::string& to) {
  return Note(below_.Link(from, to));
}

Result<bool> ShortageWatch::HasOtherLinks(const std::string& path) {
  return Note(below_.HasOtherLinks(path));
}

Result<std::vector<std::string>> ShortageWatch::List(const std::string& directory) {
  return Note(below_.List(directory));
}

bool ShortageWatch::Exists(const std::string& path) {
  return below_.Exists(path);
}

// A directory that could not be opened was not flushed, and has lost nothing.
Status ShortageWatch::SyncDirectory(const std::string& directory) {
  RETURN_IF_ERROR(CheckFlushes());
  Status status = below_.SyncDirectory(directory);
  const bool was_opened =
      status.code() != ErrorCode::kUnavailable && status.code() != ErrorCode::kNotFound;
  return was_opened ? NoteFlush(std::move(status)) : Note(std::move(status));
}

Status ShortageWatch::SyncAll(const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<WholeDisk> disk, OpenWholeDisk(path));
  return disk->Sync();
}

Result<std::unique_ptr<WholeDisk>> ShortageWatch::OpenWholeDisk(const std::string& path) {
  ASSIGN_OR_RETURN(std::unique_ptr<WholeDisk> disk, Note(below_.OpenWholeDisk(path)));
  return std::make_unique<WatchedDisk>(std::move(disk), *this);
}

Result<DiskSpace> ShortageWatch::Space(const std::string& path) {
  return Note(below_.Space(path));
}

}  // namespace cairn
