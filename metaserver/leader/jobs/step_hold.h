// What the leader keeps mounts from doing while a step of a job is proposed. A restore in place
// that needs several steps passes one hold from each to the next, so that no change comes between.
#pragma once

#include <set>
#include <vector>

#include "metaserver/leader/sessions/lease_table.h"
#include "metaserver/leader/sessions/session_table.h"

namespace cairn {

// Thread-compatible. Everything is released by the destructor.
class StepHold {
 public:
  StepHold(SessionTable& sessions, Term term, BootTime now)
      : sessions_(sessions), term_(term), began_(now) {}
  StepHold(const StepHold&) = delete;
  StepHold& operator=(const StepHold&) = delete;
  ~StepHold() {
    changes_.clear();
    for (const InodeId file : databases_) sessions_.EndRemoval(file, has_replaced_);
  }

  Term term() const { return term_; }
  BootTime began() const { return began_; }

  // Removes the inodes that are held already. The caller recalls the others, and adds the change.
  void ClaimNew(std::vector<InodeId>& inodes) {
    std::erase_if(inodes, [this](InodeId inode) { return !inodes_.insert(inode).second; });
  }
  void Add(LeaseTable::Change change) { changes_.push_back(std::move(change)); }

  // Makes opens of the file wait.
  void DeferOpens(InodeId database) {
    sessions_.BeginRemoval(database);
    databases_.push_back(database);
  }
  // The deferred opens then get ESTALE, so that the kernel resolves their paths again.
  void NoteReplaced() { has_replaced_ = true; }
  bool has_replaced_databases() const { return has_replaced_ && !databases_.empty(); }

 private:
  SessionTable& sessions_;
  const Term term_;
  const BootTime began_;
  std::set<InodeId> inodes_;
  std::vector<LeaseTable::Change> changes_;
  std::vector<InodeId> databases_;
  bool has_replaced_ = false;
};

}  // namespace cairn
