#include "metaserver/leader/disks/stamp_check.h"

#include <algorithm>

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/placement/group_row.h"

namespace cairn {
namespace {

bool IsOfferTaken(const v1::DiskStamp& disk, const v1::DiskStamp& row) {
  return disk.offer() != 0 && disk.offer() == row.token();
}

// Two processes cannot listen at one address in one boot.
bool ListensAsBefore(const v1::JoinRequest& request, const v1::ServerRecord& row) {
  return request.frames().SerializeAsString() == row.frames().SerializeAsString();
}

JoinVerdict JudgeOlderCopy(const v1::JoinRequest& request, const v1::ServerRecord& row,
                           Duration silence, const MapSnapshot& map) {
  // A copy at another address never takes over, because the disk itself may only be rebooting.
  const bool elsewhere = PlaceOf(request.frames()) != PlaceOf(row.frames());
  if (elsewhere || silence <= kAliveWithin) return JoinVerdict::kClone;
  if (silence <= timing::kMemberRemoved || CountGroupsThatNeed(map, ServerId(row.id())) > 0) {
    return JoinVerdict::kOlderCopy;
  }
  const bool ready = request.incarnation() > row.incarnation() && request.stamp().offer() != 0;
  return ready ? JoinVerdict::kRefill : JoinVerdict::kRaiseIncarnation;
}

}  // namespace

StampOrder CompareStamps(const v1::DiskStamp& disk, const v1::DiskStamp& row) {
  if (disk.token() == row.token() || IsOfferTaken(disk, row)) return StampOrder::kSame;
  return disk.number() > row.number() ? StampOrder::kNewer : StampOrder::kOlder;
}

JoinVerdict JudgeJoin(const v1::JoinRequest& request, const v1::ServerRecord& row, Duration silence,
                      const MapSnapshot& map) {
  const StampOrder order = CompareStamps(request.stamp(), row.stamp());
  if (order == StampOrder::kNewer) return JoinVerdict::kNewer;
  if (!row.has_stamp()) return JoinVerdict::kAdmit;
  const bool is_holder = order == StampOrder::kSame && ListensAsBefore(request, row) &&
                         request.incarnation() == row.incarnation();
  // The process may have joined other metaservers, which left its stamp alone. It is new to these.
  const bool is_new = request.first_of_process() ||
                      (order == StampOrder::kSame && request.incarnation() > row.incarnation());
  if (!is_new) return is_holder ? JoinVerdict::kAdmit : JoinVerdict::kClone;
  if (order == StampOrder::kOlder) return JudgeOlderCopy(request, row, silence, map);
  // The answer to this very join was lost.
  if (is_holder && IsOfferTaken(request.stamp(), row.stamp())) return JoinVerdict::kAdmit;
  const bool holder_has_ended = request.clean_stop() || ListensAsBefore(request, row);
  if (!holder_has_ended && silence <= timing::kMemberRemoved) return JoinVerdict::kAwaitHolder;
  return request.incarnation() > row.incarnation() ? JoinVerdict::kAdmit
                                                   : JoinVerdict::kRaiseIncarnation;
}

int CountGroupsThatNeed(const MapSnapshot& map, ServerId disk) {
  const auto is_active_disk = [&](const v1::Member& member) {
    return member.server() == disk.value && member.state() == v1::MEMBER_ACTIVE;
  };
  int count = 0;
  for (const auto& [id, group] : map.groups) {
    if (group.lost()) continue;
    if (std::ranges::any_of(group.members(), is_active_disk) ||
        std::ranges::any_of(group.activated(), is_active_disk)) {
      ++count;
    }
  }
  return count;
}

std::string PlaceOf(const v1::Endpoint& frames) {
  if (frames.host().empty()) return frames.unix_path();
  return fmt::format("{}:{}", frames.host(), frames.port());
}

std::string OutdatedMetadataText(const std::string& disk) {
  return fmt::format(
      "{} has seen newer metadata than the metaservers have, so requests are blocked. Restore "
      "their newest directories. If those are lost, run 'cairn meta backup save' and restore that "
      "backup, which loses the newer files. If the metaservers are current and the disk was used "
      "with a clone of them, stop its chunkserver",
      disk);
}

}  // namespace cairn
