#include "namespace/operations/parents.h"

#include <algorithm>

#include "namespace/rows/rows.h"

namespace cairn {

bool ListsAllParents(const v1::InodeRecord& inode) {
  const int listed = inode.other_parents_size() + (inode.parent() != 0 ? 1 : 0);
  return IsDirectory(inode) || static_cast<uint32_t>(listed) >= inode.attributes().links();
}

void AddParent(InodeId parent, v1::InodeRecord& inode) {
  if (inode.parent() == 0) return inode.set_parent(parent.value);
  if (inode.other_parents_size() < kMostOtherParents) inode.add_other_parents(parent.value);
}

void RemoveParent(InodeId parent, std::string_view name, v1::InodeRecord& inode) {
  if (inode.parent() == parent.value && inode.name() == name) inode.clear_name();
  auto& others = *inode.mutable_other_parents();
  const auto found = std::find(others.begin(), others.end(), parent.value);
  if (found != others.end()) {
    others.erase(found);
  } else if (inode.parent() == parent.value && inode.name().empty()) {
    inode.set_parent(others.empty() ? 0 : others[others.size() - 1]);
    if (!others.empty()) others.RemoveLast();
  }
}

bool HoldOnlyName(const v1::StateRecord& state, InodeId parent, std::string_view name,
                  v1::InodeRecord& inode) {
  if (!state.has_books() || (!IsDirectory(inode) && inode.attributes().links() != 1)) return false;
  inode.set_parent(parent.value);
  inode.clear_other_parents();
  inode.set_name(name.data(), name.size());
  return true;
}

}  // namespace cairn
