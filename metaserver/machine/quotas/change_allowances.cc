// Sessions take and return allowances. The use and all allowances together stay within the limit
// (rule Q1).
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/machine/quotas/quota_keeper.h"
#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

// A session gets at most this much beyond what it needs, and may need at most the second at once.
constexpr Room kLargestShare{uint64_t{256} << 20, 4096};
constexpr Room kLargestNeed{uint64_t{2} << 30, 4096};
constexpr uint64_t kMaxAllowanceCount = uint64_t{1} << 62;

Room HeldIn(const v1::AllowanceRecord& record) {
  return Room::From(record.granted()) - Room::From(record.released());
}

// An allowance that holds nothing has no row. The next request says where its counts stand.
Status StoreAllowance(SessionId session, QuotaId quota, const Room& held_before,
                      const v1::AllowanceRecord& record, MetadataTransaction& txn) {
  const Room held = HeldIn(record);
  std::string key = schema::AllowanceKey(session, quota);
  held.empty() ? txn.Erase(std::move(key)) : txn.Put(std::move(key), record);
  ASSIGN_OR_RETURN(const auto row, LoadRow<v1::HeldRecord>(txn, schema::HeldKey(quota)));
  v1::HeldRecord all = row.value_or(v1::HeldRecord());
  *all.mutable_held() = (Room::From(all.held()) + held - held_before).ToAmount();
  all.set_sessions(all.sessions() + (held.empty() ? 0 : 1) - (held_before.empty() ? 0 : 1));
  all.sessions() == 0 ? txn.Erase(schema::HeldKey(quota)) : txn.Put(schema::HeldKey(quota), all);
  return OkStatus();
}

// Returns what the session gets. The shares shrink near the limit, so that few must be recalled.
Result<Room> Grant(const Standing& standing, const Room& need, const v1::Command& command) {
  const v1::Time& now = command.time();
  const Room largest = command.change_allowances().only_needed() ? Room() : kLargestShare;
  Room grant;
  Status busy;
  for (const RoomPart part : kRoomParts) {
    if (need.*part == 0) continue;
    if (Status room = standing.CheckRoom(part, need.*part, now); !room.ok()) {
      if (room.code() != ErrorCode::kBusy) return Fail(std::move(room));
      busy = std::move(room);
      continue;
    }
    const uint64_t free =
        standing.Limit(part, now) - standing.used.*part - standing.held.*part - need.*part;
    grant.*part = need.*part + std::min(largest.*part, free / (2 * standing.sessions + 2));
  }
  RETURN_IF_ERROR(busy);
  return grant;
}

Status ChangeAllowance(SessionId session, const v1::Allowance& asked, const v1::Command& command,
                       MetadataTransaction& txn) {
  const QuotaId quota{asked.quota()};
  ASSIGN_OR_RETURN(const auto row,
                   LoadRow<v1::AllowanceRecord>(txn, schema::AllowanceKey(session, quota)));
  v1::AllowanceRecord record = row.value_or(v1::AllowanceRecord());
  const Room held_before = HeldIn(record);
  Room released = Room::From(record.released());
  released.RaiseTo(Room::From(asked.released()));
  Room granted = Room::From(record.granted());
  granted.RaiseTo(released);
  const Room need = Room::From(asked.granted()) - granted;
  if (!(need - kLargestNeed).empty() ||
      std::max(granted.bytes, granted.inodes) > kMaxAllowanceCount) {
    return Status::Error(ErrorCode::kTooLarge,
                         "cannot reserve another {} bytes and {} inodes of quota in one request",
                         need.bytes, need.inodes);
  }
  if (!need.empty()) {
    ASSIGN_OR_RETURN(std::optional<Standing> standing, LoadStanding(txn, quota));
    if (standing) {
      standing->held = standing->held + (granted - released) - held_before;
      if (MetaBugIs(MetaBug::kQuotaIgnoresAllowances)) standing->held = granted - released;
      ASSIGN_OR_RETURN(const Room grant, Grant(*standing, need, command));
      granted += grant;
    }
  }
  *record.mutable_granted() = granted.ToAmount();
  *record.mutable_released() = released.ToAmount();
  return StoreAllowance(session, quota, held_before, record, txn);
}

}  // namespace

Result<v1::Outcome> ChangeAllowances(const v1::Command& command, MetadataTransaction& txn) {
  const SessionId session(command.change_allowances().session());
  ASSIGN_OR_RETURN(const auto row, txn.Get(schema::SessionKey(session)));
  if (!row) return Fail(ErrorCode::kUnknownSession, "session {}", session);
  v1::Outcome outcome;
  for (const v1::Allowance& asked : command.change_allowances().allowances()) {
    const Status status = ChangeAllowance(session, asked, command, txn);
    if (status.code() != ErrorCode::kBusy) {
      RETURN_IF_ERROR(status);
      continue;
    }
    outcome.set_code(static_cast<uint32_t>(status.code()));
    outcome.set_message(status.message());
    outcome.mutable_quotas()->add_contended(asked.quota());
  }
  if (outcome.code() != 0) txn.RollBack();
  return outcome;
}

Status EraseAllowances(SessionId session, MetadataTransaction& txn) {
  std::vector<std::pair<QuotaId, Room>> allowances;
  const std::string prefix = schema::AllowancePrefix(session);
  const auto add = [&](std::string_view key, const v1::AllowanceRecord& record) {
    allowances.emplace_back(QuotaId{schema::KeyNumber(key.substr(prefix.size()))}, HeldIn(record));
  };
  RETURN_IF_ERROR(VisitRows<v1::AllowanceRecord>(txn, prefix, add));
  for (const auto& [quota, held] : allowances) {
    RETURN_IF_ERROR(StoreAllowance(session, quota, held, {}, txn));
  }
  return OkStatus();
}

}  // namespace cairn
