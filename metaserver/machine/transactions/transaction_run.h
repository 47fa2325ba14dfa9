// One transaction as it runs over rows. Its steps use this to find paths and to run operations, and
// it notes all that they touch. Pure.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// What a transaction has touched of the inodes that were there before it.
struct Footprint {
  std::set<InodeId> directories;  // Paths lead through these.
  std::set<InodeId> files;        // Paths end at these.
  std::set<InodeId> held;         // These change, or a condition depends on them.
  std::set<InodeId> victims;      // These lose a name.
};

// Where a path leads.
struct PathPlace {
  InodeId directory;  // It is 0 for the directory of the transaction itself.
  std::string name;
  InodeId inode;  // It is 0 if the name is absent.
  // If it is not, `directory` is the last one that exists, and lacks the next name of the path.
  bool is_reachable = true;
};

// Thread-compatible. Its arguments must outlive it.
class TransactionRun {
 public:
  TransactionRun(const v1::Command& command, MetadataTransaction& txn, Footprint& footprint)
      : command_(command), txn_(txn), footprint_(footprint), first_new_(txn.state().next_inode()) {}

  const v1::Command& command() const { return command_; }
  const v1::TransactRequest& request() const { return command_.transact().request(); }
  const v1::Caller& caller() const { return request().caller(); }
  MetadataTransaction& txn() { return txn_; }
  v1::Outcome& outcome() { return outcome_; }

  Result<PathPlace> Follow(std::string_view path);
  // These two also return kNotFound: the first for a directory on the way, and the second for the
  // last name too.
  Result<PathPlace> FindPlace(std::string_view path);
  Result<PathPlace> FindExisting(std::string_view path);
  Result<v1::InodeRecord> FindDirectory(std::string_view path);
  void Hold(InodeId inode);

  // Returns a command with the time of the transaction, and with a new inode id if it needs one.
  v1::Command NewCommand(bool makes_inode = false);
  // Runs an operation of the namespace as one change. `victim` is the inode that loses its name.
  Result<v1::Outcome> Run(v1::Command command, InodeId victim = InodeId());
  Status Unlink(const PathPlace& place);
  Status Rename(const PathPlace& from, const PathPlace& to, uint32_t flags = 0);
  // Ends a change that a step has made by itself.
  void EndChange();

  // Returns a number that is higher than all that were given before, even before a restore. It
  // leaves `skipped` numbers unused, which requires cluster version 4.
  uint64_t NextSequence(uint64_t skipped);
  // Gives the owner an exclusive flock(2), and returns it. kWouldBlock: another has one.
  Result<v1::LockEntry> Lock(InodeId inode);
  v1::LockEntry OwnLock() const;

 private:
  void Note(std::set<InodeId>& inodes, InodeId inode) const;

  const v1::Command& command_;
  MetadataTransaction& txn_;
  Footprint& footprint_;
  const InodeId first_new_;
  uint64_t sequences_ = 0;
  v1::Outcome outcome_;
};

// Returns the error in the words that a system call would have for it.
Status AsSystemError(const Status& error);

// Runs the conditions and the steps. The footprint is as far as they came, also after an error.
Result<v1::Outcome> RunTransaction(const v1::Command& command, MetadataTransaction& txn,
                                   Footprint& footprint);
// Applies the command.
Result<v1::Outcome> Transact(const v1::Command& command, MetadataTransaction& txn);

}  // namespace cairn
