// Knows what one file system would have answered, and checks the mounts and the log against it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cairn/v1/command.pb.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/store/kv_store.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::delegation_simulation {

class Oracle {
 public:
  // Describes what a call reads of the rows.
  using Reading = std::function<std::string(const ReadView&)>;

  Oracle() { history_.push_back(reference_->View()); }

  // Takes the entries that the log has got since the last call.
  void FollowLog(const std::vector<LogEntry>& entries);
  void OnLocalChange(SessionId session, const v1::Command& command, ErrorCode code);
  void OnFsync(SessionId session);
  // The mount that has this session has refused a change or an fsync, or its user has resumed it.
  void OnRefusal(SessionId session);
  void OnResume(SessionId session);

  // A read passes what this returned when it began.
  size_t Now() const { return history_.size() - 1; }
  void OnRead(SessionId session, size_t began, const Reading& reading, const std::string& seen);

  // Returns one of the newest inodes that the log has.
  v1::Attributes PickCommitted(uint64_t chance) const;

  // REQUIRES: every mount has committed its changes.
  void CheckEnd();
  // The sums must equal a walk, and each event must name an inode that had its path then.
  void CheckBooks();

  // The first one is kept. It is empty if there was none.
  const std::string& violation() const { return violation_; }
  void Violate(const std::string& text);
  uint64_t local_changes() const { return local_changes_; }
  uint64_t lost_changes() const { return lost_changes_; }
  uint64_t refusals() const { return refusals_; }

 private:
  // What a mount's user may believe, across its sessions.
  struct MountHistory {
    std::set<SessionId> unknown_losses;  // These lost changes, and nobody has resumed since.
    bool has_unsynced_changes = false;
  };

  MountHistory& MountOf(SessionId session) { return mounts_[client_ids_.at(session)]; }
  // A change or an fsync has succeeded.
  void OnSuccess(SessionId session);
  void OnEntry(const v1::Command& command);
  void OnBatch(const v1::CommitChangesRequest& batch);
  ErrorCode ApplyToReference(const v1::Command& command);
  // Starts again from the log's state and what living sessions have queued.
  void RebuildReference();

  std::unique_ptr<KvStore> committed_ = MakeMemoryStore();
  std::unique_ptr<KvStore> reference_ = MakeMemoryStore();
  std::vector<std::unique_ptr<ReadView>> history_;  // It has every state of the reference.
  std::map<SessionId, std::deque<v1::Command>> uncommitted_;  // It has every living session.
  std::map<SessionId, std::string> client_ids_;
  std::map<std::string, MountHistory> mounts_;
  size_t followed_ = 0;
  uint64_t refusals_ = 0;
  uint64_t local_changes_ = 0;
  uint64_t lost_changes_ = 0;
  std::string violation_;
};

}  // namespace cairn::delegation_simulation
