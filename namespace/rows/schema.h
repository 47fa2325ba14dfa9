// Every kind of metadata row. docs/formats/metadata_rows.md describes their contents.
//
// Each line of the table defines three names in cairn::schema. For Xattr they are:
//
//   XattrKey(inode, name)   the key of one row
//   XattrPrefix(inode)      the prefix of the rows with these leading fields
//   kXattrPrefix            the prefix of all rows of the kind
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/ids.h"
#include "common/status.h"
#include "namespace/quota_id.h"
#include "namespace/rows/key_format.h"

// The columns: letter, name, whether a backup has the rows, MountCopy, value type and key fields.
// A value is a message of cairn.v1, a Number, a RowKey, or Empty.
// clang-format off
#define CAIRN_ROW_KINDS(ROW)                                                                       \
  /* Files and directories. They come first, because the table is searched in order. */            \
  ROW("i", Inode,             true,  kOfInode, InodeRecord,      (InodeId))                        \
  ROW("d", Dentry,            true,  kOfInode, DentryRecord,     (InodeId parent, HashedName))     \
  ROW("e", Extend,            true,  kOfInode, ExtendRecord,     (InodeId))                        \
  ROW("o", Orphan,            true,  kOfInode, OrphanRecord,     (InodeId))                        \
  ROW("t", Trim,              true,  kOfInode, TrimRecord,       (InodeId))                        \
  ROW("x", Xattr,             true,  kOfInode, XattrRecord,      (InodeId, Name))                  \
  ROW("l", Lock,              false, kOfInode, LockRecord,       (InodeId))                        \
  /* The cluster. A backup has the state row in its header. */                                     \
  ROW("s", State,             false, kStandIn, StateRecord,      ())                               \
  ROW("p", Pool,              true,  kStandIn, Pool,             (PoolId))                         \
  ROW("g", Group,             true,  kNone,    PlacementGroup,   (PgId))                           \
  ROW("v", Server,            true,  kNone,    ServerRecord,     (ServerId))                       \
  ROW("u", Disk,              true,  kNone,    Number,           (Name uuid))                      \
  ROW("P", Repair,            false, kNone,    RepairRecord,     ())                               \
  ROW("E", Event,             true,  kNone,    EventRecord,      (uint64_t sequence))              \
  ROW("q", Settings,          true,  kNone,    Settings,         ())                               \
  ROW("X", Export,            true,  kNone,    Export,           (Name))                           \
  ROW("k", TokenKeys,         false, kNone,    TokenKeysRecord,  ())                               \
  /* Sessions. */                                                                                  \
  ROW("S", Session,           false, kStandIn, SessionRecord,    (SessionId))                      \
  ROW("c", Client,            false, kNone,    Number,           (Name client_id))                 \
  ROW("R", Reply,             false, kNone,    ReplyRecord,      (SessionId, uint64_t sequence))   \
  ROW("L", LockOwner,         false, kNone,    Number,                                             \
                                                             (SessionId, uint64_t owner, InodeId)) \
  ROW("w", Delegation,        false, kNone,    Empty,            (SessionId, InodeId directory))   \
  ROW("f", Fence,             false, kNone,    Fence,            (uint64_t sequence))              \
  /* Accounting and quotas. */                                                                     \
  ROW("U", TreeSums,          true,  kNone,    Sums,                                               \
                                                              (InodeId parent, InodeId directory)) \
  ROW("A", OwnerSums,         true,  kNone,    Sums,             (uint64_t owner))                 \
  ROW("N", Name,              true,  kNone,    Empty,                                              \
                                                               (InodeId, InodeId directory, Name)) \
  ROW("O", LinkedIncomplete,  true,  kNone,    Empty,            (InodeId))                        \
  ROW("F", Feed,              false, kNone,    FeedBlock,        (uint64_t revision))              \
  ROW("Q", Quota,             true,  kNone,    QuotaRecord,      (QuotaId))                        \
  ROW("a", Allowance,         false, kNone,    AllowanceRecord,  (SessionId, QuotaId))             \
  ROW("H", Held,              false, kNone,    HeldRecord,       (QuotaId))                        \
  /* Timers, queues and frozen trees. */                                                           \
  ROW("D", Life,              true,  kNone,    LifeRecord,       (InodeId))                        \
  ROW("T", Timer,             true,  kNone,    TimerRecord,                                        \
                                                        (uint32_t kind, uint64_t due_ms, InodeId)) \
  ROW("W", Queue,             true,  kNone,    QueueRecord,      (InodeId directory))              \
  ROW("J", Job,               true,  kNone,    JobRecord,        (InodeId))                        \
  ROW("j", ReadyJob,          true,  kNone,    Number,                                             \
                                                               (InodeId queue, uint64_t position)) \
  ROW("Z", Freeze,            true,  kNone,    FreezeRecord,     (InodeId top))                    \
  /* Layers. */                                                                                    \
  ROW("Y", Layer,             true,  kNone,    LayerRecord,      (InodeId layer))                  \
  ROW("y", LayerUser,         true,  kNone,    Empty,                                              \
                                    (InodeId layer, uint32_t kind, InodeId user, uint64_t serial)) \
  ROW("z", LayerMark,         true,  kNone,    Empty,            (InodeId layer))                  \
  ROW("+", MoveTimer,         true,  kNone,    Empty,   (uint64_t due_ms, bool is_layer, InodeId)) \
  /* Snapshots. The first two sort after all other keys: they are often scanned to their */        \
  /* end, and such a scan steps over every tombstone up to the next row. */                        \
  ROW("~", Snapshot,          true,  kNone,    SnapshotRow,                                        \
                                                                (InodeId directory, uint64_t era)) \
  ROW("}", UnsettledSnapshot, true,  kNone,    Empty,                                              \
                                                                (InodeId directory, uint64_t era)) \
  ROW("m", SnapshotSlot,      true,  kNone,    RowKey,           (uint32_t slot))                  \
  ROW("C", Schedule,          true,  kNone,    SnapshotSchedule, (InodeId directory))              \
  ROW("=", Mirror,            true,  kNone,    MirrorRow,        (InodeId directory, Name))        \
  ROW("h", History,           true,  kNone,    SavedRow,                                           \
                                                           (RowKey, uint8_t zero, uint64_t until)) \
  ROW("I", SavedRowList,      true,  kNone,    Empty,                                              \
                                                        (InodeId directory, uint64_t era, RowKey)) \
  /* Tree jobs. */                                                                                 \
  ROW("B", TreeJobSlot,       true,  kNone,    TreeJobRecord,    (uint64_t slot))                  \
  ROW("G", UnfilledDirectory, true,  kNone,    UnfilledDirectory,                                  \
                                                                (uint64_t job, uint64_t position)) \
  ROW("b", LinkedCopy,        true,  kNone,    Number,           (uint64_t job, InodeId source))   \
  /* The trash. */                                                                                 \
  ROW("r", TrashedName,       true,  kNone,    TrashedName,      (InodeId directory, Name))        \
  ROW("V", TrashQueue,        true,  kNone,    QueuedTrash,                                        \
                                                 (bool is_large, uint64_t due_ms, uint64_t entry)) \
  ROW("M", TrashedInode,      true,  kNone,    TrashedInode,     (InodeId))                        \
  ROW("K", TrashedDirectory,  true,  kNone,    TrashedDirectory, (InodeId))                        \
  ROW("n", TrashedDeletion,   true,  kNone,    TrashedDeletion,                                    \
                                                            (uint64_t remover, uint64_t deletion))
// clang-format on

namespace cairn::schema {

// NOLINTBEGIN(bugprone-macro-parentheses)
#define CAIRN_DEFINE_KEYS(letter, name, backup, mount, value, fields) \
  inline constexpr std::string_view k##name##Prefix = letter;         \
  inline constexpr KeyFormat<void fields> name##Key{letter[0]};       \
  inline constexpr PrefixFormat<void fields> name##Prefix{letter[0]};
// NOLINTEND(bugprone-macro-parentheses)
CAIRN_ROW_KINDS(CAIRN_DEFINE_KEYS)
#undef CAIRN_DEFINE_KEYS

// The first possible key of an entry with this readdir cookie.
inline constexpr KeyFormat<void(InodeId parent, uint64_t cookie)> DentryFrom{DentryKey.letter};

uint64_t DentryCookie(std::string_view dentry_key);
// The first field of a key that begins with an inode or a layer.
InodeId KeyInode(std::string_view key);
InodeId LockedInode(std::string_view lock_owner_key);
std::pair<SessionId, InodeId> ParseDelegationKey(std::string_view key);

// An owner is a user or a group, as one number.
constexpr uint64_t UserOwner(uint32_t uid) {
  return uid;
}
constexpr uint64_t GroupOwner(uint32_t gid) {
  return (uint64_t{1} << 32) | gid;
}

// The eight big-endian bytes `bytes` begins with. REQUIRES: there are eight.
uint64_t KeyNumber(std::string_view bytes);
// The value of a Number row: eight big-endian bytes.
std::string NumberValue(uint64_t value);

}  // namespace cairn::schema

namespace cairn {

// What a mount with a delegation has of the rows of a kind.
enum class MountCopy {
  kNone,     // An operation that reads one must go to the leader.
  kOfInode,  // The key begins with an inode, and the rows are delegated together with it.
  kStandIn,  // The mount writes what its operations need to find there.
};

struct RowKind {
  char letter;
  size_t number_bytes;  // Total size of the key's numeric fields.
  bool has_name;        // The key also has a name of at least one byte.
  bool is_in_backup;
  MountCopy mount_copy;
};

std::span<const RowKind> AllRowKinds();
// Returns the kind of a key or of its prefix. Null means that there is none, which is an error.
const RowKind* FindRowKind(std::string_view key);

// Returns whether the key is of a known kind and has the length of that kind.
bool IsWholeKey(std::string_view key);
// Returns the inode with which the row is delegated, or 0 for other rows.
InodeId OwnerOfRow(std::string_view key);

}  // namespace cairn
