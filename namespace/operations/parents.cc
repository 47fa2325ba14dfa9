#include "namespace/operations/parents.h"

#include <algorithm>

namespace cairn {

void AddParent(InodeId parent, v1::InodeRecord& inode) {
  if (inode.parent() == 0) return inode.set_parent(parent.value);
  if (inode.other_parents_size() < kMostOtherParents) inode.add_other_parents(parent.value);
}

void RemoveParent(InodeId parent, v1::InodeRecord& inode) {
  auto& others = *inode.mutable_other_parents();
  const auto found = std::find(others.begin(), others.end(), parent.value);
  if (found != others.end()) {
    others.erase(found);
  } else if (inode.parent() == parent.value) {
    inode.set_parent(others.empty() ? 0 : others[others.size() - 1]);
    if (!others.empty()) others.RemoveLast();
  }
}

}  // namespace cairn
