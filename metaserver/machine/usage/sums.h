// The sums of trees, users and groups. A file counts in the directory that its row calls its
// parent, and for its owners for as long as it has a name or is open.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "metaserver/machine/rows/directory_table.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// The numbers wrap around, so this also serves as a difference.
struct Amount {
  uint64_t bytes = 0;
  uint64_t allocated_bytes = 0;
  uint64_t files = 0;
  uint64_t directories = 0;
  uint64_t incomplete_files = 0;

  static Amount From(const v1::Sums& sums);
  v1::Sums ToSums() const;
  Amount& operator+=(const Amount& other);
  Amount operator-() const {
    return {-bytes, -allocated_bytes, -files, -directories, -incomplete_files};
  }
  friend bool operator==(const Amount&, const Amount&) = default;
};

// What inodes add to their directories and to their owners.
struct Amounts {
  void Add(InodeId inode, const InodeSummary& summary, bool subtracts = false);
  // Adds what each directory has to all that are above it. `parent_of` returns 0 at the top.
  void AddUpwards(const std::function<InodeId(InodeId)>& parent_of);

  absl::flat_hash_map<InodeId, Amount> directories;
  absl::flat_hash_map<uint64_t, Amount> owners;
};

// Thread-compatible. Its arguments must outlive it.
class SumKeeper {
 public:
  SumKeeper(MetadataTransaction& txn, DirectoryTable& directories)
      : txn_(txn), directories_(directories) {}

  void Follow(const InodeChange& change);
  // Adds an inode that the count has reached.
  void Count(InodeId inode, const InodeSummary& summary) { pending_.Add(inode, summary); }
  // Writes the rows, and returns what it has added to each.
  Amounts Finish();

 private:
  void MoveTree(InodeId directory, InodeId from, InodeId to);
  Amount Load(const std::string& key) const;
  void AddTo(std::string key, const Amount& amount);

  MetadataTransaction& txn_;
  DirectoryTable& directories_;
  Amounts pending_;
};

}  // namespace cairn
