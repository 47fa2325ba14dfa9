#include "metaserver/machine/apply/command_table.h"

#include <algorithm>

#include "metaserver/machine/apply/required_version.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/jobs/tree_job_steps.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/locks/operations.h"
#include "metaserver/machine/quotas/quota_keeper.h"
#include "metaserver/machine/snapshots/clone_file.h"
#include "metaserver/machine/snapshots/snapshot_steps.h"
#include "metaserver/machine/transactions/transaction_run.h"
#include "metaserver/machine/trash/trash_steps.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/commands.h"

namespace cairn {
namespace {

RoomNeeded RoomFor(const v1::RestoreCommand& restore) {
  return restore.has_load() ? RoomNeeded::kAddsRows : RoomNeeded::kNone;
}

RoomNeeded RoomFor(const v1::KeepBooksCommand& keep) {
  return keep.has_count_rows() ? RoomNeeded::kAddsRows : RoomNeeded::kNone;
}

RoomNeeded RoomFor(const v1::LockRequest& request) {
  return request.type() == v1::LOCK_NONE ? RoomNeeded::kNone : RoomNeeded::kChangesRows;
}

RoomNeeded RoomFor(const v1::TransactCommand& transact) {
  const auto frees_room = [](const v1::Step& step) {
    return step.kind() == v1::Step::REMOVE || step.kind() == v1::Step::TAKE ||
           step.kind() == v1::Step::RELEASE || step.kind() == v1::Step::THAW ||
           step.kind() == v1::Step::EXPIRE || step.kind() == v1::Step::EXTEND ||
           step.kind() == v1::Step::KEEP;
  };
  return std::ranges::all_of(transact.request().steps(), frees_room) ? RoomNeeded::kNone
                                                                     : RoomNeeded::kAddsRows;
}

RoomNeeded RoomFor(const v1::SnapshotCommand& snapshot) {
  const auto adds_rows = [](const v1::SnapshotCommand::Step& step) {
    return step.kind() == v1::SnapshotCommand::TAKE || step.has_schedule() ||
           step.has_mirror_settings();
  };
  return std::ranges::any_of(snapshot.steps(), adds_rows) ? RoomNeeded::kAddsRows
                                                          : RoomNeeded::kNone;
}

uint32_t VersionFor(const v1::JoinServerCommand& join) {
  if (join.stamp_token() != 0 || !join.damage().empty() || join.has_place()) {
    return kFaultRecordsClusterVersion;
  }
  return join.restored_id() == 0 ? kFirstClusterVersion : kRestoreClusterVersion;
}

uint32_t VersionFor(const v1::SnapshotCommand& snapshot) {
  const auto is_of_mirror = [](const auto& step) { return !step.origin().mirror().empty(); };
  return std::ranges::any_of(snapshot.steps(), is_of_mirror) ? kMirrorsClusterVersion
                                                             : kBooksClusterVersion;
}

uint32_t VersionFor(const v1::SetPoolCommand& set) {
  const bool moves_data = set.copies() != 0 || set.has_disk_class() || set.reached_copies() != 0;
  return moves_data ? kDiskClassesClusterVersion : kFirstClusterVersion;
}

uint32_t VersionFor(const v1::SetServerCommand& set) {
  return set.disk_class().empty() ? kFirstClusterVersion : kDiskClassesClusterVersion;
}

uint32_t VersionFor(const v1::SetLayoutCommand& set) {
  if (set.has_later()) return kMovesClusterVersion;
  return set.has_disk_class() ? kDiskClassesClusterVersion : kFirstClusterVersion;
}

uint32_t VersionFor(const v1::LayerCommand& layer) {
  const auto moves = [](const auto& step) { return step.kind() >= v1::LayerCommand::BEGIN_MOVE; };
  return std::ranges::any_of(layer.steps(), moves) ? kMovesClusterVersion : kBooksClusterVersion;
}

uint32_t VersionFor(const v1::CreateGroupsCommand& create) {
  if (create.copies() != 0) return kDiskClassesClusterVersion;
  return create.servers().empty() ? kFirstClusterVersion : kLargeMapClusterVersion;
}

uint32_t VersionFor(const v1::SetSettingsCommand& set) {
  if (set.settings().has_moves_paused()) return kMovesClusterVersion;
  return set.settings().has_grace_seconds() ? kLargeMapClusterVersion : kFirstClusterVersion;
}

uint32_t VersionFor(const v1::OpenSessionCommand& open) {
  const bool plain = open.certificate().empty() && open.export_serial() == 0;
  return plain ? kFirstClusterVersion : kExportsVersion;
}

uint32_t VersionFor(const v1::CloseSessionCommand& close) {
  const bool plain =
      close.intact_files().empty() && close.writable_files().empty() && close.lost_files().empty();
  return plain ? kFirstClusterVersion : kSharedHostsClusterVersion;
}

Result<v1::Outcome> RunAccessTimes(const v1::Command& command, MetadataTransaction& txn) {
  return CommitAccessTimes(command.commit_access_times(), txn);
}

// The applying thread fills the outcome in, because it knows the index and the hash.
Result<v1::Outcome> MarkHash(const v1::Command&, MetadataTransaction&) {
  return v1::Outcome();
}

constexpr bool kDuringRestore = true;

CommandTraits Row(Operation::Run run, uint32_t version, RoomNeeded room, QuotaRule quota,
                  FreezeRule freeze, const v1::RequestId* id = nullptr,
                  bool runs_during_restore = false) {
  return {{run, version, room, quota, freeze}, id, runs_during_restore};
}

// Commands that change no file.
CommandTraits TraitsOfClusterCommand(const v1::Command& c) {
  using enum RoomNeeded;
  using enum QuotaRule;
  using enum FreezeRule;
  using C = v1::Command;
  // clang-format off
  switch (c.operation_case()) {
    // Only a mount with a session can remove files, and it opens one after a change of leader.
    case C::kOpenSession:       return Row(OpenSession, VersionFor(c.open_session()), kNone,
                                           kNoQuota, kNoFreeze);

    // These two set the version. Their proposer has locked older programs out beforehand.
    case C::kFoundCluster:      return Row(FoundCluster, 1, kNone, kNoQuota, kNoFreeze);
    case C::kRaiseClusterVersion: return Row(RaiseClusterVersion, 1, kNone, kNoQuota, kNoFreeze);

    // The cluster depends on these, or an operator asks for them.
    case C::kReserveInodes:     return Row(ReserveInodes, 1, kNone, kNoQuota, kNoFreeze);
    case C::kJoinServer:        return Row(JoinServer, VersionFor(c.join_server()), kNone, kNoQuota,
                                           kNoFreeze, nullptr, kDuringRestore);
    case C::kNoteFault:         return Row(NoteFault, kFaultRecordsClusterVersion, kNone, kNoQuota,
                                           kNoFreeze);
    case C::kCreateGroups:      return Row(CreateGroups, VersionFor(c.create_groups()), kNone,
                                           kNoQuota, kNoFreeze);
    case C::kUpdateGroups:      return Row(UpdateGroups, 1, kNone, kNoQuota, kNoFreeze);
    case C::kActivateGroups:    return Row(ActivateGroups, 1, kNone, kNoQuota, kNoFreeze);
    case C::kSetPool:           return Row(SetPool, VersionFor(c.set_pool()), kNone, kNoQuota,
                                           kNoFreeze);
    case C::kSetServer:         return Row(SetServer, VersionFor(c.set_server()), kNone, kNoQuota,
                                           kNoFreeze);
    case C::kSetQuota:          return Row(SetQuota, kBooksClusterVersion, kNone, kNoQuota,
                                           kNoFreeze);
    case C::kSetExport:         return Row(SetExport, kExportsVersion, kNone, kNoQuota, kNoFreeze);
    case C::kRemoveExport:      return Row(RemoveExport, kExportsVersion, kNone, kNoQuota,
                                           kNoFreeze);
    case C::kSetSettings:       return Row(SetSettings, VersionFor(c.set_settings()), kNone,
                                           kNoQuota, kNoFreeze);
    case C::kNoteRepair:        return Row(NoteRepair, 1, kNone, kNoQuota, kNoFreeze, nullptr,
                                           kDuringRestore);
    case C::kNameMetaserver:    return Row(NameMetaserver, 1, kNone, kNoQuota, kNoFreeze, nullptr,
                                           kDuringRestore);
    case C::kMarkHash:          return Row(MarkHash, 1, kNone, kNoQuota, kNoFreeze, nullptr,
                                           kDuringRestore);
    case C::kStartScrub:        return Row(StartScrub, 1, kNone, kNoQuota, kNoFreeze);
    case C::kRotateTokenKey:    return Row(RotateTokenKey, 1, kNone, kNoQuota, kNoFreeze, nullptr,
                                           kDuringRestore);
    default:                    return Row(nullptr, 1, kNone, kNoQuota, kNoFreeze);
  }
  // clang-format on
}

// The commands that no mount runs itself. The others are in namespace/operations/operations.h.
CommandTraits TraitsOfServerCommand(const v1::Command& c) {
  using enum RoomNeeded;
  using enum QuotaRule;
  using enum FreezeRule;
  using C = v1::Command;
  // clang-format off
  switch (c.operation_case()) {
    case C::kRestore:           return Row(Restore, kRestoreClusterVersion, RoomFor(c.restore()),
                                           kNoQuota, kNoFreeze, nullptr, kDuringRestore);
    case C::kLock:              return Row(Lock, 1, RoomFor(c.lock()), kNoQuota, kNoFreeze,
                                           &c.lock().id());
    case C::kSetLayout:         return Row(SetLayout, VersionFor(c.set_layout()), kChangesRows,
                                           kNoQuota, kFreeze);
    case C::kKeepBooks:         return Row(KeepBooks, kBooksClusterVersion, RoomFor(c.keep_books()),
                                           kNoQuota, kNoFreeze);
    case C::kTransact:          return Row(Transact, kBooksClusterVersion, RoomFor(c.transact()),
                                           c.transact().is_expiry() ? kNoQuota : kQuota,
                                           c.transact().is_expiry() ? kNoFreeze : kFreeze,
                                           &c.transact().request().id());
    case C::kSnapshot:          return Row(RunSnapshotCommand, VersionFor(c.snapshot()),
                                           RoomFor(c.snapshot()), kNoQuota, kNoFreeze);
    case C::kTreeJob:           return Row(RunTreeJobCommand, kBooksClusterVersion,
                                           AddsInodes(c.tree_job()) ? kAddsRows : kNone,
                                           AddsInodes(c.tree_job()) ? kQuota : kNoQuota, kNoFreeze);
    case C::kCloneFile:         return Row(CloneFile, kBooksClusterVersion, kAddsRows, kQuota,
                                           kFreeze, &c.clone_file().request().id());
    case C::kTrash:             return Row(RunTrashCommand, kBooksClusterVersion,
                                           c.trash().has_set() ? kChangesRows : kNone, kNoQuota,
                                           kNoFreeze);
    case C::kCommitAccessTimes: return Row(RunAccessTimes, kSmallFilesClusterVersion, kChangesRows,
                                           kNoQuota, kNoFreeze, &c.commit_access_times().id());
    case C::kCommitWrites:      return Row(CommitWrites, kFewerCommitsClusterVersion, kChangesRows,
                                           kNoQuota, kFreeze, &c.commit_writes().id());

    // The room for these changes was checked when the session got its delegation. They touch
    // only delegated inodes, and must never fail (rule L12).
    case C::kCommitChanges:     return Row(CommitChanges, kDelegationsVersion, kNone, kNoQuota,
                                           kNoFreeze, &c.commit_changes().id());
    // A session has one small row for each quota, and without it could not even overwrite a file.
    case C::kChangeAllowances:  return Row(ChangeAllowances, kBooksClusterVersion, kNone, kNoQuota,
                                           kNoFreeze);

    // These free room.
    case C::kCloseSession:      return Row(CloseSession, VersionFor(c.close_session()), kNone,
                                           kNoQuota, kNoFreeze);
    case C::kRecoverAppends:    return Row(RecoverAppends, kFewerCommitsClusterVersion, kNone,
                                           kNoQuota, kNoFreeze);
    case C::kCancelLock:        return Row(CancelLock, 1, kNone, kNoQuota, kNoFreeze,
                                           &c.cancel_lock().id());
    case C::kBreakLock:         return Row(BreakLock, 1, kNone, kNoQuota, kNoFreeze);
    case C::kLayer:             return Row(RunLayerCommand, VersionFor(c.layer()), kNone, kNoQuota,
                                           kNoFreeze);
    case C::kRemoveOrphan:      return Row(RemoveOrphan, 1, kNone, kNoQuota, kNoFreeze);
    case C::kFinishTrim:        return Row(FinishTrim, 1, kNone, kNoQuota, kNoFreeze);
    case C::kRemoveServer:      return Row(RemoveServer, 1, kNone, kNoQuota, kNoFreeze);

    default:                    return TraitsOfClusterCommand(c);
  }
  // clang-format on
}

}  // namespace

CommandTraits TraitsOf(const v1::Command& command) {
  CommandTraits traits{};
  const auto take = [&](const Operation& operation, const auto& request) {
    traits.operation = operation;
    if constexpr (requires { request.id(); }) traits.request_id = &request.id();
  };
  if (!VisitMountOperation(command, take)) return TraitsOfServerCommand(command);
  if (command.has_extend()) traits.operation.run = ExtendAndPrepare;
  return traits;
}

const v1::RequestId* RequestIdOf(const v1::Command& command) {
  return TraitsOf(command).request_id;
}

bool HasReply(const ReadView& view, const v1::Command& command) {
  const v1::RequestId* id = RequestIdOf(command);
  if (id == nullptr || id->session() == 0) return false;
  const auto reply =
      LoadRow<v1::ReplyRecord>(view, schema::ReplyKey(SessionId(id->session()), id->sequence()));
  return reply && *reply;
}

std::vector<InodeId> InodesChangedBy(const v1::Command& command) {
  if (command.has_set_layout()) return {InodeId(command.set_layout().inode())};
  if (command.trash().has_set()) return {InodeId(command.trash().set().directory())};
  const CommandTargets targets = TargetsOf(command);
  std::vector<InodeId> inodes;
  for (const NamedEntry& entry : targets.entries) inodes.push_back(entry.directory);
  inodes.push_back(targets.inode);
  std::erase(inodes, InodeId());
  return inodes;
}

}  // namespace cairn
