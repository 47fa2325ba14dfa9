#include "metaserver/disk_reserve.h"

#include <algorithm>
#include <utility>

#include "common/disk_room.h"
#include "common/logging.h"

namespace cairn {

namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(200);

enum class Need {
  kNothing,  // it frees room, or nobody could without it: taken however little is left
  kLittle,   // it changes rows that are there
  kRoom,     // it adds rows, or bytes that a user chooses
};

// Has no `default`: a command that does not say what it needs does not compile.
Need NeedOf(const v1::Command& command) {
  switch (command.operation_case()) {
    case v1::Command::kCreate:
    case v1::Command::kMakeNode:
    case v1::Command::kMakeDirectory:
    case v1::Command::kMakeSymlink:
    case v1::Command::kLink:
      return Need::kRoom;
    case v1::Command::kRestore:
      return command.restore().has_load() ? Need::kRoom : Need::kNothing;
    case v1::Command::kSetXattr:  // ACLs too
      return command.set_xattr().remove() ? Need::kNothing : Need::kRoom;
    case v1::Command::kLock:
      return command.lock().type() == v1::LOCK_NONE ? Need::kNothing : Need::kLittle;
    // A small file's contents too: where they are refused, so is the truncation before them.
    case v1::Command::kCommitWrite:
    case v1::Command::kSetAttributes:
    case v1::Command::kRename:
    case v1::Command::kExtend:
    case v1::Command::kOpenTruncate:
    case v1::Command::kSetLayout:
      return Need::kLittle;
    // What frees room.
    case v1::Command::kUnlink:
    case v1::Command::kRemoveDirectory:
    case v1::Command::kCloseSession:
    case v1::Command::kEndExtend:
    case v1::Command::kCancelLock:
    case v1::Command::kBreakLock:
    case v1::Command::kReleaseOrphan:
    case v1::Command::kRemoveOrphan:
    case v1::Command::kFinishTrim:
    case v1::Command::kRemoveServer:
    // Only a mount with a session can remove anything, and after a change of leader it opens it
    // anew.
    case v1::Command::kOpenSession:
    // What the cluster lives on, or an operator asks for.
    case v1::Command::kFoundCluster:
    case v1::Command::kReserveInodes:
    case v1::Command::kJoinServer:
    case v1::Command::kCreateGroups:
    case v1::Command::kUpdateGroups:
    case v1::Command::kActivateGroups:
    case v1::Command::kSetPool:
    case v1::Command::kSetServer:
    case v1::Command::kRaiseClusterVersion:
    case v1::Command::kSetExport:
    case v1::Command::kRemoveExport:
    case v1::Command::kSetSettings:
    case v1::Command::kNoteRepair:
    case v1::Command::kNameMetaserver:
    case v1::Command::kMarkHash:
    case v1::Command::kStartScrub:
    case v1::Command::kRotateTokenKey:
    case v1::Command::OPERATION_NOT_SET:
      return Need::kNothing;
  }
  return Need::kRoom;  // no value of the enumeration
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
    space_ = *space;
  } else {
    LOG_WARN("room on the metaserver's disk is not known error={}", space.error());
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
  const Need need = NeedOf(command);
  if (need == Need::kNothing) return OkStatus();
  const DiskSpace space = Space();
  const uint64_t reserve = MetadataReserveOf(space.total_bytes);
  const uint64_t needed = need == Need::kRoom ? reserve : reserve / 2;
  if (space.available_bytes >= needed && !IsGivenUp()) return OkStatus();
  return Status::Error(ErrorCode::kNoSpace, "{} bytes are left on the metaserver's disk",
                       space.available_bytes);
}

}  // namespace cairn
