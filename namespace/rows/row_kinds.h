// One line for each kind of row: how its key is built, and who else keeps a copy of it.
// docs/formats/metadata_rows.md says what the rows hold.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "common/ids.h"

namespace cairn {

// What a mount with a delegation has of the rows of a kind.
enum class MountCopy {
  kNone,     // An operation that reads one must go to the leader.
  kOfInode,  // The key begins with an inode, and the rows are delegated together with it.
  kStandIn,  // The mount writes what its operations need to find there.
};

struct RowKind {
  char letter;
  size_t number_bytes;  // The numbers that follow the letter are so long together.
  bool has_name;        // A name of at least one byte follows them.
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
