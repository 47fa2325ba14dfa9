#include "metaserver/runtime/disk_reserve.h"

#include <algorithm>
#include <utility>

#include "common/disk_room.h"
#include "common/logging.h"
#include "metaserver/machine/apply/command_table.h"
#include "namespace/operations/access_time.h"

namespace cairn {

namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(200);
// A chunkserver has a smaller reserve, so it accepts writes again before the metaserver does.
constexpr Duration kDataDiskCountsAsFullFor = std::chrono::seconds(5);
// The leader looks at the data disks once a second, and one that shares this disk fills with it.
constexpr Duration kFullDataDiskIsSeenWithin = std::chrono::seconds(3);

bool IsBelowReserve(const DiskSpace& space) {
  return space.available_bytes < MetadataReserveOf(space.total_bytes);
}

bool StoresAcceptedWrites(const v1::Command& command) {
  if (command.has_commit_write()) return !TellsOnlyOfReading(command.commit_write());
  return command.has_commit_writes() || command.extend().has_chunks();
}

// A database is read under locks, and a shorter retention frees space.
bool IsNeededToReadOrFree(const v1::Command& command) {
  const auto& steps = command.snapshot().steps();
  return command.has_lock() || command.trash().has_set() ||
         (steps.size() == 1 && steps[0].kind() == v1::SnapshotCommand::SCHEDULE);
}

}  // namespace

DiskReserve::DiskReserve(std::function<Result<DiskSpace>()> look, const Ballast* ballast)
    : look_(std::move(look)), ballast_(ballast) {}

DiskSpace DiskReserve::Space() {
  absl::MutexLock lock(&mu_);
  const BootTime now = SystemClock().Now();
  if (now < next_look_) return space_;
  next_look_ = now + kLookEvery;
  const Result<DiskSpace> space = look_();
  if (space.has_value()) {
    if (space_.total_bytes > 0 && !IsBelowReserve(space_) && IsBelowReserve(*space))
      data_disk_full_until_ = std::max(data_disk_full_until_, now + kFullDataDiskIsSeenWithin);
    space_ = *space;
  } else {
    LOG_WARN("cannot determine free space on the metadata disk error={}", space.error());
  }
  return space_;
}

bool DiskReserve::HasRoomToApply() {
  const DiskSpace space = Space();
  return space.available_bytes >= MetadataReserveOf(space.total_bytes) / 8;
}

DiskSpace DiskReserve::Writable() {
  DiskSpace space = Space();
  const uint64_t reserve = MetadataReserveOf(space.total_bytes);
  space.available_bytes -= std::min(space.available_bytes, reserve);
  if (IsGivenUp()) space.available_bytes = 0;
  return space;
}

Status DiskReserve::Admit(const v1::Command& command) {
  const RoomNeeded need = TraitsOf(command).operation.room;
  if (need == RoomNeeded::kNone) return OkStatus();
  const DiskSpace space = Space();
  const uint64_t reserve = MetadataReserveOf(space.total_bytes);
  if (StoresAcceptedWrites(command)) {
    if (space.available_bytes >= reserve / 4) return OkStatus();
    return {ErrorCode::kBusy, "writes are waiting for space on the metaserver's disk"};
  }
  if (IsNeededToReadOrFree(command) && space.available_bytes >= reserve / 3) return OkStatus();
  const uint64_t needed = need == RoomNeeded::kAddsRows ? reserve : reserve / 2;
  if (space.available_bytes >= needed && !IsGivenUp()) return OkStatus();
  return Status::Error(AwaitsDataDisk() ? ErrorCode::kBusy : ErrorCode::kNoSpace,
                       "the metaserver's disk is full: the remaining {} MiB are reserved",
                       space.available_bytes >> 20);
}

void DiskReserve::OnFullDataDisk() {
  absl::MutexLock lock(&mu_);
  data_disk_full_until_ = SystemClock().Now() + kDataDiskCountsAsFullFor;
}

void DiskReserve::SetExpectsDataSpace(bool expects) {
  absl::MutexLock lock(&mu_);
  expects_data_space_ = expects;
}

bool DiskReserve::AwaitsDataDisk() {
  absl::MutexLock lock(&mu_);
  return expects_data_space_ && SystemClock().Now() < data_disk_full_until_;
}

bool DiskReserve::AdmitsNewWrites() {
  const DiskSpace space = Space();
  return space.available_bytes >= MetadataReserveOf(space.total_bytes) / 2 && !IsGivenUp();
}

}  // namespace cairn
