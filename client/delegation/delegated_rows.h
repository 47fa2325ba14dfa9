// The mount's copy of the metadata rows that are delegated to it. The operations read it as they
// read the metaserver's store.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"
#include "client/delegation/unfetched_names.h"
#include "common/ids.h"
#include "namespace/rows/read_view.h"

namespace cairn::client {

// What the mount knows of a delegated inode, besides its rows.
struct DelegatedInode {
  bool is_directory = false;
  bool open = false;         // The session holds it open.
  bool writes = false;       // The session has its write lease.
  bool gone = false;         // It was removed, and has no rows any more.
  InodeId parent;            // It has a name in this directory.
  uint64_t last_change = 0;  // This is the number of its newest change in the queue.
  uint64_t open_commit = 0;  // This change has ended its write intent, but kept it open.
};

// Reading a row of an inode that is not delegated fails, and TakeMissing() then names that inode.
// Reading a kind of row that mounts do not hold fails too. Thread-compatible.
class DelegatedRows final : public ReadView {
 public:
  using Rows = absl::btree_map<std::string, std::string, std::less<>>;

  Result<std::optional<std::string>> Get(std::string_view key) const override;
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override;
  // Returns the first inode that was missed since the last call, or 0.
  InodeId TakeMissing() const { return std::exchange(missing_, InodeId()); }

  // The pointer is valid until an inode is added or dropped.
  DelegatedInode* Find(InodeId inode);
  const DelegatedInode* Find(InodeId inode) const;
  void Add(InodeId inode, const DelegatedInode& state);
  // A value of nullopt erases the row.
  void Write(const std::string& key, std::optional<std::string> value);
  // Erases the rows and keeps the inode known as gone.
  void MarkGone(InodeId inode);

  // Large directories. Reading a name whose row is not fetched fails and names the directory.

  // The directory has come without its names.
  void WithholdNames(InodeId directory) { unfetched_[directory] = UnfetchedNames(); }
  // Returns null for any other directory. The pointer is valid as that of Find() is.
  UnfetchedNames* FindUnfetched(InodeId directory);
  // Writes the row of a name of such a directory if it was missing, and returns whether it was.
  // Otherwise the mount has the row, or has removed it.
  bool TakeName(const std::string& key, const std::string& value);

  // Forgets the inode. A directory takes its files along, because their names are unknown then.
  void Drop(InodeId inode);
  void DropSubdirectoriesOf(InodeId parent);
  // Forgets the closed files that have not changed after `committed`. A grant brings them back.
  void DropCommittedFiles(uint64_t committed);

  // Returns a request that brings this file, if a delegated directory names it.
  // It looks at no more than 4,096 names, because every call of the mount waits meanwhile.
  std::optional<v1::DelegationRequest> RequestForFile(InodeId file) const;

  size_t bytes() const { return bytes_; }  // It leaves the hashes of names out.
  size_t CountUnfetchedNames() const;
  const Rows& all() const { return rows_; }

 private:
  Status CheckDelegated(std::string_view key) const;
  // Returns the first hash from that of `key` on whose row may be missing, for a key of a name.
  std::optional<uint64_t> FirstUnfetched(std::string_view key) const;
  Status Miss(InodeId inode) const;
  // Visits the names that are fetched.
  void VisitNames(InodeId directory,
                  const std::function<bool(const v1::DentryRecord&)>& visit) const;
  void EraseRows(InodeId inode);

  Rows rows_;
  absl::flat_hash_map<InodeId, DelegatedInode> inodes_;
  absl::flat_hash_set<InodeId> directories_;
  absl::flat_hash_map<InodeId, UnfetchedNames> unfetched_;
  size_t bytes_ = 0;
  mutable InodeId missing_;
};

}  // namespace cairn::client
