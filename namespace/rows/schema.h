// The key of every row (docs/formats/metadata_rows.md). Numbers are big-endian, so that rows of one
// object are neighbours and scans come in order.
//
//   s                                  StateRecord
//   i <inode:8>                        InodeRecord
//   d <parent:8> <hash:8> <name>       DentryRecord
//   o <inode:8>                        OrphanRecord
//   t <inode:8>                        TrimRecord
//   e <inode:8>                        ExtendRecord
//   S <session:8>                      SessionRecord
//   R <session:8> <sequence:8>         ReplyRecord
//   p <pool:4>                         Pool
//   g <group:4>                        PlacementGroup
//   v <server:4>                       ServerRecord
//   c <client id>                      session id (8 bytes) of the mount that chose this id
//   u <disk uuid>                      server id (8 bytes) of the chunkserver with this disk
//   P                                  RepairRecord: the repair under way, or the last
//   E <sequence:8>                     EventRecord; the newest 1000
//   q                                  Settings
//   X <name>                           Export
//   x <inode:8> <name>                 XattrRecord
//   l <inode:8>                        LockRecord
//   L <session:8> <owner:8> <inode:8>  1: the owner waits for a lock there; 0: it only holds some
//   f <sequence:8>                     Fence: a session that is shut out
//   w <session:8> <directory:8>        empty: the directory is delegated to the session
//   k                                  TokenKeysRecord
//   U <parent:8> <directory:8>         Sums of a tree; the parent of the root is 0
//   A <kind:4> <id:4>                  Sums of a user (kind 0) or a group (kind 1)
//   N <inode:8> <directory:8> <name>   empty: a name that the inode's row does not hold
//   F <revision:8>                     FeedBlock whose last event has this revision
//   Q <quota:8>                        QuotaRecord
//   a <session:8> <quota:8>            AllowanceRecord
//   H <quota:8>                        HeldRecord: the sum of those
//   D <inode:8>                        LifeRecord
//   T <kind:4> <due:8> <inode:8>       TimerRecord
//   W <directory:8>                    QueueRecord
//   J <inode:8>                        JobRecord
//   j <directory:8> <position:8>       inode (8 bytes) of a job that is ready
//   Z <directory:8>                    FreezeRecord
//   O <inode:8>                        empty: an incomplete file with several links
//
// The keys of layers and of snapshots are made in metaserver/layers and metaserver/snapshots.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/ids.h"
#include "common/status.h"
#include "namespace/quota_id.h"

namespace cairn::schema {

std::string StateKey();
std::string InodeKey(InodeId inode);
std::string DentryKey(InodeId parent, std::string_view name);
std::string DentryPrefix(InodeId parent);
// The first possible key of an entry whose cookie is `cookie`.
std::string DentryFrom(InodeId parent, uint64_t cookie);
// The cookie inside a dentry key.
uint64_t DentryCookie(std::string_view dentry_key);
std::string OrphanKey(InodeId inode);
std::string TrimKey(InodeId inode);
std::string ExtendKey(InodeId inode);
std::string XattrKey(InodeId inode, std::string_view name);
std::string XattrPrefix(InodeId inode);
std::string LockKey(InodeId inode);
std::string LockOwnerKey(SessionId session, uint64_t owner, InodeId inode);
std::string LockOwnerPrefix(SessionId session);
std::string LockOwnerPrefix(SessionId session, uint64_t owner);
// The inode inside a LockOwnerKey.
InodeId LockedInode(std::string_view lock_owner_key);
std::string SessionKey(SessionId session);
std::string ReplyKey(SessionId session, uint64_t sequence);
std::string ReplyPrefix(SessionId session);
std::string PoolKey(PoolId pool);
std::string GroupKey(PgId group);
std::string ServerKey(ServerId server);
std::string ClientKey(std::string_view client_id);
std::string DiskKey(std::string_view disk_uuid);
std::string RepairKey();
std::string EventKey(uint64_t sequence);
std::string SettingsKey();
std::string ExportKey(std::string_view name);
std::string FenceKey(uint64_t sequence);
std::string TokenKeysKey();
std::string DelegationKey(SessionId session, InodeId directory);
std::string DelegationPrefix(SessionId session);
std::pair<SessionId, InodeId> ParseDelegationKey(std::string_view key);
std::string TreeSumsKey(InodeId parent, InodeId directory);
std::string TreeSumsPrefix(InodeId parent);
// An owner is a user or a group, as one number.
constexpr uint64_t UserOwner(uint32_t uid) {
  return uid;
}
constexpr uint64_t GroupOwner(uint32_t gid) {
  return (uint64_t{1} << 32) | gid;
}
std::string OwnerSumsKey(uint64_t owner);
std::string NameKey(InodeId inode, InodeId directory, std::string_view name);
std::string NamePrefix(InodeId inode);
std::string FeedKey(uint64_t revision);
std::string QuotaKey(QuotaId quota);
std::string AllowanceKey(SessionId session, QuotaId quota);
std::string AllowancePrefix(SessionId session);
std::string HeldKey(QuotaId quota);
std::string LifeKey(InodeId inode);
std::string TimerPrefix(uint32_t kind);
std::string TimerKey(uint32_t kind, uint64_t due_ms, InodeId inode);
std::string QueueKey(InodeId directory);
std::string JobKey(InodeId inode);
std::string ReadyJobPrefix(InodeId queue);
std::string ReadyJobKey(InodeId queue, uint64_t position);
std::string FreezeKey(InodeId top);
std::string LinkedIncompleteKey(InodeId file);

// The eight big-endian bytes `bytes` begins with. REQUIRES: there are eight.
uint64_t KeyNumber(std::string_view bytes);
// The value of a client row: a number as eight big-endian bytes.
std::string NumberValue(uint64_t value);

inline constexpr std::string_view kInodePrefix = "i";
inline constexpr std::string_view kDentryPrefix = "d";
inline constexpr std::string_view kFreezePrefix = "Z";
inline constexpr std::string_view kLinkedIncompletePrefix = "O";
inline constexpr std::string_view kOrphanPrefix = "o";
inline constexpr std::string_view kTrimPrefix = "t";
inline constexpr std::string_view kExtendPrefix = "e";
inline constexpr std::string_view kLockPrefix = "l";
inline constexpr std::string_view kSessionPrefix = "S";
inline constexpr std::string_view kPoolPrefix = "p";
inline constexpr std::string_view kGroupPrefix = "g";
inline constexpr std::string_view kServerPrefix = "v";
inline constexpr std::string_view kEventPrefix = "E";
inline constexpr std::string_view kExportPrefix = "X";
inline constexpr std::string_view kFencePrefix = "f";
inline constexpr std::string_view kDelegationPrefix = "w";
inline constexpr std::string_view kTreeSumsPrefix = "U";
inline constexpr std::string_view kOwnerSumsPrefix = "A";
inline constexpr std::string_view kNamePrefix = "N";
inline constexpr std::string_view kFeedPrefix = "F";
inline constexpr std::string_view kQuotaPrefix = "Q";
inline constexpr std::string_view kLifePrefix = "D";
inline constexpr std::string_view kQueuePrefix = "W";
inline constexpr std::string_view kJobPrefix = "J";

}  // namespace cairn::schema
