// Tracks which inodes this mount holds open, and which closes it still has to send.
#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn::client {

// What the metaserver knows about this session's writes to a file (rule L5).
enum class IntentState {
  kNone,
  kActive,   // It may list the session as a writer. A Close or a last commit ends that.
  kTainted,  // Uncommitted bytes may lie past the size, so no Close ends the intent.
};

// The metaserver keeps a set, not a count, so an Open must never overtake, or be overtaken by, the
// Close of the same inode. A hold therefore begins before the Open is sent, and Begin() waits for a
// Close that is in flight. Thread-safe.
class OpenRegistry {
 public:
  // Drops all holds of an earlier session.
  void Reset(SessionId session);

  // Takes a hold. Returns kDeadlineExceeded if a Close of this inode is still in flight.
  Status Begin(InodeId inode, Deadline deadline);
  // These enclose a read-only open. Readers do not delay the end of an earlier write intent.
  Status BeginReading(InodeId inode, Deadline deadline);
  void EndReading(SessionId session, InodeId inode);  // The hold must still be released.
  void Retain(InodeId inode);
  // Releases a hold; the last release queues the Close. Does nothing if `session` has ended. The
  // registry keeps `intent` until a Close has reported it, even if the file is opened again.
  void Release(SessionId session, InodeId inode, IntentState intent = IntentState::kNone);

  // Opens under lease (decision 0037). Such a hold is unreported until a Close request has named
  // it. If it is released before that, the leader hears of neither the open nor the close.

  // Takes a hold, and keeps `token` for the report. Returns false if the leader must be asked.
  bool BeginUnderLease(SessionId session, InodeId inode, const std::string& token);
  // The leader has answered an open of the inode.
  void OnOpened(SessionId session, InodeId inode);
  bool IsUnreported(InodeId inode) const;
  size_t unreported() const;
  // Adds the unreported holds to the request of their session.
  void AddUnreported(v1::CloseRequest& request);
  void OnReported(const v1::CloseRequest& request);
  // These enclose a request that removes a name. No recall precedes a mount's own change, so
  // nothing is opened under lease meanwhile. A request without an answer may still be waiting at
  // the leader, so the pause then goes on for some minutes.
  void BeginRemoval();
  void EndRemoval(bool answered);

  // The leader may register a file after this mount has given up on the request, and sent its
  // Close. Such a file would keep its space after a removal, so the two compare their lists.

  // Returns the number of files that are held or have yet to be closed.
  size_t CountKnown() const;
  // Queues a Close for those of the leader's `files` that are not held. That waits for the creates
  // that are now in flight, because their files are not known yet.
  void CloseUnheld(SessionId session, std::vector<InodeId> files);
  // These enclose a create, until its file is held.
  uint64_t BeginCreate();
  void EndCreate(uint64_t number);

  // Releases the only hold of an inode, for a request that closes it as a side effect. Opens wait
  // until FinishAlone(). Returns false if the inode has another hold or is being closed.
  bool CloseAlone(InodeId inode);
  void FinishAlone(InodeId inode, bool delivered);  // If not delivered, it queues a Close.

  // Dequeues and returns the inodes that may be closed now, if any. FinishClose() must follow.
  std::vector<InodeId> TakeClosable(size_t most);
  // Returns the inodes whose write intent ends with that Close. Some may stay open for reading.
  std::vector<InodeId> ClosingExtended() const;
  // Queues the inodes again if the Close was not delivered.
  void FinishClose(bool delivered);

  // This counter only grows, and is odd while a Close is in flight. It shows whether a Close
  // overlapped a request that opened an inode whose id was not known beforehand.
  uint64_t close_rounds() const;
  size_t queued() const;
  bool any_extended() const;  // Returns whether a queued Close will end a write intent.
  // Lists the files whose write intent ends with a Close that is queued or in flight.
  std::vector<InodeId> ListEndingIntents() const;
  // Returns whether any handle of the session may have left uncommitted bytes past the file's size.
  // The write intent then lasts as long as the session (rule L5).
  bool IsTainted(SessionId session, InodeId inode) const;
  // Returns whether the write intent of an earlier open ends only with the next Close.
  bool MustEndIntent(InodeId inode) const;
  // Returns all held inodes, for a leader that is to hear of them.
  std::vector<InodeId> Held();
  // Sets how many held files are idle: they have no handle and are kept for the next open.
  void SetIdleCount(size_t count) { idle_.store(count, std::memory_order_relaxed); }
  // Returns the number of held files that are not idle, for operators.
  size_t CountInUse() const;

  // Saves the write intents. The holds come back with their files.
  void Save(v1::SavedSession& saved) const;
  void Restore(const v1::SavedSession& saved);

 private:
  struct Hold {
    uint64_t count = 0;
    bool needs_close = true;  // The leader may have heard of it.
    uint64_t opening_readers = 0;
    bool only_reads = false;
  };

  Status BeginOpen(InodeId inode, Deadline deadline, bool only_reads);
  bool IsExtended(InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void QueueUnheld() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  std::atomic<size_t> idle_{0};
  mutable absl::Mutex mu_;
  SessionId session_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, Hold> holds_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, std::string> unreported_ ABSL_GUARDED_BY(mu_);  // With their tokens.
  size_t removals_ ABSL_GUARDED_BY(mu_) = 0;
  Deadline unanswered_removal_ ABSL_GUARDED_BY(mu_) = Deadline::After(Duration::zero());
  // Sorted, because a close makes a job ready, and a mount's older files have lower numbers.
  std::set<InodeId> queue_ ABSL_GUARDED_BY(mu_);
  std::set<InodeId> closing_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> closing_alone_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> extended_ ABSL_GUARDED_BY(mu_);  // A Close ends their intent.
  absl::flat_hash_set<InodeId> tainted_ ABSL_GUARDED_BY(mu_);   // No Close ends their intent.
  uint64_t rounds_ ABSL_GUARDED_BY(mu_) = 0;
  std::set<uint64_t> creates_ ABSL_GUARDED_BY(mu_);  // In flight.
  uint64_t last_create_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<InodeId> registered_ ABSL_GUARDED_BY(mu_);  // They wait for `awaited_create_`.
  uint64_t awaited_create_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::client
