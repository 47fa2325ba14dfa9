#include "chunkserver/store/disk_health.h"

#include <algorithm>

#include "chunkserver/store/chunk_store.h"
#include "common/disk_room.h"

namespace cairn {
namespace {

constexpr uint64_t kIndexPart = 4;  // of the reserve, one in so many
constexpr uint64_t kLongestTrust = 64u << 20;

bool SaysDiskIsBroken(ErrorCode code) {
  return code == ErrorCode::kIoError || code == ErrorCode::kReadOnly;
}

}  // namespace

Status DiskHealth::Check() const {
  if (!ended_.load(std::memory_order_acquire)) return OkStatus();
  absl::MutexLock lock(&mu_);
  return end_;
}

void DiskHealth::Close() {
  absl::MutexLock lock(&mu_);
  if (!end_.ok()) return;
  end_ = Status(ErrorCode::kUnavailable, "the chunk store is closed");
  ended_.store(true, std::memory_order_release);
}

Status DiskHealth::Note(Status status) {
  return SaysDiskIsBroken(status.code()) ? Fail(status) : status;
}

Status DiskHealth::Fatal(Status status) {
  return status.ok() || status.code() == ErrorCode::kDiskFailed ? status : Fail(status);
}

Status DiskHealth::Fail(const Status& cause) {
  Status end;
  {
    absl::MutexLock lock(&mu_);
    if (end_.code() == ErrorCode::kDiskFailed) return end_;
    end_ = Status::Error(ErrorCode::kDiskFailed, "the disk is out of service: {}", cause.message());
    end = end_;
    ended_.store(true, std::memory_order_release);
  }
  if (failed_) failed_(cause);
  return end;
}

uint64_t AdmissionReserve(const DiskSpace& space) {
  return AdmissionReserveOf(space.total_bytes);
}

Result<DiskSpace> RoomGuard::Look() {
  ASSIGN_OR_RETURN(const DiskSpace space, files_.Space(directory_));
  copies_on_write_ = space.copies_on_write;
  const uint64_t kept = std::min(space.available_inodes, InodeReserveOf(space.total_inodes));
  const uint64_t free = space.total_inodes == 0 ? UINT64_MAX : space.available_inodes - kept;
  unasked_files_ = static_cast<int64_t>(std::min(kLongestTrust / kBlockSize, free / 4));
  return space;
}

Status RoomGuard::AdmitFile(bool ordered) {
  if (unasked_files_.fetch_sub(1) > 0) return OkStatus();
  ASSIGN_OR_RETURN(const DiskSpace space, Look());
  const uint64_t reserve = InodeReserveOf(space.total_inodes) / (ordered ? kIndexPart : 1);
  if (space.total_inodes == 0 || space.available_inodes > reserve) return OkStatus();
  return Status::Error(ErrorCode::kNoSpace, "the disk at {} is full: {} inodes left, {} reserved",
                       directory_, space.available_inodes, reserve);
}

Status RoomGuard::Admit(size_t size_bytes, bool ordered) {
  if (size_bytes == 0) return OkStatus();
  const auto wanted = static_cast<int64_t>(size_bytes);
  if (unasked_bytes_.fetch_sub(wanted) >= wanted) return OkStatus();
  ASSIGN_OR_RETURN(const DiskSpace space, Look());
  const uint64_t kept_for_ordered = AdmissionReserve(space);
  const uint64_t reserve = ordered ? kept_for_ordered / kIndexPart : kept_for_ordered;
  if (space.available_bytes < reserve + size_bytes) {
    unasked_bytes_ = 0;
    return Status::Error(ErrorCode::kNoSpace, "the disk at {} is full: {} bytes left, {} reserved",
                         directory_, space.available_bytes, reserve);
  }
  const uint64_t taken = kept_for_ordered + size_bytes;
  const uint64_t free = space.available_bytes > taken ? space.available_bytes - taken : 0;
  unasked_bytes_ = static_cast<int64_t>(std::min(kLongestTrust, free / 4));
  return OkStatus();
}

}  // namespace cairn
