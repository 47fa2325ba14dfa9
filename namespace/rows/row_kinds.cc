#include "namespace/rows/row_kinds.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// The most frequent kinds come first, because the table is searched in order.
// clang-format off
constexpr RowKind kRowKinds[] = {
    // letter  numbers  name   backup  mount
    {'i',      8,       false, true,   MountCopy::kOfInode},  // inode
    {'d',      16,      true,  true,   MountCopy::kOfInode},  // name in a directory
    {'e',      8,       false, true,   MountCopy::kOfInode},  // writers of a file
    {'o',      8,       false, true,   MountCopy::kOfInode},  // orphan
    {'t',      8,       false, true,   MountCopy::kOfInode},  // chunks to trim
    {'x',      8,       true,  true,   MountCopy::kOfInode},  // extended attribute
    {'l',      8,       false, false,  MountCopy::kOfInode},  // locks of a file
    {'s',      0,       false, false,  MountCopy::kStandIn},  // counters; in a backup's header
    {'S',      8,       false, false,  MountCopy::kStandIn},  // session
    {'p',      4,       false, true,   MountCopy::kStandIn},  // pool
    {'R',      16,      false, false,  MountCopy::kNone},     // reply
    {'L',      24,      false, false,  MountCopy::kNone},     // owner of locks
    {'w',      16,      false, false,  MountCopy::kNone},     // delegated directory
    {'c',      0,       true,  false,  MountCopy::kNone},     // session of a mount
    {'f',      8,       false, false,  MountCopy::kNone},     // fence
    {'k',      0,       false, false,  MountCopy::kNone},     // keys of tokens
    {'g',      4,       false, true,   MountCopy::kNone},     // placement group
    {'v',      4,       false, true,   MountCopy::kNone},     // disk
    {'u',      0,       true,  true,   MountCopy::kNone},     // disk of a uuid
    {'P',      0,       false, false,  MountCopy::kNone},     // repair
    {'E',      8,       false, true,   MountCopy::kNone},     // event
    {'q',      0,       false, true,   MountCopy::kNone},     // settings
    {'X',      0,       true,  true,   MountCopy::kNone},     // export
    {'U',      16,      false, true,   MountCopy::kNone},     // sums of a tree
    {'A',      8,       false, true,   MountCopy::kNone},     // sums of an owner
    {'N',      16,      true,  true,   MountCopy::kNone},     // further name of an inode
    {'F',      8,       false, false,  MountCopy::kNone},     // events of the feed
    {'Q',      8,       false, true,   MountCopy::kNone},     // quota
    {'a',      16,      false, false,  MountCopy::kNone},     // allowance of a session
    {'H',      8,       false, false,  MountCopy::kNone},     // all allowances of a quota
    {'D',      8,       false, true,   MountCopy::kNone},     // life of a file
    {'T',      20,      false, true,   MountCopy::kNone},     // timer
    {'W',      8,       false, true,   MountCopy::kNone},     // queue
    {'J',      8,       false, true,   MountCopy::kNone},     // job
    {'j',      16,      false, true,   MountCopy::kNone},     // place of a ready job
    {'Z',      8,       false, true,   MountCopy::kNone},     // frozen tree
    {'Y',      8,       false, true,   MountCopy::kNone},     // layer
    {'y',      28,      false, true,   MountCopy::kNone},     // user of a layer
    {'z',      8,       false, true,   MountCopy::kNone},     // layer to look at
    {'~',      16,      false, true,   MountCopy::kNone},     // snapshot
    {'m',      4,       false, true,   MountCopy::kNone},     // snapshot of a slot
    {'h',      9,       true,  true,   MountCopy::kNone},     // saved row
    {'I',      16,      true,  true,   MountCopy::kNone},     // saved row of a snapshot
    {'}',      16,      false, true,   MountCopy::kNone},     // snapshot being taken or removed
    {'C',      8,       false, true,   MountCopy::kNone},     // schedule
    {'B',      8,       false, true,   MountCopy::kNone},     // tree job
    {'G',      16,      false, true,   MountCopy::kNone},     // directory that a job has to fill
    {'b',      16,      false, true,   MountCopy::kNone},     // copy of a file with several names
    {'r',      8,       true,  true,   MountCopy::kNone},     // removed name
    {'V',      17,      false, true,   MountCopy::kNone},     // its place in the order of purging
    {'M',      8,       false, true,   MountCopy::kNone},     // removed inode
    {'K',      8,       false, true,   MountCopy::kNone},     // directory with removed names
    {'n',      16,      false, true,   MountCopy::kNone},     // deletion
    {'O',      8,       false, true,   MountCopy::kNone},     // incomplete file with several links
};
// clang-format on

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
