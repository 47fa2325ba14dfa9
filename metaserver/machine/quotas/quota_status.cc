#include "metaserver/machine/quotas/quota_status.h"

#include <algorithm>
#include <set>
#include <vector>

#include "common/printable.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr double kNearlyFullShare = 0.9;
// A write is refused as a whole, so a quota seldom gets exactly full.
constexpr uint64_t kFullWithinBytes = uint64_t{1} << 20;
constexpr size_t kMostSubjectPathBytes = 1024;

// Returns the limit that comes first, or 0.
uint64_t NearestLimit(const Standing& standing, RoomPart part) {
  const uint64_t soft = Room::From(standing.record.limits().soft()).*part;
  return soft > 0 ? soft : Room::From(standing.record.limits().hard()).*part;
}

v1::QuotaStatus::State StateOf(const Standing& standing, RoomPart part, const v1::Time& now) {
  const uint64_t limit = standing.Limit(part, now);
  const uint64_t slack = part == &Room::bytes ? std::min(kFullWithinBytes, limit / 100) : 0;
  if (standing.used.*part >= limit - slack) return v1::QuotaStatus::FULL;
  if (standing.GraceLeftMs(part, now)) return v1::QuotaStatus::IN_GRACE;
  const auto nearest = static_cast<double>(NearestLimit(standing, part));
  const bool is_near =
      nearest > 0 && static_cast<double>(standing.used.*part) >= kNearlyFullShare * nearest;
  return is_near ? v1::QuotaStatus::NEARLY_FULL : v1::QuotaStatus::OK;
}

Result<std::set<QuotaId>> OwnersAskedFor(const v1::GetQuotasRequest& request, bool sees_all) {
  const v1::Caller& caller = request.caller();
  std::set<QuotaId> own{QuotaId::OfUser(caller.uid()), QuotaId::OfGroup(caller.gid())};
  for (const uint32_t gid : caller.groups()) own.insert(QuotaId::OfGroup(gid));
  if (!request.has_owner()) return own;
  const v1::QuotaSubject& owner = request.owner();
  const auto id = static_cast<uint32_t>(owner.id());
  if (id != owner.id() ||
      (owner.kind() != v1::QuotaSubject::USER && owner.kind() != v1::QuotaSubject::GROUP)) {
    return Fail(ErrorCode::kInvalidArgument, "the owner must be a user or a group");
  }
  const QuotaId quota =
      owner.kind() == v1::QuotaSubject::USER ? QuotaId::OfUser(id) : QuotaId::OfGroup(id);
  if (sees_all || own.contains(quota)) return std::set{quota};
  return Fail(ErrorCode::kPermission, "only root can view the quota of {}", QuotaName(quota));
}

// The nearest of `tops` and all above it become "...".
std::string QuotaDirectoryPath(const ReadView& view, InodeId id, const std::set<InodeId>& tops) {
  std::string path;
  for (AncestorWalk at(view, id); at.id() != kRootInode; at.Up()) {
    const Result<v1::InodeRecord> directory = at.LoadDirectory();
    if (!directory || tops.contains(at.id()) || path.size() > kMostSubjectPathBytes) {
      path.insert(0, "...");
      break;
    }
    path.insert(0, "/" + directory->name());
  }
  return path.empty() ? "/" : Printable(path);
}

// The reader may be confined to any export, so this names nothing that lies above one.
std::string NameWithinExports(const ReadView& view, QuotaId quota) {
  if (quota.is_of_owners()) return QuotaName(quota);
  std::set<InodeId> exported;
  const auto add = [&](std::string_view, const v1::Export& rule) {
    exported.emplace(rule.inode());
  };
  const auto is_below_quota = [&](InodeId top) {
    const auto above = FindQuotasAbove(view, top);
    return top.value != quota.id() &&
           (!above || std::ranges::count(*above, quota, &QuotaAbove::quota) > 0);
  };
  if (!VisitRows<v1::Export>(view, schema::kExportPrefix, add).ok() ||
      std::ranges::any_of(exported, is_below_quota)) {
    return "a parent directory";
  }
  const std::string path = QuotaDirectoryPath(view, InodeId(quota.id()), exported);
  return path == "..." ? "the exported directory" : path;
}

}  // namespace

v1::QuotaSubject SubjectOf(QuotaId quota) {
  v1::QuotaSubject subject;
  if (quota.is_default()) {
    subject.set_kind(quota.kind() == QuotaId::Kind::kUser ? v1::QuotaSubject::DEFAULT_USER
                                                          : v1::QuotaSubject::DEFAULT_GROUP);
    return subject;
  }
  subject.set_kind(static_cast<v1::QuotaSubject::Kind>(quota.kind()));
  subject.set_id(quota.id());
  return subject;
}

v1::QuotaStatus DescribeQuota(const Standing& standing, const v1::Time& now) {
  v1::QuotaStatus status;
  *status.mutable_subject() = SubjectOf(standing.id);
  *status.mutable_limits() = standing.record.limits();
  *status.mutable_used() = standing.used.ToAmount();
  *status.mutable_reserved() = standing.held.ToAmount();
  status.set_is_inherited(standing.is_inherited);
  for (const RoomPart part : kRoomParts) {
    status.set_state(std::max(status.state(), StateOf(standing, part, now)));
    if (const auto nearest = static_cast<double>(NearestLimit(standing, part)); nearest > 0) {
      const double share = static_cast<double>(standing.used.*part) / nearest;
      status.set_fullness(std::max(status.fullness(), share));
    }
    if (const std::optional<uint64_t> left_ms = standing.GraceLeftMs(part, now)) {
      const uint64_t left = (*left_ms + 999) / 1000;
      const bool is_sooner = !status.has_grace_seconds_left() || left < status.grace_seconds_left();
      if (is_sooner) status.set_grace_seconds_left(left);
    }
  }
  return status;
}

void AddSubjectPath(const ReadView& view, v1::QuotaSubject& subject) {
  if (subject.kind() != v1::QuotaSubject::DIRECTORY) return;
  subject.set_path(QuotaDirectoryPath(view, InodeId(subject.id()), {}));
}

std::string QuotaAmountText(RoomPart part, uint64_t amount) {
  if (part == &Room::inodes) return fmt::format("{} inode{}", amount, amount == 1 ? "" : "s");
  for (const char* unit : {"KiB", "MiB", "GiB"}) {
    amount = (amount + 1023) / 1024;
    if (amount < 10'240) return fmt::format("{} {}", amount, unit);
  }
  return fmt::format("{} TiB", (amount + 1023) / 1024);
}

Status JobExceedsQuota(const ReadView& view, const Standing& standing, RoomPart part,
                       uint64_t needed, const v1::Time& now) {
  return Status::Error(ErrorCode::kQuotaExceeded, "{} would use {}, and its limit is {}",
                       NameWithinExports(view, standing.id), QuotaAmountText(part, needed),
                       QuotaAmountText(part, standing.Limit(part, now)));
}

Result<v1::GetQuotasResponse> ReadQuotas(const ReadView& view, const v1::GetQuotasRequest& request,
                                         bool sees_all_owners, const v1::Time& now) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasSums(state));
  ASSIGN_OR_RETURN(const std::set<QuotaId> owners, OwnersAskedFor(request, sees_all_owners));
  std::vector<QuotaAbove> quotas;
  if (!request.has_owner()) {
    ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, InodeId(request.inode())));
    ASSIGN_OR_RETURN(quotas, FindQuotasAbove(view, PlaceOf(inode)));
    for (QuotaAbove& each : quotas) each.levels_up += IsDirectory(inode) ? 0 : 1;
  }
  for (const QuotaId owner : owners) quotas.push_back({owner, 0});
  v1::GetQuotasResponse response;
  for (const auto& [quota, levels_up] : quotas) {
    ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(view, quota));
    if (!standing) continue;
    v1::QuotaStatus& status = *response.add_quotas();
    status = DescribeQuota(*standing, now);
    status.set_levels_up(levels_up);
  }
  return response;
}

// The size and the use are those of the nearest quota, and what is free is the least that any has.
Status ShowQuotasAsSpace(const ReadView& view, const v1::InodeRecord& inode, const v1::Time& now,
                         v1::StatFsResponse& space) {
  ASSIGN_OR_RETURN(const std::vector<QuotaAbove> above, FindQuotasAbove(view, PlaceOf(inode)));
  Room free{space.available_bytes(), kNoLimit};
  for (auto each = above.rbegin(); each != above.rend(); ++each) {
    ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(view, each->quota));
    if (!standing) continue;
    for (const RoomPart part : kRoomParts) {
      uint64_t limit = standing->Limit(part, now);
      if (limit == kNoLimit && !standing->GraceLeftMs(part, now)) {
        limit = NearestLimit(*standing, part);
      }
      if (limit == 0 || limit == kNoLimit) continue;
      const uint64_t used = standing->used.*part;
      free.*part = std::min(free.*part, limit - std::min(limit, used));
      if (part == &Room::inodes) {
        space.set_inodes(used);
        space.set_available_inodes(free.inodes);
      } else {
        space.set_total_bytes(used + free.bytes);
        space.set_available_bytes(free.bytes);
      }
    }
  }
  return OkStatus();
}

}  // namespace cairn
