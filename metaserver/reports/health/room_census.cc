#include "metaserver/reports/health/room_census.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "health/item.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/usage/readiness.h"
#include "metaserver/reports/health/mirror_health.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr size_t kMostPartsShown = 20;  // This counts for the owners, and for each directory.
constexpr uint32_t kDeepestPart = 4;
constexpr uint64_t kSmallestPartShare = 50;  // Below the root, smaller directories are left out.
constexpr size_t kMostQuotasShown = 1000;
constexpr size_t kMostQuotaItems = 20;
constexpr Duration kShortestRoomLife = std::chrono::seconds(1);
constexpr int kRoomLifePerWork = 50;

// Returns the largest of the sums whose keys begin with `prefix`, each with the id that ends its
// key.
Result<std::vector<v1::RoomUse::Part>> FindLargest(const ReadView& view, const std::string& prefix,
                                                   size_t& rows_left, v1::RoomUse& room) {
  std::vector<v1::RoomUse::Part> parts;
  const auto add = [&](std::string_view key, v1::Sums sums) {
    if (rows_left == 0) {
      room.set_is_partial(true);
      return false;
    }
    --rows_left;
    v1::RoomUse::Part& part = parts.emplace_back();
    part.mutable_subject()->set_id(schema::KeyNumber(key.substr(key.size() - sizeof(uint64_t))));
    *part.mutable_sums() = std::move(sums);
    return true;
  };
  RETURN_IF_ERROR(ScanRows<v1::Sums>(view, prefix, add));
  std::ranges::stable_sort(parts, std::greater(), [](const v1::RoomUse::Part& part) {
    return std::pair(part.sums().allocated_bytes(), part.sums().files());
  });
  parts.resize(std::min(parts.size(), kMostPartsShown));
  return parts;
}

Status AddLargestDirectories(const ReadView& view, InodeId parent, uint32_t depth,
                             size_t& rows_left, v1::RoomUse& room) {
  ASSIGN_OR_RETURN(auto parts, FindLargest(view, schema::TreeSumsPrefix(parent), rows_left, room));
  const uint64_t least = room.total().allocated_bytes() / kSmallestPartShare;
  for (v1::RoomUse::Part& part : parts) {
    const bool is_large = part.sums().allocated_bytes() > least;
    if (!is_large && depth > 1) break;
    const InodeId directory(part.subject().id());
    part.set_depth(depth);
    AddSubjectPath(view, *part.mutable_subject());
    *room.add_directories() = std::move(part);
    if (!is_large || depth == kDeepestPart) continue;
    RETURN_IF_ERROR(AddLargestDirectories(view, directory, depth + 1, rows_left, room));
  }
  return OkStatus();
}

Status AddLargestOwners(const ReadView& view, v1::QuotaSubject::Kind kind, size_t rows_left,
                        v1::RoomUse& room) {
  const bool of_users = kind == v1::QuotaSubject::USER;
  std::string prefix =
      schema::OwnerSumsKey(of_users ? schema::UserOwner(0) : schema::GroupOwner(0));
  prefix.resize(prefix.size() - sizeof(uint32_t));
  ASSIGN_OR_RETURN(auto parts, FindLargest(view, prefix, rows_left, room));
  for (v1::RoomUse::Part& part : parts) {
    part.mutable_subject()->set_kind(kind);
    part.mutable_subject()->set_id(part.subject().id() & UINT32_MAX);
    *(of_users ? room.add_users() : room.add_groups()) = std::move(part);
  }
  return OkStatus();
}

Status AddFullestQuotas(const ReadView& view, const v1::Time& now, v1::RoomUse& room) {
  std::vector<v1::QuotaStatus> quotas;
  ASSIGN_OR_RETURN(const std::vector<QuotaId> ids, ListQuotaIds(view));
  for (const QuotaId id : ids) {
    const std::optional<Standing> standing = LoadStanding(view, id).value_or(std::nullopt);
    if (standing && !id.is_default()) quotas.push_back(DescribeQuota(*standing, now));
  }
  std::ranges::stable_sort(quotas, std::greater(), [](const v1::QuotaStatus& quota) {
    return std::pair(quota.state(), quota.fullness());
  });
  room.set_quota_count(quotas.size());
  for (v1::QuotaStatus& quota : quotas) {
    if (quota.state() == v1::QuotaStatus::FULL) {
      room.set_full_quotas(room.full_quotas() + 1);
    } else if (quota.state() != v1::QuotaStatus::OK) {
      room.set_nearly_full_quotas(room.nearly_full_quotas() + 1);
    }
    if (static_cast<size_t>(room.quotas_size()) == kMostQuotasShown) continue;
    AddSubjectPath(view, *quota.mutable_subject());
    *room.add_quotas() = std::move(quota);
  }
  return OkStatus();
}

v1::HealthItem QuotaItem(HealthCode code, const v1::QuotaStatus& quota) {
  const v1::QuotaSubject& subject = quota.subject();
  const QuotaId id = QuotaId::Of(static_cast<QuotaId::Kind>(subject.kind()), subject.id());
  std::string text = fmt::format("{:.0f} % of its quota is used", 100 * quota.fullness());
  const bool has_grace_ended = quota.has_grace_seconds_left() && quota.grace_seconds_left() == 0;
  bool is_at_hard_limit = quota.state() == v1::QuotaStatus::FULL && !has_grace_ended;
  std::string usage;
  for (const RoomPart part : kRoomParts) {
    const uint64_t used = Room::From(quota.used()).*part;
    const uint64_t hard = Room::From(quota.limits().hard()).*part;
    const uint64_t soft = Room::From(quota.limits().soft()).*part;
    if (hard == 0 && soft == 0) continue;
    is_at_hard_limit |= hard > 0 && used >= hard;
    usage += "; " + QuotaAmountText(part, used) + " used";
    if (soft > 0) usage += ", soft limit " + QuotaAmountText(part, soft);
    if (hard > 0) usage += ", hard limit " + QuotaAmountText(part, hard);
  }
  if (is_at_hard_limit) {
    text = "its hard limit is reached, so writes or new files fail";
  } else if (quota.has_grace_seconds_left()) {
    const uint64_t minutes = (quota.grace_seconds_left() + 59) / 60;
    text += minutes == 0 ? ", and the grace period has ended"
                         : fmt::format(", and the grace period ends in {} h {} min", minutes / 60,
                                       minutes % 60);
  }
  return MakeHealthItem(code,
                        subject.path().empty() ? QuotaName(id) : "directory " + subject.path(),
                        text + usage + (quota.is_inherited() ? " (default quota)" : ""));
}

}  // namespace

Result<v1::RoomUse> CountRoom(const ReadView& view, const v1::Time& now, size_t most_rows) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasSums(state));
  v1::RoomUse room;
  ASSIGN_OR_RETURN(const auto total,
                   LoadRow<v1::Sums>(view, schema::TreeSumsKey(InodeId(), kRootInode)));
  *room.mutable_total() = total.value_or(v1::Sums());
  RETURN_IF_ERROR(AddLargestOwners(view, v1::QuotaSubject::USER, most_rows, room));
  RETURN_IF_ERROR(AddLargestOwners(view, v1::QuotaSubject::GROUP, most_rows, room));
  RETURN_IF_ERROR(AddLargestDirectories(view, kRootInode, 1, most_rows, room));
  RETURN_IF_ERROR(AddFullestQuotas(view, now, room));
  return room;
}

std::vector<v1::HealthItem> DiagnoseQuotas(const v1::RoomUse& room) {
  std::vector<v1::HealthItem> items;
  for (const bool of_full : {true, false}) {
    const HealthCode code = of_full ? HealthCode::kQuotaFull : HealthCode::kQuotaNearlyFull;
    const uint64_t count = of_full ? room.full_quotas() : room.nearly_full_quotas();
    uint64_t shown = 0;
    for (const v1::QuotaStatus& quota : room.quotas()) {
      if (quota.state() == v1::QuotaStatus::OK || shown == kMostQuotaItems) break;
      if ((quota.state() == v1::QuotaStatus::FULL) != of_full) continue;
      items.push_back(QuotaItem(code, quota));
      ++shown;
    }
    if (shown == count) continue;
    items.push_back(MakeHealthItem(code, "other quotas",
                                   fmt::format("{} more in the same state", count - shown)));
  }
  return items;
}

void AddCallerQuotas(const v1::GetQuotasResponse& quotas, v1::GetHealthResponse& health) {
  for (const v1::QuotaStatus& quota : quotas.quotas()) {
    if (quota.state() == v1::QuotaStatus::OK) continue;
    const bool is_full = quota.state() == v1::QuotaStatus::FULL;
    v1::HealthItem& item = *health.add_items();
    item = QuotaItem(is_full ? HealthCode::kQuotaFull : HealthCode::kQuotaNearlyFull, quota);
    if (quota.subject().kind() != v1::QuotaSubject::DIRECTORY) continue;
    item.set_subject(quota.levels_up() == 0 ? "this directory" : "a parent directory");
  }
}

void HideRoomPaths(v1::Overview& overview) {
  HideMirrorPaths(overview);
  HealthItems& items = *overview.mutable_health();
  const auto is_of_quota = [](const v1::HealthItem& item) {
    return item.code() == HealthCodeName(HealthCode::kQuotaFull) ||
           item.code() == HealthCodeName(HealthCode::kQuotaNearlyFull);
  };
  items.erase(std::remove_if(items.begin(), items.end(), is_of_quota), items.end());
  for (v1::HealthItem& item : items) {
    if (item.code() == HealthCodeName(HealthCode::kSnapshotMissed)) item.set_subject("a schedule");
  }
  for (v1::QueueStatus& queue : *overview.mutable_queues()) queue.clear_path();
  if (!overview.has_room()) return;
  v1::RoomUse& room = *overview.mutable_room();
  for (v1::RoomUse::Part& part : *room.mutable_directories()) part.mutable_subject()->clear_path();
  for (auto& snapshots : *room.mutable_snapshots()) snapshots.mutable_subject()->clear_path();
  for (v1::QuotaStatus& quota : *room.mutable_quotas()) quota.mutable_subject()->clear_path();
  for (v1::HealthItem& item : DiagnoseQuotas(room)) *items.Add() = std::move(item);
}

std::shared_ptr<const v1::RoomUse> RoomCensus::Get() {
  absl::MutexLock lock(&mu_);
  if (!expires_.Passed()) return room_;
  const BootTime began = SystemClock().Now();
  Result<v1::RoomUse> room = CountRoom(*state_.View(), state_.Now());
  room_ = room ? std::make_shared<const v1::RoomUse>(*std::move(room)) : nullptr;
  const Duration work = SystemClock().Now() - began;
  expires_ = Deadline::After(std::max(kShortestRoomLife, kRoomLifePerWork * work));
  return room_;
}

}  // namespace cairn
