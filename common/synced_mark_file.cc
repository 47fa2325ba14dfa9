#include "common/synced_mark_file.h"

#include <optional>
#include <span>
#include <utility>

#include "common/logging.h"

namespace cairn {
namespace {

std::string SyncedMarkPath(const std::string& directory) {
  return fmt::format("{}/{}", directory, kSyncedMarkName);
}

}  // namespace

Result<SyncedMark> LoadSyncedMark(FileSystem& files, const std::string& directory) {
  const Result<std::string> bytes = LoadFile(files, SyncedMarkPath(directory));
  if (!bytes.has_value() && bytes.error().code() == ErrorCode::kNotFound) return SyncedMark();
  RETURN_IF_ERROR(bytes);
  const std::optional<SyncedMark> mark = DecodeSyncedMark(*bytes);
  if (!mark) LOG_WARN("ignoring a corrupt sync marker path={}", SyncedMarkPath(directory));
  return mark.value_or(SyncedMark());
}

Status SyncedMarkFile::Open(FileSystem& files, const std::string& directory) {
  if (is_open_) return OkStatus();
  ASSIGN_OR_RETURN(const SyncedMark found, LoadSyncedMark(files, directory));
  if (found == SyncedMark()) {
    RETURN_IF_ERROR(ReplaceFile(files, SyncedMarkPath(directory), EncodeSyncedMark(found)));
  }
  ASSIGN_OR_RETURN(file_, files.Open(SyncedMarkPath(directory), OpenMode::kReadWrite));
  is_open_ = true;
  return OkStatus();
}

Status SyncedMarkFile::NoteSynced(const SyncedMark& mark) {
  if (!is_open_) return OkStatus();
  {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(newest_, mark).log_number == mark.log_number) return OkStatus();
  }
  RETURN_IF_ERROR(Store());
  return file_->Sync();
}

Status SyncedMarkFile::Store() {
  if (!is_open_) return OkStatus();
  const absl::MutexLock write_lock(&write_mu_);
  SyncedMark mark;
  {
    const absl::MutexLock lock(&mu_);
    mark = newest_;
  }
  if (mark == stored_) return OkStatus();
  // The bytes lie in one sector, so a power cut leaves the old mark or the new one.
  const std::string bytes = EncodeSyncedMark(mark);
  const Status written = file_->Write(0, std::as_bytes(std::span(bytes)));
  // A file system that copies on write may have no room for it. The old mark stays true.
  if (written.code() == ErrorCode::kNoSpace) return OkStatus();
  RETURN_IF_ERROR(written);
  file_->StartWriteOut(0, bytes.size());
  stored_ = mark;
  return OkStatus();
}

}  // namespace cairn
