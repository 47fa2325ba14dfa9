#include "rpc/method_table.h"

namespace cairn {

// The switch has no default, so a method without a row does not compile.
MethodTraits TraitsOf(v1::Method method) {
  using enum MethodTraits::Caller;
  using enum MethodTraits::ServedBy;
  // clang-format off
  // NOLINTBEGIN(bugprone-branch-clone): each method has a row of its own.
  switch (method) {
    case v1::METADATA_OPEN_SESSION:     return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_RENEW_SESSION:    return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_CLOSE_SESSION:    return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_LOOKUP:           return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_GET_ATTRIBUTES:   return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_SET_ATTRIBUTES:   return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_CHECK_ACCESS:     return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_CREATE:           return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_MAKE_NODE:        return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_MAKE_DIRECTORY:   return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_MAKE_SYMLINK:     return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_LINK:             return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_UNLINK:           return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_REMOVE_DIRECTORY: return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_RENAME:           return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_OPEN:             return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_CLOSE:            return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_COMMIT_WRITE:     return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_COMMIT_WRITES:    return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_READ_DIRECTORY:   return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_READ_SYMLINK:     return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_STATFS:           return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_FETCH_MAP:        return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_FIND_LEADER:      return {kMounts | kLocalUsers, kAnyServer};
    case v1::METADATA_RENEW_TOKENS:     return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_CLONE_FILE:       return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_EXTEND:           return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_LISTEN:           return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_LOCK:             return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_TEST_LOCK:        return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_CANCEL_LOCK:      return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_GET_XATTR:        return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_LIST_XATTRS:      return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_SET_XATTR:        return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_COMMIT_CHANGES:   return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_COMMIT_ACCESS_TIMES: return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_FIND_QUOTAS:      return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_TAKE_ALLOWANCES:  return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_RETURN_ALLOWANCES: return {kMounts | kLocalUsers, kLeader};
    case v1::METADATA_PEEK:             return {kMounts | kLocalUsers, kAnyServer};
    case v1::METADATA_CONFIRM:          return {kMounts | kLocalUsers | kMetaservers, kLeader};

    case v1::FILES_READ_CHANGES:        return {kMounts | kLocalUsers, kAnyServer};
    case v1::FILES_GET_USAGE:           return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_EXPLAIN_WAITS:       return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_GET_USER_HEALTH:     return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_GET_QUOTAS:          return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_TRANSACT:            return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_GET_QUEUE:           return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_CREATE_SNAPSHOT:     return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_LIST_SNAPSHOTS:      return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_REMOVE_SNAPSHOT:     return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_DIFF_SNAPSHOTS:      return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_SCHEDULE_SNAPSHOTS:  return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_LIST_MIRRORS:        return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_SET_MIRROR:          return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_ADVANCE_MIRROR:      return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_CLONE:               return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_LIST_TREE_JOBS:      return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_CANCEL_TREE_JOB:     return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_LOCATE:              return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_LIST_TRASH:           return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_RESTORE_TRASH:        return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_EMPTY_TRASH:          return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_LIST_FROZEN_TREES:    return {kMounts | kLocalUsers, kLeader};
    case v1::FILES_SET_TRASH:            return {kMounts | kLocalUsers, kLeader};

    case v1::CHUNK_WRITE:               return {kMounts, kAnyServer};
    case v1::CHUNK_SYNC:                return {kMounts, kAnyServer};
    case v1::CHUNK_MAP:                 return {kMounts, kAnyServer};
    // A chunkserver reads from another one for copy_file_range.
    case v1::CHUNK_READ:                return {kMounts | kChunkservers, kAnyServer};
    // The metaserver orders a removal, and the primary forwards it.
    case v1::CHUNK_REMOVE:              return {kServers, kAnyServer};
    case v1::CHUNK_DIVERGENCE:          return {kServers, kAnyServer};
    case v1::CHUNK_LIST_STORED:         return {kMetaservers, kAnyServer};
    case v1::CHUNK_SET_ASIDE:           return {kMetaservers, kAnyServer};
    case v1::CHUNK_FOLD:                return {kMetaservers, kAnyServer};
    case v1::CHUNK_FETCH_APPEND:        return {kMetaservers, kAnyServer};
    case v1::CHUNK_PROMPT:              return {kMetaservers, kAnyServer};
    case v1::CHUNK_REPLICATE:           return {kChunkservers, kAnyServer};
    case v1::CHUNK_SYNC_REPLICA:        return {kChunkservers, kAnyServer};
    case v1::CHUNK_LIST_CHUNKS:         return {kChunkservers, kAnyServer};
    case v1::CHUNK_LIST_BLOCKS:         return {kChunkservers, kAnyServer};
    case v1::CHUNK_FETCH_BLOCKS:        return {kChunkservers, kAnyServer};
    case v1::CHUNK_INSTALL_BLOCKS:      return {kChunkservers, kAnyServer};
    case v1::CHUNK_INSTALL_CHUNKS:      return {kChunkservers, kAnyServer};
    case v1::CHUNK_FETCH_MARKS:         return {kChunkservers, kAnyServer};
    case v1::CHUNK_READ_LAYER:          return {kChunkservers, kAnyServer};
    case v1::CHUNK_WRITE_LAYER:         return {kChunkservers, kAnyServer};
    case v1::CHUNK_ECHO:                return {kChunkservers, kAnyServer};
    case v1::CHUNK_BEGIN_CATCH_UP:      return {kChunkservers, kAnyServer};

    case v1::CLUSTER_JOIN:              return {kChunkservers, kLeader};
    case v1::CLUSTER_HEARTBEAT:         return {kChunkservers, kLeader};
    case v1::CLUSTER_HEARTBEATS:        return {kChunkservers, kLeader};
    case v1::CLUSTER_REPORT_MEMBER:     return {kChunkservers, kLeader};
    case v1::CLUSTER_MEMBER_SYNCED:     return {kChunkservers, kLeader};
    case v1::CLUSTER_ACTIVATE_GROUPS:   return {kChunkservers, kLeader};
    case v1::CLUSTER_LOOK_UP_CHUNKS:    return {kChunkservers, kLeader};

    case v1::RAFT_STEP:                 return {kMetaservers, kAnyServer};

    // These four change nothing, and show no file names to anybody but an administrator.
    case v1::ADMIN_GET_STATUS:          return {kMounts | kServers, kAnyServer};
    case v1::ADMIN_GET_HEALTH:          return {kMounts | kServers, kAnyServer};
    case v1::ADMIN_LIST_METASERVERS:    return {kMounts | kServers, kAnyServer};
    case v1::ADMIN_GET_REPAIR:          return {kMounts | kServers, kAnyServer};
    // Followers ask the leader for these, and the dashboard shows them.
    case v1::ADMIN_GET_OVERVIEW:        return {kAdmins | kMetaservers, kAnyServer};
    case v1::ADMIN_GET_HISTORY:         return {kAdmins | kMetaservers, kAnyServer};
    // A follower tells of no change that the leader does not show yet.
    case v1::ADMIN_GET_FEED:            return {kAdmins | kMetaservers, kLeader};
    // The leader adopts a metaserver that is added, and prepares the others for an upgrade.
    case v1::ADMIN_ADOPT_METASERVER:    return {kAdmins | kMetaservers, kAnyServer};
    case v1::ADMIN_PREPARE_UPGRADE:     return {kAdmins | kMetaservers, kAnyServer};
    // Only an administrator calls the rest.
    case v1::ADMIN_FOUND_CLUSTER:       return {kAdmins, kAnyServer};
    case v1::ADMIN_WHERE:               return {kAdmins, kAnyServer};
    case v1::ADMIN_REMOVE_POOL:         return {kAdmins, kAnyServer};
    case v1::ADMIN_SET_POOL:            return {kAdmins, kAnyServer};
    case v1::ADMIN_SET_FAULTS:          return {kAdmins, kAnyServer};
    case v1::ADMIN_ADD_METASERVER:      return {kAdmins, kAnyServer};
    case v1::ADMIN_REMOVE_METASERVER:   return {kAdmins, kAnyServer};
    case v1::ADMIN_TRANSFER_LEADER:     return {kAdmins, kAnyServer};
    case v1::ADMIN_GET_STATE_HASH:      return {kAdmins, kAnyServer};
    case v1::ADMIN_SET_SERVER:          return {kAdmins, kAnyServer};
    case v1::ADMIN_REMOVE_SERVER:       return {kAdmins, kAnyServer};
    case v1::ADMIN_SET_SETTINGS:        return {kAdmins, kAnyServer};
    case v1::ADMIN_LIST_EVENTS:         return {kAdmins, kAnyServer};
    case v1::ADMIN_SKIP_GRACE:          return {kAdmins, kAnyServer};
    case v1::ADMIN_START_SCRUB:         return {kAdmins, kAnyServer};
    case v1::ADMIN_LIST_DIVERGED:       return {kAdmins, kLeader};
    case v1::ADMIN_DIVERGENCE:          return {kAdmins, kLeader};
    case v1::ADMIN_CHECK_CHUNKS:        return {kAdmins, kAnyServer};
    case v1::ADMIN_SET_LAYOUT:          return {kAdmins, kAnyServer};
    case v1::ADMIN_APPLY_LAYOUT:        return {kAdmins, kLeader};
    case v1::ADMIN_GET_LAYOUT_STATUS:   return {kAdmins, kLeader};
    case v1::ADMIN_LIST_LOCKS:          return {kAdmins, kAnyServer};
    case v1::ADMIN_BREAK_LOCK:          return {kAdmins, kAnyServer};
    case v1::ADMIN_EVICT_SESSION:       return {kAdmins, kAnyServer};
    case v1::ADMIN_SAVE_SNAPSHOT:       return {kAdmins, kAnyServer};
    case v1::ADMIN_LOAD_SNAPSHOT:       return {kAdmins, kAnyServer};
    case v1::ADMIN_CHECK_RESTORE:       return {kAdmins, kAnyServer};
    case v1::ADMIN_FINALIZE_UPGRADE:    return {kAdmins, kAnyServer};
    case v1::ADMIN_SET_EXPORT:          return {kAdmins, kAnyServer};
    case v1::ADMIN_REMOVE_EXPORT:       return {kAdmins, kAnyServer};
    case v1::ADMIN_LIST_EXPORTS:        return {kAdmins, kAnyServer};
    case v1::ADMIN_SET_LOG_LEVEL:       return {kAdmins, kAnyServer};
    case v1::ADMIN_GET_DIAGNOSTICS:     return {kAdmins, kAnyServer};
    case v1::ADMIN_GET_ACTIVITY:        return {kAdmins, kLeader};
    case v1::ADMIN_SUM_TREE:            return {kAdmins, kLeader};
    case v1::ADMIN_SEARCH_FILES:        return {kAdmins, kLeader};
    case v1::ADMIN_CHECK_SUMS:          return {kAdmins, kLeader};
    case v1::ADMIN_SET_QUOTA:           return {kAdmins, kLeader};
    case v1::ADMIN_LIST_QUOTAS:         return {kAdmins, kLeader};
    case v1::ADMIN_SET_FEED:            return {kAdmins, kLeader};

    case v1::METHOD_NONE:
    case v1::Method_INT_MIN_SENTINEL_DO_NOT_USE_:
    case v1::Method_INT_MAX_SENTINEL_DO_NOT_USE_: break;
  }
  // NOLINTEND(bugprone-branch-clone)
  // clang-format on
  return {0, kAnyServer};
}

}  // namespace cairn
