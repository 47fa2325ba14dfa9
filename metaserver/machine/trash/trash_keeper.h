// Puts into the trash what one command removes (rule S8). It never fails the command. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "cairn/v1/command.pb.h"
#include "metaserver/machine/trash/trash_entries.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Thread-compatible. Its arguments must outlive it.
class TrashKeeper {
 public:
  TrashKeeper(MetadataTransaction& txn, const v1::Command& command)
      : txn_(txn), command_(command) {}

  // The arguments are those of RowObserver. It reads no row while the trash is off and empty.
  void BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next);

 private:
  const v1::TrashBooks& trash() const { return txn_.state().books().trash(); }
  void FollowRetention(const v1::InodeRecord* stored, const v1::InodeRecord* next);
  void FollowDirectory(const v1::InodeRecord& stored);
  void FollowFile(const v1::InodeRecord& stored, v1::InodeRecord* next);
  // Returns the name of the inode that a user is removing, or null.
  const NameChange* FindRemovedName(InodeId inode) const;
  // Returns 0 if the name is not to be kept.
  uint32_t SecondsToKeep(const NameChange& name);
  bool GoesByItself(const NameChange& name) const;
  void NoteUnkept(const v1::InodeRecord& stored, const NameChange& name);
  v1::TrashEntry NewEntry(const v1::InodeRecord& stored, uint32_t seconds);
  void AddEntry(v1::TrashEntry entry, const NameChange& name, std::optional<v1::TrashedInode> kept);

  MetadataTransaction& txn_;
  const v1::Command& command_;
  absl::flat_hash_map<InodeId, uint32_t> retentions_;
  absl::flat_hash_map<InodeId, TrashedDirectoryCache> directories_;
};

}  // namespace cairn
