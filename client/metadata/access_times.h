// Access times that the mount has not committed yet. A read costs no round trip: its time goes with
// the next commit of written data, or in a batch a second later.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "client/file_system.h"
#include "client/metadata/metadata_client.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/thread_pool.h"

namespace cairn::client {

struct InodeTimes {
  WallTime access;
  WallTime modify;
  WallTime change;
};
InodeTimes TimesOf(const v1::Attributes& attributes);

// Returns whether a read at `now` changes st_atime.
bool IsAccessTimeDue(AccessTimeRule rule, const InodeTimes& times, const WallTime& now);

// Thread-safe; its lock is a leaf.
class AccessTimes {
 public:
  // Receives each access time that is committed without data, with the version of the inode that
  // is known to have it.
  using OnCommitted = std::function<void(InodeId, uint64_t version, const v1::Time&)>;

  AccessTimes(AccessTimeRule rule, LeaderChannel* leader, Session* session, MetadataCache* leases,
              ThreadPool* pool, OnCommitted on_committed)
      : rule_(rule),
        metadata_(leader, session, kCommitTimeout, leases),
        on_committed_(std::move(on_committed)),
        pool_(pool) {}

  // No read is noted from now on. REQUIRES: nothing has been read yet.
  void Disable() { rule_ = AccessTimeRule::kNever; }

  // Records that the inode was read just now. `times` are its current times.
  void NoteRead(InodeId inode, InodeTimes times);
  // Applies the time of the last read, if it is newer, to attributes that the mount is to show.
  // They may have been taken before the commit of that time, which has ended since.
  void Overlay(v1::Attributes& attributes) const;

  // Returns the time to send with a commit. Call Committed() once that commit has succeeded.
  std::optional<v1::Time> Pending(InodeId inode) const;
  void Committed(InodeId inode, const v1::Time& time);
  // Drops the pending time and waits for its commit, if one is in flight, so that an earlier read
  // cannot replace a time that the caller is about to set.
  void Forget(InodeId inode, const Deadline& deadline);
  void OnRemoved(InodeId inode);

  // Commits as many times as the deadline allows. The mount calls it when it stops.
  void CommitAll(const Deadline& deadline);

 private:
  // The timeout is short because no caller needs these commits and they must not delay an unmount.
  static constexpr Duration kCommitTimeout = std::chrono::seconds(2);

  using Access = v1::CommitAccessTimesRequest::Access;

  struct Read {
    WallTime time;
    WallTime change;  // After a later change, a program may have set the access time back.
  };
  struct CommittedRead {
    Read read;
    Deadline kept_until;
  };

  bool CanBatch();
  size_t CountPending() const;
  void CommitSome();
  // These three return false if the commit must be retried later, and the first also if nothing is
  // pending. It takes a batch, or one time if the cluster version has no batches.
  bool CommitNext();
  bool CommitAlone(const Access& access);
  bool CommitTogether(const v1::CommitAccessTimesRequest& request);

  AccessTimeRule rule_;
  MetadataClient metadata_;
  const OnCommitted on_committed_;
  ThreadPool* const pool_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<InodeId, Read> pending_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, CommittedRead> committed_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> committing_ ABSL_GUARDED_BY(mu_);  // Their commit is in flight.
  bool armed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
