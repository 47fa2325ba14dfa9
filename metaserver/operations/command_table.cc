#include "metaserver/operations/command_table.h"

#include "metaserver/operations/required_version.h"

namespace cairn {
namespace {

RoomNeeded RoomFor(const v1::RestoreCommand& restore) {
  return restore.has_load() ? RoomNeeded::kAddsRows : RoomNeeded::kNone;
}

RoomNeeded RoomFor(const v1::SetXattrRequest& request) {
  return request.remove() ? RoomNeeded::kNone : RoomNeeded::kAddsRows;
}

RoomNeeded RoomFor(const v1::LockRequest& request) {
  return request.type() == v1::LOCK_NONE ? RoomNeeded::kNone : RoomNeeded::kChangesRows;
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

}  // namespace

// The switch has no default, so a command without a row does not compile. Neither does a row that
// leaves out a column.
CommandTraits TraitsOf(const v1::Command& command) {
  using enum RoomNeeded;
  using C = v1::Command;
  const C& c = command;
  // clang-format off
  // NOLINTBEGIN(bugprone-branch-clone): each command has a row of its own.
  switch (c.operation_case()) {
    case C::kCreate:              return {1, kAddsRows, &c.create().id(), {c.create().parent()}};
    case C::kMakeNode:            return {1, kAddsRows, &c.make_node().id(),
                                          {c.make_node().parent()}};
    case C::kMakeDirectory:       return {1, kAddsRows, &c.make_directory().id(),
                                          {c.make_directory().parent()}};
    case C::kMakeSymlink:         return {1, kAddsRows, &c.make_symlink().id(),
                                          {c.make_symlink().parent()}};
    case C::kLink:                return {1, kAddsRows, &c.link().id(),
                                          {c.link().new_parent(), c.link().inode()}};
    case C::kRestore:             return {kRestoreClusterVersion, RoomFor(c.restore()), nullptr,
                                          {}};
    case C::kSetXattr:            return {1, RoomFor(c.set_xattr()), &c.set_xattr().id(),
                                          {c.set_xattr().inode()}};
    case C::kLock:                return {1, RoomFor(c.lock()), &c.lock().id(), {}};

    // A small file's contents count as a change, because the truncation before them does.
    case C::kCommitWrite:         return {1, kChangesRows, &c.commit_write().id(),
                                          {c.commit_write().inode()}};
    case C::kSetAttributes:       return {1, kChangesRows, &c.set_attributes().id(),
                                          {c.set_attributes().inode()}};
    case C::kRename:              return {1, kChangesRows, &c.rename().id(),
                                          {c.rename().parent(), c.rename().new_parent()}};
    case C::kExtend:              return {1, kChangesRows, &c.extend().id(), {c.extend().inode()}};
    case C::kOpenTruncate:        return {1, kChangesRows, &c.open_truncate().request().id(),
                                          {c.open_truncate().request().inode()}};
    case C::kSetLayout:           return {1, kChangesRows, nullptr, {c.set_layout().inode()}};
    case C::kCommitAccessTimes:   return {kSmallFilesClusterVersion, kChangesRows,
                                          &c.commit_access_times().id(), {}};

    // The room for these changes was checked when the session got its delegation.
    case C::kCommitChanges:       return {kDelegationsVersion, kNone, &c.commit_changes().id(), {}};

    // These free room.
    case C::kUnlink:              return {1, kNone, &c.unlink().id(), {c.unlink().parent()}};
    case C::kRemoveDirectory:     return {1, kNone, &c.remove_directory().id(),
                                          {c.remove_directory().parent()}};
    case C::kCloseSession:        return {1, kNone, nullptr, {}};
    case C::kEndExtend:           return {1, kNone, &c.end_extend().id(), {}};
    case C::kCancelLock:          return {1, kNone, &c.cancel_lock().id(), {}};
    case C::kBreakLock:           return {1, kNone, nullptr, {}};
    case C::kReleaseOrphan:       return {1, kNone, nullptr, {}};
    case C::kRemoveOrphan:        return {1, kNone, nullptr, {}};
    case C::kFinishTrim:          return {1, kNone, nullptr, {}};
    case C::kRemoveServer:        return {1, kNone, nullptr, {}};

    // Only a mount with a session can remove files, and it opens one after a change of leader.
    case C::kOpenSession:         return {VersionFor(c.open_session()), kNone, nullptr, {}};

    // These two set the version. Their proposer has locked older programs out beforehand.
    case C::kFoundCluster:        return {1, kNone, nullptr, {}};
    case C::kRaiseClusterVersion: return {1, kNone, nullptr, {}};

    // The cluster depends on these, or an operator asks for them.
    case C::kReserveInodes:       return {1, kNone, nullptr, {}};
    case C::kJoinServer:          return {VersionFor(c.join_server()), kNone, nullptr, {}};
    case C::kNoteFault:           return {kFaultRecordsClusterVersion, kNone, nullptr, {}};
    case C::kCreateGroups:        return {VersionFor(c.create_groups()), kNone, nullptr, {}};
    case C::kUpdateGroups:        return {1, kNone, nullptr, {}};
    case C::kActivateGroups:      return {1, kNone, nullptr, {}};
    case C::kSetPool:             return {1, kNone, nullptr, {}};
    case C::kSetServer:           return {1, kNone, nullptr, {}};
    case C::kSetExport:           return {kExportsVersion, kNone, nullptr, {}};
    case C::kRemoveExport:        return {kExportsVersion, kNone, nullptr, {}};
    case C::kSetSettings:         return {VersionFor(c.set_settings()), kNone, nullptr, {}};
    case C::kNoteRepair:          return {1, kNone, nullptr, {}};
    case C::kNameMetaserver:      return {1, kNone, nullptr, {}};
    case C::kMarkHash:            return {1, kNone, nullptr, {}};
    case C::kStartScrub:          return {1, kNone, nullptr, {}};
    case C::kRotateTokenKey:      return {1, kNone, nullptr, {}};
    case C::OPERATION_NOT_SET:    return {1, kNone, nullptr, {}};
  }
  // NOLINTEND(bugprone-branch-clone)
  // clang-format on
  return {kMaxClusterVersion, kAddsRows, nullptr, {}};
}

std::vector<InodeId> InodesChangedBy(const v1::Command& command) {
  std::vector<InodeId> inodes;
  for (const uint64_t inode : TraitsOf(command).inodes) {
    if (inode != 0) inodes.emplace_back(inode);
  }
  return inodes;
}

}  // namespace cairn
