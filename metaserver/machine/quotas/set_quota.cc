#include <string>
#include <utility>

#include "common/cluster_version.h"
#include "common/units.h"
#include "metaserver/machine/quotas/quota_keeper.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/usage/readiness.h"

namespace cairn {
namespace {

constexpr uint64_t kDefaultGraceSeconds = uint64_t{7} * 86400;
constexpr uint64_t kMaxGraceSeconds = uint64_t{3650} * 86400;
constexpr uint64_t kMaxQuotaLimit = uint64_t{1} << 62;

Status CheckQuotaSubject(QuotaId quota, const MetadataTransaction& txn) {
  if (quota.is_default() && txn.state().cluster_version() >= kDefaultQuotasClusterVersion)
    return OkStatus();
  if (quota.kind() != QuotaId::Kind::kDirectory) {
    const bool is_owner = quota.kind() <= QuotaId::Kind::kGroup && quota.id() <= UINT32_MAX;
    return is_owner ? OkStatus() : Status(ErrorCode::kInvalidArgument, "invalid user or group");
  }
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(txn, InodeId(quota.id())));
  if (IsDirectory(inode)) return OkStatus();
  return {ErrorCode::kNotDirectory,
          "a quota applies to a directory, a user or a group, not to a file"};
}

Result<v1::QuotaLimits> ChangedLimits(const v1::QuotaLimits& before,
                                      const v1::QuotaChange& change) {
  Room hard = Room::From(before.hard());
  Room soft = Room::From(before.soft());
  if (change.has_bytes()) hard.bytes = change.bytes();
  if (change.has_inodes()) hard.inodes = change.inodes();
  if (change.has_soft_bytes()) soft.bytes = change.soft_bytes();
  if (change.has_soft_inodes()) soft.inodes = change.soft_inodes();
  uint64_t grace = before.grace_seconds() == 0 ? kDefaultGraceSeconds : before.grace_seconds();
  if (change.has_grace_seconds()) grace = change.grace_seconds();
  if (hard.empty() && soft.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                "a quota needs a limit; to remove a quota, run 'cairn quota rm'");
  }
  if (grace == 0 || grace > kMaxGraceSeconds) {
    return Fail(ErrorCode::kInvalidArgument,
                "the grace period must be between 1 second and 3650 days, not {}",
                DurationInWords(grace));
  }
  for (const RoomPart part : kRoomParts) {
    if (hard.*part > kMaxQuotaLimit || soft.*part > kMaxQuotaLimit) {
      return Fail(ErrorCode::kInvalidArgument, "a quota limit cannot exceed {}", kMaxQuotaLimit);
    }
    if (hard.*part == 0 || soft.*part <= hard.*part) continue;
    return Fail(ErrorCode::kInvalidArgument, "the soft limit of {} exceeds the hard limit of {}",
                QuotaAmountText(part, soft.*part), QuotaAmountText(part, hard.*part));
  }
  v1::QuotaLimits limits;
  *limits.mutable_hard() = hard.ToAmount();
  *limits.mutable_soft() = soft.ToAmount();
  limits.set_grace_seconds(grace);
  return limits;
}

// Brings the grace periods of all who inherit it into line with a changed or removed default.
Status FollowDefaultQuota(QuotaId changed, const v1::Time& now, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto owners, ListQuotaIds(txn, QuotaId::Of(changed.kind(), 1)));
  for (const QuotaId owner : owners) {
    if (owner >= changed) break;
    ASSIGN_OR_RETURN(const std::optional<Standing> standing, LoadStanding(txn, owner));
    standing ? StoreGraces(*standing, now, txn) : txn.Erase(schema::QuotaKey(owner));
  }
  return OkStatus();
}

// A row that does not parse can be removed too.
Status RemoveQuota(QuotaId quota, const v1::Time& now, MetadataTransaction& txn) {
  const std::optional<Standing> before = LoadStanding(txn, quota).value_or(std::nullopt);
  if (before && before->is_inherited) {
    return {ErrorCode::kNotFound, "no individual quota is set; the default quota applies"};
  }
  ASSIGN_OR_RETURN(const auto row, txn.Get(schema::QuotaKey(quota)));
  if (!row) return {ErrorCode::kNotFound, "no quota is set"};
  EraseQuota(quota, txn);
  if (quota.is_default()) return FollowDefaultQuota(quota, now, txn);
  if (const auto inherited = LoadStanding(txn, quota).value_or(std::nullopt)) {
    StoreGraces(*inherited, now, txn);
    v1::QuotaSummary& quotas = *txn.mutable_state().mutable_books()->mutable_quotas();
    quotas.set_limits_epoch(quotas.epoch());  // The default may be below what mounts were granted.
  }
  return OkStatus();
}

}  // namespace

Result<v1::Outcome> SetQuota(const v1::Command& command, MetadataTransaction& txn) {
  const QuotaId quota{command.set_quota().quota()};
  const v1::QuotaChange& change = command.set_quota().change();
  const std::string key = schema::QuotaKey(quota);
  v1::Outcome outcome;
  outcome.mutable_quotas()->set_has_new_epoch(true);
  if (change.remove()) {
    RETURN_IF_ERROR(RemoveQuota(quota, command.time(), txn));
    return outcome;
  }
  RETURN_IF_ERROR(CheckHasSums(txn.state()));
  RETURN_IF_ERROR(CheckQuotaSubject(quota, txn));
  ASSIGN_OR_RETURN(const auto before, LoadRow<v1::QuotaRecord>(txn, key));
  v1::QuotaSummary& quotas = *txn.mutable_state().mutable_books()->mutable_quotas();
  const bool is_new = !before || !before->has_limits();
  if (is_new && quotas.count() >= kMaxQuotas) {
    return Fail(ErrorCode::kTooLarge, "the cluster has reached the limit of {} quotas", kMaxQuotas);
  }
  v1::QuotaRecord record = before.value_or(v1::QuotaRecord());
  const std::optional<Standing> present = LoadStanding(txn, quota).value_or(std::nullopt);
  if (present && present->is_inherited) *record.mutable_limits() = present->record.limits();
  ASSIGN_OR_RETURN(*record.mutable_limits(), ChangedLimits(record.limits(), change));
  ASSIGN_OR_RETURN(Standing standing, StandingOf(txn, quota, std::move(record)));
  standing.UpdateGraces(command.time());
  txn.Put(key, standing.record);
  if (is_new) quotas.set_count(quotas.count() + 1);
  BeginQuotaEpoch(txn);
  quotas.set_limits_epoch(quotas.epoch());
  if (quota.is_default()) RETURN_IF_ERROR(FollowDefaultQuota(quota, command.time(), txn));
  return outcome;
}

}  // namespace cairn
