// Saves the rows that snapshots hold, before they change (rule S1). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cairn/v1/snapshot_records.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// It serves one command, and reads nothing for a row that has changed in this era already.
// Thread-compatible.
class RowHistory {
 public:
  explicit RowHistory(MetadataTransaction& txn) : txn_(txn) {}

  // These are as in RowObserver.
  Status BeforeInodeChanges(const v1::InodeRecord* stored, v1::InodeRecord* next,
                            const RowObserver::FormerXattrs& xattrs);
  Status BeforeEntryGoes(InodeId directory, const std::string& key);

 private:
  struct Holder {
    v1::Cover cover;
    uint64_t newest_era = 0;  // The cover has a snapshot of this era, and none of a later one.
  };
  using Holders = std::vector<Holder>;

  static Holders Since(Holders holders, uint64_t born);
  Status AddHolder(const v1::Cover& cover, Holders& holders) const;
  // Returns the snapshots that hold the directory and its names, if they are old enough.
  Result<Holders> HoldersOfDirectory(InodeId directory);
  // These are those that it has through its present and former parents.
  Result<Holders> HoldersFromAbove(const v1::InodeRecord& directory, Holders of_parent) const;
  Result<Holders> HoldersOfInode(const v1::InodeRecord& inode);

  Status SaveInode(const v1::InodeRecord& stored, v1::InodeRecord* next,
                   const RowObserver::FormerXattrs& xattrs);
  Status NoteMove(const v1::InodeRecord& stored, v1::InodeRecord& next);
  void Save(const std::string& key, const Holders& holders, v1::SavedRow& row);
  uint64_t era() const { return txn_.state().books().era(); }
  bool has_snapshots() const { return txn_.state().books().snapshot_count() > 0; }

  MetadataTransaction& txn_;
  std::map<InodeId, Holders> directories_;  // It is emptied when one moves.
};

}  // namespace cairn
