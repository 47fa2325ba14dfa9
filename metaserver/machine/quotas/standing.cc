#include "metaserver/machine/quotas/standing.h"

#include <algorithm>
#include <set>
#include <utility>

#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

int64_t MillisecondsOf(const v1::Time& time) {
  return time.seconds() * 1000 + time.nanoseconds() / 1'000'000;
}

Result<std::string> SumsKeyOf(const ReadView& view, QuotaId quota) {
  const auto id = static_cast<uint32_t>(quota.id());
  if (quota.kind() == QuotaId::Kind::kUser) return schema::OwnerSumsKey(schema::UserOwner(id));
  if (quota.kind() == QuotaId::Kind::kGroup) return schema::OwnerSumsKey(schema::GroupOwner(id));
  const InodeId directory(quota.id());
  if (directory == kRootInode) return schema::TreeSumsKey(InodeId(), directory);
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadDirectory(view, directory));
  return schema::TreeSumsKey(InodeId(record.parent()), directory);
}

bool IsOverSoftLimit(const Standing& standing, RoomPart part) {
  const uint64_t soft = Room::From(standing.record.limits().soft()).*part;
  return soft > 0 && standing.used.*part > soft;
}

}  // namespace

std::optional<uint64_t> Standing::GraceLeftMs(RoomPart part, const v1::Time& now) const {
  if (!IsOverSoftLimit(*this, part)) return std::nullopt;
  const bool of_bytes = part == &Room::bytes;
  const bool has_begun = of_bytes ? record.has_bytes_over_since() : record.has_inodes_over_since();
  const v1::Time& since = of_bytes ? record.bytes_over_since() : record.inodes_over_since();
  const int64_t passed = has_begun ? MillisecondsOf(now) - MillisecondsOf(since) : 0;
  const auto grace = static_cast<int64_t>(record.limits().grace_seconds()) * 1000;
  return static_cast<uint64_t>(std::clamp<int64_t>(grace - passed, 0, grace));
}

uint64_t Standing::Limit(RoomPart part, const v1::Time& now) const {
  if (GraceLeftMs(part, now) == 0) return Room::From(record.limits().soft()).*part;
  const uint64_t hard = Room::From(record.limits().hard()).*part;
  return hard == 0 ? kNoLimit : hard;
}

Status Standing::CheckRoom(RoomPart part, uint64_t more, const v1::Time& now) const {
  const uint64_t limit = Limit(part, now);
  const uint64_t wanted = used.*part + more;
  const char* unit = part == &Room::bytes ? "bytes" : "inodes";
  if (wanted > limit) {
    return Status::Error(ErrorCode::kQuotaExceeded, "{} is limited to {} {}, but would use {}",
                         QuotaName(id), limit, unit, wanted);
  }
  if (held.*part <= limit - wanted) return OkStatus();
  return Status::Error(ErrorCode::kBusy,
                       "mounts have reserved the remaining {} {} of the quota of {}", held.*part,
                       unit, QuotaName(id));
}

bool Standing::UpdateGraces(const v1::Time& now) {
  const bool bytes_flip = IsOverSoftLimit(*this, &Room::bytes) != record.has_bytes_over_since();
  const bool inodes_flip = IsOverSoftLimit(*this, &Room::inodes) != record.has_inodes_over_since();
  if (bytes_flip && record.has_bytes_over_since()) {
    record.clear_bytes_over_since();
  } else if (bytes_flip) {
    *record.mutable_bytes_over_since() = now;
  }
  if (inodes_flip && record.has_inodes_over_since()) {
    record.clear_inodes_over_since();
  } else if (inodes_flip) {
    *record.mutable_inodes_over_since() = now;
  }
  return bytes_flip || inodes_flip;
}

Result<Standing> StandingOf(const ReadView& view, QuotaId quota, v1::QuotaRecord record) {
  if (quota.is_default()) return Standing{quota, std::move(record), {}, {}};
  ASSIGN_OR_RETURN(const std::string key, SumsKeyOf(view, quota));
  ASSIGN_OR_RETURN(const auto sums, LoadRow<v1::Sums>(view, key));
  ASSIGN_OR_RETURN(const auto held, LoadRow<v1::HeldRecord>(view, schema::HeldKey(quota)));
  return Standing{
      quota, std::move(record),
      sums ? Room{sums->allocated_bytes(), sums->files() + sums->directories()} : Room(),
      held ? Room::From(held->held()) : Room(), held ? held->sessions() : 0};
}

Result<std::optional<Standing>> LoadStanding(const ReadView& view, QuotaId quota) {
  ASSIGN_OR_RETURN(auto record, LoadRow<v1::QuotaRecord>(view, schema::QuotaKey(quota)));
  v1::QuotaRecord effective = std::move(record).value_or(v1::QuotaRecord());
  const bool is_inherited = !effective.has_limits();
  if (is_inherited) {
    if (!quota.may_inherit()) return std::nullopt;
    const std::string key = schema::QuotaKey(QuotaId::DefaultOf(quota.kind()));
    ASSIGN_OR_RETURN(const auto fallback, LoadRow<v1::QuotaRecord>(view, key));
    if (!fallback) return std::nullopt;
    *effective.mutable_limits() = fallback->limits();
  }
  ASSIGN_OR_RETURN(Standing standing, StandingOf(view, quota, std::move(effective)));
  standing.is_inherited = is_inherited;
  return standing;
}

Result<std::vector<QuotaId>> ListQuotaIds(const ReadView& view, QuotaId first, size_t limit) {
  std::set<QuotaId> found;
  // Each scan ascends, so it ends at the first id that is too high to be kept.
  const auto add = [&](QuotaId quota) {
    found.insert(quota);
    return found.size() <= limit || found.extract(*found.rbegin()).value() != quota;
  };
  RETURN_IF_ERROR(view.Scan(
      schema::kQuotaPrefix, schema::QuotaKey(first),
      [&](std::string_view key, auto) { return add({schema::KeyNumber(key.substr(1))}); }));
  for (const QuotaId::Kind kind : {QuotaId::Kind::kUser, QuotaId::Kind::kGroup}) {
    ASSIGN_OR_RETURN(const auto fallback, view.Get(schema::QuotaKey(QuotaId::DefaultOf(kind))));
    if (!fallback || first >= QuotaId::DefaultOf(kind)) continue;
    ASSIGN_OR_RETURN(const std::string start,
                     SumsKeyOf(view, std::max(first, QuotaId::Of(kind, 1))));
    const std::string prefix = start.substr(0, start.size() - sizeof(uint32_t));
    RETURN_IF_ERROR(view.Scan(prefix, start, [&](std::string_view key, auto) {
      return add(QuotaId::Of(kind, schema::KeyNumber(key.substr(1)) & UINT32_MAX));
    }));
  }
  return std::vector<QuotaId>(found.begin(), found.end());
}

Result<std::vector<QuotaAbove>> FindQuotasAbove(const ReadView& view, InodeId directory) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  std::vector<QuotaAbove> found;
  if (state.books().quotas().count() == 0) return found;
  // Only damaged rows could make a way longer than there are inodes.
  uint32_t levels = 0;
  for (AncestorWalk at(view, directory); at && levels <= state.inode_count(); at.Up(), ++levels) {
    const QuotaId quota = QuotaId::OfDirectory(at.id());
    ASSIGN_OR_RETURN(const auto row, view.Get(schema::QuotaKey(quota)));
    if (row) found.push_back({quota, levels});
    if (at.id() != kRootInode) RETURN_IF_ERROR(at.FindInode());
  }
  return found;
}

InodeId PlaceOf(const v1::InodeRecord& inode) {
  return InodeId(IsDirectory(inode) ? inode.attributes().inode() : inode.parent());
}

std::string QuotaName(QuotaId quota) {
  if (quota.kind() == QuotaId::Kind::kDirectory) return fmt::format("directory {}", quota.id());
  const std::string kind = quota.kind() == QuotaId::Kind::kUser ? "user" : "group";
  return quota.is_default() ? "default " + kind : fmt::format("{} {}", kind, quota.id());
}

}  // namespace cairn
