#include "rpc/rights.h"

namespace cairn {

// The switch has no default, so that a method without a row does not compile (-Wswitch).
bool RoleMayCall(v1::Role role, v1::Method method) {
  if (role == v1::ROLE_NONE) return true;
  const bool metaserver = role == v1::ROLE_METASERVER;
  const bool chunkserver = role == v1::ROLE_CHUNKSERVER;
  const bool client = role == v1::ROLE_CLIENT;
  const bool admin = role == v1::ROLE_ADMIN;
  switch (method) {
    // The file system.
    case v1::METADATA_OPEN_SESSION:
    case v1::METADATA_RENEW_SESSION:
    case v1::METADATA_CLOSE_SESSION:
    case v1::METADATA_LOOKUP:
    case v1::METADATA_GET_ATTRIBUTES:
    case v1::METADATA_SET_ATTRIBUTES:
    case v1::METADATA_CHECK_ACCESS:
    case v1::METADATA_CREATE:
    case v1::METADATA_MAKE_NODE:
    case v1::METADATA_MAKE_DIRECTORY:
    case v1::METADATA_MAKE_SYMLINK:
    case v1::METADATA_LINK:
    case v1::METADATA_UNLINK:
    case v1::METADATA_REMOVE_DIRECTORY:
    case v1::METADATA_RENAME:
    case v1::METADATA_OPEN:
    case v1::METADATA_CLOSE:
    case v1::METADATA_COMMIT_WRITE:
    case v1::METADATA_READ_DIRECTORY:
    case v1::METADATA_READ_SYMLINK:
    case v1::METADATA_STATFS:
    case v1::METADATA_FETCH_MAP:
    case v1::METADATA_FIND_LEADER:
    case v1::METADATA_RENEW_TOKENS:
    case v1::METADATA_EXTEND:
    case v1::METADATA_LISTEN:
    case v1::METADATA_LOCK:
    case v1::METADATA_TEST_LOCK:
    case v1::METADATA_CANCEL_LOCK:
    case v1::METADATA_GET_XATTR:
    case v1::METADATA_LIST_XATTRS:
    case v1::METADATA_SET_XATTR:
    case v1::CHUNK_WRITE:
    case v1::CHUNK_SYNC:
    case v1::CHUNK_MAP:
      return client || admin;

    // A chunkserver reads from another one for copy_file_range.
    case v1::CHUNK_READ:
      return client || admin || chunkserver;

    // The metaserver orders a removal, and the primary forwards it.
    case v1::CHUNK_REMOVE:
      return metaserver || chunkserver;

    // Consensus and fsck.
    case v1::CHUNK_LIST_STORED:
    case v1::CHUNK_SET_ASIDE:
    case v1::RAFT_STEP:
      return metaserver;

    // Replication, and what chunkservers report.
    case v1::CHUNK_REPLICATE:
    case v1::CHUNK_SYNC_REPLICA:
    case v1::CHUNK_LIST_CHUNKS:
    case v1::CHUNK_LIST_BLOCKS:
    case v1::CHUNK_FETCH_BLOCKS:
    case v1::CHUNK_INSTALL_BLOCKS:
    case v1::CHUNK_BEGIN_CATCH_UP:
    case v1::CLUSTER_JOIN:
    case v1::CLUSTER_HEARTBEAT:
    case v1::CLUSTER_REPORT_MEMBER:
    case v1::CLUSTER_MEMBER_SYNCED:
    case v1::CLUSTER_ACTIVATE_GROUPS:
      return chunkserver;

    // These change nothing and show no file names.
    case v1::ADMIN_GET_STATUS:
    case v1::ADMIN_GET_HEALTH:
    case v1::ADMIN_LIST_METASERVERS:
    case v1::ADMIN_GET_REPAIR:
      return client || admin || metaserver || chunkserver;

    // The leader adopts a metaserver that is added, and prepares the others for an upgrade.
    case v1::ADMIN_ADOPT_METASERVER:
    case v1::ADMIN_PREPARE_UPGRADE:
      return admin || metaserver;

    // Administration.
    case v1::ADMIN_FOUND_CLUSTER:
    case v1::ADMIN_WHERE:
    case v1::ADMIN_SET_POOL:
    case v1::ADMIN_SET_FAULTS:
    case v1::ADMIN_ADD_METASERVER:
    case v1::ADMIN_REMOVE_METASERVER:
    case v1::ADMIN_TRANSFER_LEADER:
    case v1::ADMIN_GET_STATE_HASH:
    case v1::ADMIN_SET_SERVER:
    case v1::ADMIN_REMOVE_SERVER:
    case v1::ADMIN_SET_SETTINGS:
    case v1::ADMIN_LIST_EVENTS:
    case v1::ADMIN_SKIP_GRACE:
    case v1::ADMIN_START_SCRUB:
    case v1::ADMIN_CHECK_CHUNKS:
    case v1::ADMIN_SET_LAYOUT:
    case v1::ADMIN_LIST_LOCKS:
    case v1::ADMIN_BREAK_LOCK:
    case v1::ADMIN_EVICT_SESSION:
    case v1::ADMIN_SAVE_SNAPSHOT:
    case v1::ADMIN_LOAD_SNAPSHOT:
    case v1::ADMIN_CHECK_RESTORE:
    case v1::ADMIN_FINALIZE_UPGRADE:
    case v1::ADMIN_SET_EXPORT:
    case v1::ADMIN_REMOVE_EXPORT:
    case v1::ADMIN_LIST_EXPORTS:
      return admin;

    case v1::METHOD_NONE:
    case v1::Method_INT_MIN_SENTINEL_DO_NOT_USE_:
    case v1::Method_INT_MAX_SENTINEL_DO_NOT_USE_:
      break;
  }
  return false;
}

}  // namespace cairn
