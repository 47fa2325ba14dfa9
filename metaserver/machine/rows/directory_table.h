// The directories above the changes of one command. Each is read once, however many changes lie
// below it.
#pragma once

#include <optional>

#include "absl/container/node_hash_map.h"
#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "namespace/rows/change_set.h"
#include "namespace/rows/rows.h"

namespace cairn {

// Thread-compatible. `view` must outlive it.
class DirectoryTable {
 public:
  explicit DirectoryTable(const ReadView& view) : view_(view) {}

  // Returns null if there is no such directory. The pointer is valid until Invalidate().
  const v1::FeedDirectory* Find(InodeId directory) {
    const auto [known, is_new] = directories_.try_emplace(directory);
    if (is_new) known->second = Load(directory);
    return known->second ? &*known->second : nullptr;
  }
  // Drops the directories whose parent, name or permissions may have changed.
  void Invalidate(const ChangeSet& changes) {
    for (const NameChange& name : changes.removed_names) directories_.erase(name.inode);
    for (const InodeEvent& event : changes.events) directories_.erase(event.inode);
  }

 private:
  std::optional<v1::FeedDirectory> Load(InodeId directory) const {
    Result<v1::InodeRecord> record = LoadDirectory(view_, directory);
    if (!record) return std::nullopt;
    const v1::Attributes& attributes = record->attributes();
    v1::FeedDirectory entry;
    v1::Attributes& rights = *entry.mutable_rights();
    rights.set_inode(directory.value);
    rights.set_mode(attributes.mode());
    rights.set_uid(attributes.uid());
    rights.set_gid(attributes.gid());
    rights.set_access_acl(attributes.access_acl());
    entry.set_parent(directory == kRootInode ? 0 : record->parent());
    entry.mutable_name()->swap(*record->mutable_name());
    return entry;
  }

  const ReadView& view_;
  absl::node_hash_map<InodeId, std::optional<v1::FeedDirectory>> directories_;
};

}  // namespace cairn
