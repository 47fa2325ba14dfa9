#include <string>
#include <utility>

#include "metaserver/books/bookkeeper.h"
#include "metaserver/operations/operations.h"
#include "metaserver/quotas/quota_keeper.h"
#include "metaserver/quotas/standing.h"

namespace cairn {
namespace {

constexpr uint64_t kDefaultGraceSeconds = uint64_t{7} * 86400;
constexpr uint64_t kMaxGraceSeconds = uint64_t{3650} * 86400;
constexpr uint64_t kMaxQuotaLimit = uint64_t{1} << 62;

Status CheckQuotaSubject(QuotaId quota, const ReadView& view) {
  if (quota.kind() != QuotaId::Kind::kDirectory) {
    const bool is_owner = quota.kind() <= QuotaId::Kind::kGroup && quota.id() <= UINT32_MAX;
    return is_owner ? OkStatus() : Status(ErrorCode::kInvalidArgument, "it is no user or group");
  }
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, InodeId(quota.id())));
  if (IsDirectory(inode)) return OkStatus();
  return {ErrorCode::kNotDirectory,
          "a quota is for a directory, a user or a group, not for a file"};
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
    return Fail(ErrorCode::kInvalidArgument, "a quota needs a limit; 'cairn quota rm' removes one");
  }
  if (grace == 0 || grace > kMaxGraceSeconds) {
    return Fail(ErrorCode::kInvalidArgument, "a grace lasts from 1 s to 3650 d, not {} s", grace);
  }
  for (const RoomPart part : kRoomParts) {
    if (hard.*part > kMaxQuotaLimit || soft.*part > kMaxQuotaLimit) {
      return Fail(ErrorCode::kInvalidArgument, "a limit is at most {}", kMaxQuotaLimit);
    }
    if (hard.*part == 0 || soft.*part <= hard.*part) continue;
    return Fail(ErrorCode::kInvalidArgument, "the soft limit of {} {} is above the hard one of {}",
                soft.*part, part == &Room::bytes ? "bytes" : "inodes", hard.*part);
  }
  v1::QuotaLimits limits;
  *limits.mutable_hard() = hard.ToAmount();
  *limits.mutable_soft() = soft.ToAmount();
  limits.set_grace_seconds(grace);
  return limits;
}

}  // namespace

Result<v1::Outcome> SetQuota(const v1::Command& command, MetadataTransaction& txn) {
  const QuotaId quota{command.set_quota().quota()};
  const v1::QuotaChange& change = command.set_quota().change();
  const std::string key = schema::QuotaKey(quota);
  v1::Outcome outcome;
  outcome.mutable_quotas()->set_has_new_epoch(true);
  if (change.remove()) {
    ASSIGN_OR_RETURN(const auto row, txn.Get(key));
    if (!row) return Fail(ErrorCode::kNotFound, "it has no quota");
    EraseQuota(quota, txn);
    return outcome;
  }
  RETURN_IF_ERROR(CheckHasSums(txn.state()));
  RETURN_IF_ERROR(CheckQuotaSubject(quota, txn));
  ASSIGN_OR_RETURN(const auto before, LoadRow<v1::QuotaRecord>(txn, key));
  v1::QuotaSummary& quotas = *txn.mutable_state().mutable_books()->mutable_quotas();
  if (!before && quotas.count() >= kMaxQuotas) {
    return Fail(ErrorCode::kTooLarge, "a cluster has at most {} quotas", kMaxQuotas);
  }
  v1::QuotaRecord record = before.value_or(v1::QuotaRecord());
  ASSIGN_OR_RETURN(*record.mutable_limits(), ChangedLimits(record.limits(), change));
  ASSIGN_OR_RETURN(Standing standing, StandingOf(txn, quota, std::move(record)));
  standing.UpdateGraces(command.time());
  txn.Put(key, standing.record);
  if (!before) quotas.set_count(quotas.count() + 1);
  BeginQuotaEpoch(txn);
  quotas.set_limits_epoch(quotas.epoch());
  return outcome;
}

}  // namespace cairn
