#include "chunkserver/replication/core/witnesses.h"

#include <algorithm>
#include <utility>

namespace cairn {
namespace {

bool HasLostPower(const GroupRow& row) {
  return row.power_lost > row.last_activated;
}

}  // namespace

// An epoch that is activated before its peering is either a new group's first, or another process
// has served in it under this incarnation, which only an old image of the disk brings about. Two
// restarted members are active together only after one has heard the witnesses for both.
bool WasRestarted(const GroupRow& row, ServerId self, Incarnation incarnation) {
  const auto is_earlier_self = [&](const ActivatedMember& member) {
    return member.server == self && member.incarnation != incarnation;
  };
  if (row.activated) return true;
  return row.active_count() == 1 && std::ranges::any_of(row.last_active, is_earlier_self);
}

std::vector<ActivatedMember> ReturningMembers(const GroupRow& row) {
  const std::vector<ServerId> syncing = row.Syncing();
  std::vector<ActivatedMember> returning;
  for (const ActivatedMember& member : row.last_active) {
    if (std::ranges::count(syncing, member.server) > 0) returning.push_back(member);
  }
  return returning;
}

// Once the group is known to have lost power, it counts on no page cache at all.
bool IsCompleteWitness(const GroupRow& row, const ActivatedMember& member,
                       const std::string& boot_id) {
  return HasLostPower(row) || (!member.boot_id.empty() && boot_id == member.boot_id);
}

Duration WitnessWait(const WitnessPatience& patience, const GroupRow& row, bool has_witness) {
  if (has_witness) return patience.all;
  return HasLostPower(row) ? patience.first_after_power_loss : patience.first;
}

Duration PeeringHistory::TimeWaited(Epoch epoch, BootTime now) {
  if (std::exchange(waiting_epoch_, epoch) != epoch) waiting_since_ = now;
  return now - waiting_since_;
}

}  // namespace cairn
