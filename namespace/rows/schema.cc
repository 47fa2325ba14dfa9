#include "namespace/rows/schema.h"

#include "common/hash.h"

namespace cairn::schema {

namespace {

template <typename Integer>
void AppendBigEndian(std::string& key, Integer value) {
  for (int shift = static_cast<int>(sizeof(Integer)) * 8 - 8; shift >= 0; shift -= 8) {
    key.push_back(static_cast<char>(static_cast<uint8_t>(value >> shift)));
  }
}

template <typename Integer>
std::string NumberKey(char kind, Integer value) {
  std::string key(1, kind);
  AppendBigEndian(key, value);
  return key;
}

constexpr size_t kCookieOffset = 1 + sizeof(uint64_t);

}  // namespace

std::string StateKey() {
  return "s";
}
std::string InodeKey(InodeId inode) {
  return NumberKey('i', inode.value);
}
std::string TreeSumsPrefix(InodeId parent) {
  return NumberKey('U', parent.value);
}
std::string TreeSumsKey(InodeId parent, InodeId directory) {
  return TreeSumsPrefix(parent).append(NumberValue(directory.value));
}
std::string OwnerSumsKey(uint64_t owner) {
  return NumberKey('A', owner);
}
std::string NamePrefix(InodeId inode) {
  return NumberKey('N', inode.value);
}
std::string NameKey(InodeId inode, InodeId directory, std::string_view name) {
  return NamePrefix(inode).append(NumberValue(directory.value)).append(name);
}
std::string FeedKey(uint64_t revision) {
  return NumberKey('F', revision);
}
std::string QuotaKey(QuotaId quota) {
  return NumberKey('Q', quota.value);
}
std::string AllowancePrefix(SessionId session) {
  return NumberKey('a', session.value);
}
std::string AllowanceKey(SessionId session, QuotaId quota) {
  return AllowancePrefix(session).append(NumberValue(quota.value));
}
std::string HeldKey(QuotaId quota) {
  return NumberKey('H', quota.value);
}
std::string LifeKey(InodeId inode) {
  return NumberKey('D', inode.value);
}
std::string TimerPrefix(uint32_t kind) {
  return NumberKey('T', kind);
}
std::string TimerKey(uint32_t kind, uint64_t due_ms, InodeId inode) {
  return TimerPrefix(kind).append(NumberValue(due_ms)).append(NumberValue(inode.value));
}
std::string QueueKey(InodeId directory) {
  return NumberKey('W', directory.value);
}
std::string JobKey(InodeId inode) {
  return NumberKey('J', inode.value);
}
std::string ReadyJobPrefix(InodeId queue) {
  return NumberKey('j', queue.value);
}
std::string ReadyJobKey(InodeId queue, uint64_t position) {
  return ReadyJobPrefix(queue).append(NumberValue(position));
}
std::string FreezeKey(InodeId top) {
  return NumberKey('Z', top.value);
}
std::string LinkedIncompleteKey(InodeId file) {
  return NumberKey('O', file.value);
}
std::string OrphanKey(InodeId inode) {
  return NumberKey('o', inode.value);
}
std::string TrimKey(InodeId inode) {
  return NumberKey('t', inode.value);
}
std::string ExtendKey(InodeId inode) {
  return NumberKey('e', inode.value);
}
std::string XattrPrefix(InodeId inode) {
  return NumberKey('x', inode.value);
}
std::string XattrKey(InodeId inode, std::string_view name) {
  return XattrPrefix(inode).append(name);
}
std::string LockKey(InodeId inode) {
  return NumberKey('l', inode.value);
}
std::string LockOwnerPrefix(SessionId session) {
  return NumberKey('L', session.value);
}
std::string SessionKey(SessionId session) {
  return NumberKey('S', session.value);
}
std::string ReplyPrefix(SessionId session) {
  return NumberKey('R', session.value);
}
std::string PoolKey(PoolId pool) {
  return NumberKey('p', pool.value);
}
std::string GroupKey(PgId group) {
  return NumberKey('g', group.value);
}
std::string ServerKey(ServerId server) {
  return NumberKey('v', server.value);
}
std::string DentryPrefix(InodeId parent) {
  return NumberKey('d', parent.value);
}

std::string ReplyKey(SessionId session, uint64_t sequence) {
  std::string key = ReplyPrefix(session);
  AppendBigEndian(key, sequence);
  return key;
}

std::string LockOwnerPrefix(SessionId session, uint64_t owner) {
  std::string key = LockOwnerPrefix(session);
  AppendBigEndian(key, owner);
  return key;
}

std::string LockOwnerKey(SessionId session, uint64_t owner, InodeId inode) {
  std::string key = LockOwnerPrefix(session, owner);
  AppendBigEndian(key, inode.value);
  return key;
}

InodeId LockedInode(std::string_view lock_owner_key) {
  return InodeId(KeyNumber(lock_owner_key.substr(1 + 2 * sizeof(uint64_t))));
}

std::string DentryFrom(InodeId parent, uint64_t cookie) {
  std::string key = DentryPrefix(parent);
  AppendBigEndian(key, cookie);
  return key;
}

std::string DentryKey(InodeId parent, std::string_view name) {
  std::string key = DentryFrom(parent, NameHash(name));
  key.append(name);
  return key;
}

uint64_t DentryCookie(std::string_view dentry_key) {
  return KeyNumber(dentry_key.substr(kCookieOffset));
}

uint64_t KeyNumber(std::string_view bytes) {
  CAIRN_CHECK(bytes.size() >= sizeof(uint64_t));
  uint64_t value = 0;
  for (char byte : bytes.substr(0, sizeof(uint64_t))) {
    value = value << 8 | static_cast<uint8_t>(byte);
  }
  return value;
}

std::string NumberValue(uint64_t value) {
  std::string bytes;
  AppendBigEndian(bytes, value);
  return bytes;
}

std::string ClientKey(std::string_view client_id) {
  return std::string("c").append(client_id);
}
std::string ExportKey(std::string_view name) {
  return std::string(kExportPrefix).append(name);
}
std::string DiskKey(std::string_view disk_uuid) {
  return std::string("u").append(disk_uuid);
}
std::string RepairKey() {
  return "P";
}
std::string EventKey(uint64_t sequence) {
  return NumberKey('E', sequence);
}
std::string SettingsKey() {
  return "q";
}
std::string FenceKey(uint64_t sequence) {
  return NumberKey('f', sequence);
}
std::string DelegationPrefix(SessionId session) {
  return NumberKey('w', session.value);
}

std::string DelegationKey(SessionId session, InodeId directory) {
  std::string key = DelegationPrefix(session);
  AppendBigEndian(key, directory.value);
  return key;
}

std::pair<SessionId, InodeId> ParseDelegationKey(std::string_view key) {
  return {SessionId(KeyNumber(key.substr(1))),
          InodeId(KeyNumber(key.substr(1 + sizeof(uint64_t))))};
}

std::string TokenKeysKey() {
  return "k";
}

}  // namespace cairn::schema
