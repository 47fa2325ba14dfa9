#include "metaserver/runtime/ballast.h"

#include <algorithm>
#include <chrono>

#include "common/ballast_files.h"
#include "common/disk_room.h"
#include "common/logging.h"
#include "common/shortage_watch.h"

namespace cairn {

namespace {

constexpr Duration kTendEvery = std::chrono::milliseconds(200);
constexpr Duration kTendRoomyDiskEvery = std::chrono::seconds(1);
constexpr uint64_t kRoomyBytes = uint64_t{4} << 30;
// The log needs 16 MiB at once, and the state writes some more before the next look.
constexpr uint64_t kLeastLeft = 32u << 20;

// The store merges four write buffers at once, and each is up to a quarter of the reserve.
uint64_t SizeFor(const DiskSpace& disk) {
  return MetadataReserveOf(disk.total_bytes);
}

bool IsDiskFull(const DiskSpace& disk) {
  return disk.available_bytes < std::min(kLeastLeft, disk.total_bytes / 20);
}

}  // namespace

Duration Ballast::Tend() {
  const Result<DiskSpace> disk = files_.Space(directory_).transform(WithInodesAsRoom);
  if (!disk || disk->total_bytes == 0) return kTendEvery;
  if (IsDiskFull(*disk)) {
    GiveUp(disk->available_bytes);
  } else if (!is_whole_ && next_attempt_.Passed()) {
    const uint64_t size_bytes = SizeFor(*disk);
    // The file takes twice its size for a moment, and the stores need some room meanwhile.
    const uint64_t needed_bytes = MetadataReserveOf(disk->total_bytes) + size_bytes;
    if (disk->available_bytes >= std::max(needed_bytes, 3 * size_bytes)) Take(size_bytes);
  }
  return disk->available_bytes >= kRoomyBytes ? kTendRoomyDiskEvery : kTendEvery;
}

void Ballast::GiveWay() {
  const Result<DiskSpace> disk = files_.Space(directory_).transform(WithInodesAsRoom);
  if (disk && IsDiskFull(*disk)) GiveUp(disk->available_bytes);
}

void Ballast::GiveUp(uint64_t available_bytes) {
  is_whole_ = false;
  is_given_up_ = true;
  if (!files_.Exists(path_)) return;
  LOG_WARN("the disk is full, accepting only deletions left_bytes={}", available_bytes);
  const Result<bool> removed = RemoveBallast(files_, directory_);
  if (!removed) LOG_WARN("cannot release reserved disk space error={}", removed.error());
}

void Ballast::Take(uint64_t size_bytes) {
  const Status taken = MakeBallast(files_, directory_, size_bytes);
  if (IsShortage(taken.code())) {  // Somebody was faster, or there is a quota.
    next_attempt_ = Deadline::After(kBallastRetryTime);
    return;
  }
  if (!taken.ok()) LOG_WARN("cannot reserve emergency disk space error={}", taken);
  is_whole_ = true;  // or cannot be: this is not tried again
  if (is_given_up_.exchange(false)) LOG_INFO("disk space is available again");
}

}  // namespace cairn
