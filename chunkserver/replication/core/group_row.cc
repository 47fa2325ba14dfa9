#include "chunkserver/replication/core/group_row.h"

#include <algorithm>

namespace cairn {

std::optional<ServerId> GroupRow::primary() const {
  for (const GroupMember& member : members) {
    if (member.active) return member.server;
  }
  return std::nullopt;
}

bool GroupRow::IsRebuilding() const {
  return std::ranges::any_of(members, &GroupMember::rebuilds);
}

bool GroupRow::IsMember(ServerId server) const {
  return std::any_of(members.begin(), members.end(),
                     [&](const GroupMember& m) { return m.server == server; });
}

bool GroupRow::IsActive(ServerId server) const {
  return std::any_of(members.begin(), members.end(),
                     [&](const GroupMember& m) { return m.server == server && m.active; });
}

size_t GroupRow::active_count() const {
  return static_cast<size_t>(
      std::count_if(members.begin(), members.end(), [](const GroupMember& m) { return m.active; }));
}

std::vector<ServerId> GroupRow::Active(ServerId except) const {
  std::vector<ServerId> servers;
  for (const GroupMember& member : members) {
    if (member.active && member.server != except) servers.push_back(member.server);
  }
  return servers;
}

std::vector<ServerId> GroupRow::Syncing() const {
  std::vector<ServerId> servers;
  for (const GroupMember& member : members) {
    if (!member.active && !member.leaving) servers.push_back(member.server);
  }
  return servers;
}

std::vector<ServerId> GroupRow::Leaving() const {
  std::vector<ServerId> servers;
  for (const GroupMember& member : members) {
    if (member.leaving) servers.push_back(member.server);
  }
  return servers;
}

GroupRowPtr GroupRowOf(const v1::PlacementGroup& message) {
  auto row = std::make_shared<GroupRow>();
  row->id = PgId(message.id());
  row->epoch = Epoch(message.epoch());
  row->pool = PoolId(message.pool());
  row->activated = message.activated_epoch() == message.epoch();
  row->power_lost = Epoch(message.power_lost_epoch());
  row->changed_at = message.changed_at();
  for (const v1::Member& member : message.members()) {
    if (member.state() == v1::MEMBER_NONE) continue;
    row->members.push_back({ServerId(member.server()), member.state() == v1::MEMBER_ACTIVE,
                            Incarnation(member.incarnation()), member.state() == v1::MEMBER_LEAVING,
                            member.passed_by(), member.rebuilds()});
  }
  row->holds_parts = message.holds_parts();
  row->is_lost = message.lost();
  row->last_activated = Epoch(message.activated_epoch());
  for (const v1::Member& member : message.activated()) {
    row->last_active.push_back(
        {ServerId(member.server()), Incarnation(member.incarnation()), member.boot_id()});
  }
  return row;
}

bool Supersedes(const v1::PlacementGroup& message, const GroupRow& known) {
  if (Epoch(message.epoch()) != known.epoch) return Epoch(message.epoch()) > known.epoch;
  return message.changed_at() > known.changed_at;
}

OwnRole RoleIn(const GroupRow& row, ServerId self, Incarnation incarnation) {
  for (const GroupMember& member : row.members) {
    if (member.server != self || member.leaving) continue;
    if (!member.active) return OwnRole::kSyncing;
    if (member.incarnation != incarnation) continue;
    return row.primary() == self ? OwnRole::kPrimary : OwnRole::kReplica;
  }
  return OwnRole::kNone;
}

Status CheckIsPrimary(const Assignment& assignment) {
  if (assignment.role == OwnRole::kPrimary) return OkStatus();
  return Status::Error(ErrorCode::kNotPrimary,
                       "this server is not the primary of placement group {}", assignment.row->id);
}

Status CheckSentByPrimary(const Assignment& assignment, ServerId sender) {
  const GroupRow& row = *assignment.row;
  if (row.primary() != sender) {
    return Status::Error(ErrorCode::kNotPrimary,
                         "server {} is not the primary of placement group {} at epoch {}", sender,
                         row.id, row.epoch);
  }
  if (assignment.role != OwnRole::kNone) return OkStatus();
  return Status::Error(ErrorCode::kStaleEpoch,
                       "this incarnation of the server is not a member of placement group {}",
                       row.id);
}

Status CheckSentByMember(const GroupRow& row, ServerId self, ServerId sender) {
  if (row.IsMember(sender) && row.IsMember(self)) return OkStatus();
  return Status::Error(ErrorCode::kNotPrimary, "server {} is not a member of placement group {}",
                       sender, row.id);
}

}  // namespace cairn
