#include "metaserver/machine/quotas/quota_keeper.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>
#include <utility>

#include "metaserver/machine/quotas/quota_status.h"
#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/rows/seeded_bug.h"

namespace cairn {
namespace {

// A restore in place checks its result. A hidden directory has a quota only if it comes from the
// trash, and may have exceeded it before.
bool IsLeftToJob(const v1::TreeJobCommand& step, QuotaId quota) {
  if (MetaBugIs(MetaBug::kPublishIgnoresQuota) && step.id() != 0) return true;
  return step.is_in_place() ||
         (step.kind() == v1::TreeJobCommand::BUILD && quota.kind() == QuotaId::Kind::kDirectory);
}

// A system call shows only EDQUOT.
bool ExplainsRefusal(const v1::Command& command) {
  return command.has_tree_job() || command.has_transact();
}

QuotaId QuotaOfOwner(uint64_t owner) {
  const auto id = static_cast<uint32_t>(owner);
  return owner == schema::UserOwner(id) ? QuotaId::OfUser(id) : QuotaId::OfGroup(id);
}

}  // namespace

void BeginQuotaEpoch(MetadataTransaction& txn) {
  v1::QuotaSummary& quotas = *txn.mutable_state().mutable_books()->mutable_quotas();
  quotas.set_epoch(quotas.epoch() + 1);
}

void EraseQuota(QuotaId quota, MetadataTransaction& txn) {
  txn.Erase(schema::QuotaKey(quota));
  v1::QuotaSummary& quotas = *txn.mutable_state().mutable_books()->mutable_quotas();
  quotas.set_count(quotas.count() - 1);
  BeginQuotaEpoch(txn);
}

void StoreGraces(Standing standing, const v1::Time& now, MetadataTransaction& txn) {
  if (!standing.UpdateGraces(now)) return;
  if (standing.is_inherited) standing.record.clear_limits();
  const std::string key = schema::QuotaKey(standing.id);
  standing.record.ByteSizeLong() == 0 ? txn.Erase(key) : txn.Put(key, standing.record);
}

void QuotaKeeper::Follow(const ChangeSet& changes) {
  if (!HasQuotas()) return;
  for (const InodeChange& change : changes.inodes) {
    if (!change.before) continue;
    if (S_ISDIR(change.before->mode)) {
      FollowDirectory(change.inode, change.before->parent, change.after);
    } else if (change.after && change.after->links > 1 && may_refuse_) {
      CheckFurtherName(changes, change.inode, change.before->parent);
    }
  }
}

// All that lies below a quota also lies below those above it, so the nearest one decides.
bool QuotaKeeper::HaveSameQuotas(InodeId a, InodeId b) const {
  const auto nearest = [&](InodeId directory) {
    const auto quotas = FindQuotasAbove(txn_, directory);
    return quotas && !quotas->empty() ? quotas->front().quota : QuotaId();
  };
  return a == b || nearest(a) == nearest(b);
}

void QuotaKeeper::FollowDirectory(InodeId directory, InodeId from,
                                  const std::optional<InodeSummary>& after) {
  const QuotaId quota = QuotaId::OfDirectory(directory);
  if (after ? HaveSameQuotas(from, after->parent)
            : !txn_.Get(schema::QuotaKey(quota)).value_or(std::nullopt)) {
    return;
  }
  after ? BeginQuotaEpoch(txn_) : EraseQuota(quota, txn_);
  news_.set_has_new_epoch(true);
}

// A file counts at one of its names, and the removal of that one cannot be refused. So a name under
// another quota would be a way around that quota.
void QuotaKeeper::CheckFurtherName(const ChangeSet& changes, InodeId inode, InodeId parent) {
  if (command_.has_tree_job()) return;  // All names of its files end up below one directory.
  const auto added = std::ranges::find(changes.added_names, inode, &NameChange::inode);
  if (added == changes.added_names.end()) return;
  const auto removed = std::ranges::find(changes.removed_names, inode, &NameChange::inode);
  const InodeId from = removed == changes.removed_names.end() ? parent : removed->directory;
  if (HaveSameQuotas(from, added->directory)) return;
  Refuse(Status::Error(ErrorCode::kCrossDevice,
                       "inode {} would have hard links under different directory quotas", inode));
}

Status QuotaKeeper::Finish(const Amounts& added) {
  const bool is_counting = !txn_.state().books().next_key().empty();
  if (!HasQuotas() || is_counting) return refusal_;
  std::map<QuotaId, Amount> in_order;  // Every metaserver must find the same refusal.
  for (const auto& [directory, amount] : added.directories) {
    in_order[QuotaId::OfDirectory(directory)] = amount;
  }
  for (const auto& [owner, amount] : added.owners) in_order[QuotaOfOwner(owner)] = amount;
  for (const auto& [quota, amount] : in_order) FollowUse(quota, amount);
  if (refusal_.code() != ErrorCode::kBusy) news_.clear_contended();
  return refusal_;
}

// A row that does not parse limits nothing, so that removals still work.
void QuotaKeeper::FollowUse(QuotaId quota, const Amount& added) {
  const Room growth{added.allocated_bytes, added.files + added.directories};
  if (growth.empty()) return;
  std::optional<Standing> standing = LoadStanding(txn_, quota).value_or(std::nullopt);
  if (!standing) return;
  for (const RoomPart part : kRoomParts) {
    if (static_cast<int64_t>(growth.*part) <= 0) continue;
    Status room = standing->CheckRoom(part, 0, command_.time());
    if (room.ok()) continue;
    if (IsLeftToJob(command_.tree_job(), quota)) continue;
    if (ExplainsRefusal(command_) && room.code() == ErrorCode::kQuotaExceeded) {
      room = JobExceedsQuota(txn_, *standing, part, standing->used.*part, command_.time());
    }
    if (may_refuse_) {
      if (room.code() == ErrorCode::kBusy) news_.add_contended(quota.value);
      Refuse(std::move(room));
    } else if (part == &Room::inodes && room.code() == ErrorCode::kQuotaExceeded) {
      news_.set_overdrawn(quota.value);
    }
  }
  StoreGraces(*std::move(standing), command_.time(), txn_);
}

// A final refusal goes before one that may pass.
void QuotaKeeper::Refuse(Status cause) {
  if (refusal_.ok() || refusal_.code() == ErrorCode::kBusy) refusal_ = std::move(cause);
}

}  // namespace cairn
