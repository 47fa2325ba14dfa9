#include "metaserver/leader/access/snapshot_rights.h"

#include <algorithm>

#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/rows/reach.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/rows.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// Returns what has a quota that a snapshot of the directory would bypass, or "".
Result<std::string> FindBypassedQuota(const ReadView& view, const v1::Attributes& directory,
                                      const v1::Caller& caller) {
  const InodeId id(directory.inode());
  ASSIGN_OR_RETURN(const std::vector<QuotaAbove> above, FindQuotasAbove(view, id));
  std::string found = above.empty() ? "" : "the directory or one of its parents";
  const auto look = [&](std::string_view key, std::string_view) {
    const QuotaId quota{schema::KeyNumber(key.substr(1))};
    const auto owner = static_cast<uint32_t>(quota.id());
    if (quota.kind() == QuotaId::Kind::kDirectory) {
      if (LiesInTree(view, InodeId(quota.id()), id).value_or(true)) found = "a subdirectory";
    } else if (quota == QuotaId::DefaultOf(QuotaId::Kind::kUser)) {
      if (caller.uid() != 0) found = QuotaName(QuotaId::OfUser(caller.uid()));
    } else if (quota.is_default()) {
      uint32_t gid = std::max(directory.gid(), caller.gid());
      for (const uint32_t other : caller.groups()) gid = std::max(gid, other);
      if (gid != 0) found = QuotaName(QuotaId::OfGroup(gid));
    } else if (quota.kind() == QuotaId::Kind::kUser
                   ? owner == caller.uid()
                   : owner == directory.gid() || InGroup(caller, owner)) {
      found = QuotaName(quota);
    }
    return found.empty();
  };
  if (found.empty()) RETURN_IF_ERROR(view.Scan(schema::kQuotaPrefix, schema::kQuotaPrefix, look));
  return found;
}

}  // namespace

Status CheckMayTakeSnapshot(const ReadView& view, InodeId directory, const v1::Caller& caller,
                            bool is_of_export) {
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadDirectory(view, directory));
  if (IsRoot(caller) && !is_of_export) return OkStatus();
  if (!IsOwner(record.attributes(), caller)) {
    return {ErrorCode::kPermission, "only root or the owner of a directory can snapshot it"};
  }
  ASSIGN_OR_RETURN(const std::string limited, FindBypassedQuota(view, record.attributes(), caller));
  if (limited.empty()) return OkStatus();
  return Status::Error(ErrorCode::kPermission,
                       "{} has a quota; snapshots are not charged to quotas, so only root can "
                       "create them, and not through an export",
                       limited);
}

Status CheckMayTakeAs(const ReadView& view, InodeId directory, uint32_t uid, bool is_restricted) {
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadDirectory(view, directory));
  v1::Caller owner;
  owner.set_uid(uid);
  owner.set_gid(record.attributes().gid());
  return CheckMayTakeSnapshot(view, directory, owner, is_restricted);
}

Status CheckScheduleMayRun(const ReadView& view, InodeId directory,
                           const v1::SnapshotSchedule& schedule) {
  return CheckMayTakeAs(view, directory, schedule.uid(), schedule.is_restricted());
}

Status SnapshotIsReadOnly() {
  return {ErrorCode::kReadOnly, "a snapshot cannot be changed"};
}

bool NamesSnapshot(const CommandTargets& targets) {
  return IsInSnapshot(targets.inode) ||
         std::ranges::any_of(targets.entries, IsInSnapshot, &NamedEntry::directory);
}

Status CheckUseOfSnapshot(const ReadView& view, const RequestScope& scope) {
  if (scope.writes && !scope.only_reports_reading) {
    const bool links_out =
        !scope.directories.empty() && std::ranges::none_of(scope.directories, IsInSnapshot);
    if (!links_out) return SnapshotIsReadOnly();
    return {ErrorCode::kCrossDevice, "cannot create a hard link to a file in a snapshot"};
  }
  // A view shows every row that is old enough, but only from those of the tree does a path lead up.
  const InodeId inode =
      scope.directories.empty() ? scope.inode.value_or(InodeId()) : scope.directories.front();
  ASSIGN_OR_RETURN(const auto record, FindInodeRow(view, inode));
  if (!record) return OkStatus();  // The handler says that it is gone.
  ASSIGN_OR_RETURN(const bool is_inside, Reach(view, v1::Caller()).Contains(*record));
  if (is_inside) return OkStatus();
  return Status::Error(ErrorCode::kStaleHandle, "inode {} is not in a snapshot", inode);
}

}  // namespace cairn
