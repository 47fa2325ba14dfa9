#include "namespace/rows/schema.h"

#include <algorithm>
#include <iterator>

namespace cairn::schema {

InodeId KeyInode(std::string_view key) {
  return InodeId(KeyNumber(key.substr(1)));
}

uint64_t DentryCookie(std::string_view dentry_key) {
  return KeyNumber(dentry_key.substr(1 + sizeof(uint64_t)));
}

InodeId LockedInode(std::string_view lock_owner_key) {
  return InodeId(KeyNumber(lock_owner_key.substr(1 + 2 * sizeof(uint64_t))));
}

std::pair<SessionId, InodeId> ParseDelegationKey(std::string_view key) {
  return {SessionId(KeyNumber(key.substr(1))),
          InodeId(KeyNumber(key.substr(1 + sizeof(uint64_t))))};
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
  AppendField<uint64_t>(bytes, value);
  return bytes;
}

}  // namespace cairn::schema

namespace cairn {
namespace {

template <typename Format>
constexpr RowKind DescribeRowKind(Format key, bool is_in_backup, MountCopy mount_copy) {
  return {key.letter, Format::kNumberBytes, Format::kHasName, is_in_backup, mount_copy};
}

#define CAIRN_DESCRIBE_KIND(letter, name, backup, mount, value, fields) \
  DescribeRowKind(schema::name##Key, backup, MountCopy::mount),
constexpr RowKind kRowKinds[] = {CAIRN_ROW_KINDS(CAIRN_DESCRIBE_KIND)};
#undef CAIRN_DESCRIBE_KIND

constexpr bool HasUniqueLetter(const RowKind& kind) {
  return std::ranges::count(kRowKinds, kind.letter, &RowKind::letter) == 1;
}
static_assert(std::ranges::all_of(kRowKinds, HasUniqueLetter));

}  // namespace

std::span<const RowKind> AllRowKinds() {
  return kRowKinds;
}

const RowKind* FindRowKind(std::string_view key) {
  if (key.empty()) return nullptr;
  const RowKind* kind = std::ranges::find(kRowKinds, key.front(), &RowKind::letter);
  return kind == std::end(kRowKinds) ? nullptr : kind;
}

bool IsWholeKey(std::string_view key) {
  const RowKind* kind = FindRowKind(key);
  if (kind == nullptr) return false;
  const size_t fixed_bytes = 1 + kind->number_bytes;
  return kind->has_name ? key.size() > fixed_bytes : key.size() == fixed_bytes;
}

InodeId OwnerOfRow(std::string_view key) {
  const RowKind* kind = FindRowKind(key);
  const bool has_owner =
      kind != nullptr && kind->mount_copy == MountCopy::kOfInode && key.size() > sizeof(uint64_t);
  return has_owner ? InodeId(schema::KeyNumber(key.substr(1))) : InodeId();
}

}  // namespace cairn
