// In which directories an inode has names: kept in its row, so that one can tell from the inode
// where it is, and who can get to it. Pure.
#pragma once

#include <string_view>

#include "cairn/v1/records.pb.h"
#include "common/ids.h"

namespace cairn {

// Of a file with more names some are not known.
inline constexpr int kMostOtherParents = 63;
bool ListsAllParents(const v1::InodeRecord& inode);

// For each name once, so also when it has others in the directory. Callers store `inode`.
void AddParent(InodeId parent, v1::InodeRecord& inode);
void RemoveParent(InodeId parent, std::string_view name, v1::InodeRecord& inode);

// Puts the name into the row if the books are kept and the inode has no other, and returns whether
// it did. REQUIRES: the inode's count of links includes this name.
bool HoldOnlyName(const v1::StateRecord& state, InodeId parent, std::string_view name,
                  v1::InodeRecord& inode);

}  // namespace cairn
