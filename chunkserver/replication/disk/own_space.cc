#include "chunkserver/replication/disk/own_space.h"

#include <algorithm>

#include "common/disk_room.h"

namespace cairn {
namespace {

// A mount can accept so many small files before it hears that the disk is nearly full.
constexpr uint64_t kInodesUnseen = 1000;
// Mapped pages that may be admitted before the primaries hear that the reserve is used up.
constexpr uint64_t kMappedUnseenBytes = 8u << 20;
// A fold that has failed may never repay.
constexpr Duration kLoanLifetime = std::chrono::minutes(1);
// The file system needs a moment to free the space of a removed file.
constexpr Duration kRepaymentTime = std::chrono::seconds(1);

// An answer is used no longer than the fastest disk needs to fill the space that it has shown.
// Otherwise one writer could use up the space of folds and mapped pages between two answers.
Duration LifetimeOfAnswer(uint64_t available_bytes) {
  constexpr uint64_t kMaxBytesPerMicrosecond = 10'000;
  constexpr uint64_t kMaxMicroseconds = 100'000;
  return std::chrono::microseconds(
      std::min(available_bytes / kMaxBytesPerMicrosecond, kMaxMicroseconds));
}

bool HasFewInodes(const DiskSpace& space) {
  return space.total_inodes > 0 &&
         space.available_inodes < InodeReserveOf(space.total_inodes) + kInodesUnseen;
}

}  // namespace

uint64_t OwnSpace::available_bytes() {
  return Ask().available_bytes;
}

bool OwnSpace::near_full() {
  return Ask().near_full && !has_room_elsewhere_;
}

bool OwnSpace::has_mapped_reserve() {
  const Room room = Ask();
  return room.available_bytes > 0 ||
         (!room.short_of_inodes && room.fold_bytes > kMaxFoldBytes + kMappedUnseenBytes);
}

bool OwnSpace::short_of_inodes() {
  absl::MutexLock lock(&mu_);
  return room_.short_of_inodes;
}

bool OwnSpace::copies_on_write() {
  absl::MutexLock lock(&mu_);
  return room_.copies_on_write;
}

void OwnSpace::Lend(ChunkId upper, uint64_t size_bytes) {
  absl::MutexLock lock(&mu_);
  Loan& loan = loans_[upper];
  loan = {std::clamp(size_bytes, loan.size_bytes, kMaxFoldBytes), clock_.Now() + kLoanLifetime};
}

bool OwnSpace::Repay(ChunkId upper) {
  absl::MutexLock lock(&mu_);
  const auto loan = loans_.find(upper);
  if (loan == loans_.end()) return false;
  loan->second.expiry = clock_.Now() + kRepaymentTime;
  return true;
}

uint64_t OwnSpace::SumLoans(BootTime now) {
  static_assert(kMaxFoldBytes <= kAdmittedUnseen / 2);
  std::erase_if(loans_, [now](const auto& loan) { return loan.second.expiry < now; });
  uint64_t sum = 0;
  for (const auto& [upper, loan] : loans_) sum += loan.size_bytes;
  return std::min(sum, kMaxFoldBytes);
}

OwnSpace::Room OwnSpace::Ask() {
  const BootTime now = clock_.Now();
  {
    absl::MutexLock lock(&mu_);
    if (asked_ != BootTime{} && now - asked_ < LifetimeOfAnswer(room_.available_bytes))
      return room_;
    asked_ = now;
  }
  const Result<DiskSpace> space = store_.Space();
  const uint64_t reclaimable_bytes = store_.Counters().reclaimable_bytes;
  absl::MutexLock lock(&mu_);
  if (space.has_value()) {
    const uint64_t kept = AdmissionReserve(*space) + kAdmittedUnseen - SumLoans(now);
    // The store deletes reclaimable files when a write needs their space.
    const uint64_t free = space->available_bytes +
                          std::min(reclaimable_bytes, space->total_bytes - space->available_bytes);
    const uint64_t by_bytes = free - std::min(free, kept);
    const uint64_t by_inodes = BytesLeftByInodes(*space, InodeReserveOf(space->total_inodes));
    room_.available_bytes = std::min(by_bytes, by_inodes);
    room_.fold_bytes =
        space->available_bytes - std::min(space->available_bytes, AdmissionReserve(*space) / 2);
    room_.short_of_inodes = by_inodes < by_bytes;
    room_.copies_on_write = space->copies_on_write;
    room_.near_full = IsNearFull(space->total_bytes, room_.available_bytes) || HasFewInodes(*space);
  }
  return room_;
}

}  // namespace cairn
