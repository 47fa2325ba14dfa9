#include "metaserver/machine/apply/command_table.h"

#include <algorithm>

#include "metaserver/machine/apply/required_version.h"
#include "metaserver/machine/jobs/tree_job_steps.h"
#include "metaserver/machine/layers/clone_file.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/rows/operations.h"
#include "metaserver/machine/rows/snapshot_rows.h"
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
    return step.kind() == v1::SnapshotCommand::TAKE || step.has_schedule();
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

uint32_t VersionFor(const v1::CreateGroupsCommand& create) {
  return create.servers().empty() ? kFirstClusterVersion : kLargeMapClusterVersion;
}

uint32_t VersionFor(const v1::SetSettingsCommand& set) {
  return set.settings().has_grace_seconds() ? kLargeMapClusterVersion : kFirstClusterVersion;
}

uint32_t VersionFor(const v1::OpenSessionCommand& open) {
  const bool plain = open.certificate().empty() && open.export_serial() == 0;
  return plain ? kFirstClusterVersion : kExportsVersion;
}

Result<v1::Outcome> RunAccessTimes(const v1::Command& command, MetadataTransaction& txn) {
  return CommitAccessTimes(command.commit_access_times(), txn);
}

// The applying thread fills the outcome in, because it knows the index and the hash.
Result<v1::Outcome> MarkHash(const v1::Command&, MetadataTransaction&) {
  return v1::Outcome();
}

// The commands that no mount runs itself. The others are in namespace/operations/operations.h.
CommandTraits TraitsOfServerCommand(const v1::Command& c) {
  using enum RoomNeeded;
  using C = v1::Command;
  // clang-format off
  switch (c.operation_case()) {
    case C::kRestore:           return {{Restore, kRestoreClusterVersion, RoomFor(c.restore())}};
    case C::kLock:              return {{Lock, 1, RoomFor(c.lock())}, &c.lock().id()};
    case C::kSetLayout:         return {{SetLayout, 1, kChangesRows}};
    case C::kKeepBooks:         return {{KeepBooks, kBooksClusterVersion, RoomFor(c.keep_books())}};
    case C::kTransact:          return {{Transact, kBooksClusterVersion, RoomFor(c.transact())},
                                        &c.transact().request().id()};
    case C::kSnapshot:          return {{RunSnapshotCommand, kBooksClusterVersion,
                                         RoomFor(c.snapshot())}};
    case C::kTreeJob:           return {{RunTreeJobCommand, kBooksClusterVersion,
                                         AddsInodes(c.tree_job()) ? kAddsRows : kNone}};
    case C::kCloneFile:         return {{CloneFile, kBooksClusterVersion, kAddsRows},
                                        &c.clone_file().request().id()};
    case C::kTrash:             return {{RunTrashCommand, kBooksClusterVersion,
                                         c.trash().has_set() ? kChangesRows : kNone}};
    case C::kCommitAccessTimes: return {{RunAccessTimes, kSmallFilesClusterVersion, kChangesRows},
                                        &c.commit_access_times().id()};

    // The room for these changes was checked when the session got its delegation.
    case C::kCommitChanges:     return {{CommitChanges, kDelegationsVersion, kNone},
                                        &c.commit_changes().id()};
    // A session has one small row for each quota, and without it could not even overwrite a file.
    case C::kChangeAllowances:  return {{ChangeAllowances, kBooksClusterVersion, kNone}};

    // These free room.
    case C::kCloseSession:      return {{CloseSession, 1, kNone}};
    case C::kCancelLock:        return {{CancelLock, 1, kNone}, &c.cancel_lock().id()};
    case C::kBreakLock:         return {{BreakLock, 1, kNone}};
    case C::kLayer:             return {{RunLayerCommand, kBooksClusterVersion, kNone}};
    case C::kRemoveOrphan:      return {{RemoveOrphan, 1, kNone}};
    case C::kFinishTrim:        return {{FinishTrim, 1, kNone}};
    case C::kRemoveServer:      return {{RemoveServer, 1, kNone}};

    // Only a mount with a session can remove files, and it opens one after a change of leader.
    case C::kOpenSession:       return {{OpenSession, VersionFor(c.open_session()), kNone}};

    // These two set the version. Their proposer has locked older programs out beforehand.
    case C::kFoundCluster:      return {{FoundCluster, 1, kNone}};
    case C::kRaiseClusterVersion: return {{RaiseClusterVersion, 1, kNone}};

    // The cluster depends on these, or an operator asks for them.
    case C::kReserveInodes:     return {{ReserveInodes, 1, kNone}};
    case C::kJoinServer:        return {{JoinServer, VersionFor(c.join_server()), kNone}};
    case C::kNoteFault:         return {{NoteFault, kFaultRecordsClusterVersion, kNone}};
    case C::kCreateGroups:      return {{CreateGroups, VersionFor(c.create_groups()), kNone}};
    case C::kUpdateGroups:      return {{UpdateGroups, 1, kNone}};
    case C::kActivateGroups:    return {{ActivateGroups, 1, kNone}};
    case C::kSetPool:           return {{SetPool, 1, kNone}};
    case C::kSetServer:         return {{SetServer, 1, kNone}};
    case C::kSetQuota:          return {{SetQuota, kBooksClusterVersion, kNone}};
    case C::kSetExport:         return {{SetExport, kExportsVersion, kNone}};
    case C::kRemoveExport:      return {{RemoveExport, kExportsVersion, kNone}};
    case C::kSetSettings:       return {{SetSettings, VersionFor(c.set_settings()), kNone}};
    case C::kNoteRepair:        return {{NoteRepair, 1, kNone}};
    case C::kNameMetaserver:    return {{NameMetaserver, 1, kNone}};
    case C::kMarkHash:          return {{MarkHash, 1, kNone}};
    case C::kStartScrub:        return {{StartScrub, 1, kNone}};
    case C::kRotateTokenKey:    return {{RotateTokenKey, 1, kNone}};
    default:                    return {{nullptr, 1, kNone}};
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
