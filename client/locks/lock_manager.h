// Implements FileLocks with requests to the metaserver. A blocked request occupies no thread: it
// waits in the metaserver's queue. The manager polls it when the session's listener reports a
// decision, and also periodically, so that a lost notification does no harm.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "client/file_locks.h"
#include "client/locks/held_locks.h"
#include "client/metadata/metadata_client.h"
#include "client/metadata/request_numbers.h"
#include "common/thread_pool.h"

namespace cairn::client {

class LockManager final : public FileLocks {
 public:
  struct Timing {
    Duration poll_interval = std::chrono::seconds(2);
    // The timeout of background requests to the metaserver, and of AwaitReleases().
    Duration background_timeout = std::chrono::seconds(2);
  };
  // These map a caller's file to the handle that has replaced it after a lost session.
  struct Handles {
    using Map = std::function<std::shared_ptr<OpenFile>(const std::shared_ptr<OpenFile>&)>;
    Map for_request;  // It may open the file again.
    Map for_close;
    std::function<bool(InodeId)> delays_release = [](InodeId) {
      return false;
    };  // Of a closed file.
  };
  LockManager(MetadataClient* metadata, Handles handles)
      : LockManager(metadata, std::move(handles), Timing()) {}
  LockManager(MetadataClient* metadata, Handles handles, Timing timing);
  ~LockManager() override;  // It calls EndWaits().

  void Set(const std::shared_ptr<OpenFile>& file, const FileLock& lock,
           const Decided& decided) override;
  Result<FileLock> Test(const std::shared_ptr<OpenFile>& file, const FileLock& lock) override;
  Result<uint64_t> FlockToken(const std::shared_ptr<OpenFile>& file) override;
  uint64_t NumberWait() override;
  void Await(uint64_t wait, const std::shared_ptr<OpenFile>& file, const FileLock& lock,
             Decided decided) override;
  void Interrupt(uint64_t wait) override;
  void EndWaits() override;
  void ReleaseOwner(const std::shared_ptr<OpenFile>& file, uint64_t owner) override;
  void ReleaseFile(const std::shared_ptr<OpenFile>& file) override;
  std::vector<LostLock> LostLocks() const override;

  // Returns the files in which the session holds or awaits a lock. A file may come several times.
  std::vector<InodeId> LockedFiles(SessionId session) const { return held_.InodesOf(session); }
  // Reports that the metaserver has decided these queued requests (ListenResponse.locks).
  void OnDecided(const std::vector<uint64_t>& sequences);

  // As in HeldLocks. A wait keeps its request and its place in the queue (rule L8), if Await() is
  // called for the same lock after Restore().
  Status Save(const std::vector<const OpenFile*>& files, v1::SavedLocks& saved) const;
  void Restore(SessionId session, const std::vector<const OpenFile*>& files,
               const v1::SavedLocks& saved);
  // These locks have ended in a crash.
  void RestoreLost(const std::vector<const OpenFile*>& files, const v1::SavedLocks& saved);
  // REQUIRES: this precedes all other calls (decision 0073).
  void RecordIn(RecordStore* records) { held_.RecordIn(records_ = records); }

 private:
  // Every retry of a cancel must have the same request id. A new request would find nothing to
  // cancel and would report the lock as granted (rule L8: the log decides between grant and
  // cancel).
  struct Cancel {
    Cancel(RequestNumbers& numbers, const v1::RequestId& waiting);
    v1::CancelLockRequest request;
    HeldNumber number;
  };
  // Describes a lock request, so that the grant can be undone if the caller is gone by then.
  struct Attempt {
    LockOwner owner;
    uint64_t number = 0;    // This comes from HeldLocks::Begin().
    bool had_some = false;  // The owner already held part of the range.
    uint64_t first = 0;
    uint64_t last = 0;
  };
  // A wait moves right when the first reply comes, and down when it is interrupted. It ends when
  // the metaserver grants, refuses or cancels it.
  //
  //   kSending             ->  kQueued
  //   kSendingInterrupted  ->  kCancelling
  enum class WaitState { kSending, kSendingInterrupted, kQueued, kCancelling };

  struct Wait {
    bool queued() const { return state == WaitState::kQueued || state == WaitState::kCancelling; }
    bool interrupted() const {
      return state == WaitState::kSendingInterrupted || state == WaitState::kCancelling;
    }
    void MarkQueued() { state = interrupted() ? WaitState::kCancelling : WaitState::kQueued; }
    void MarkInterrupted() {
      state = queued() ? WaitState::kCancelling : WaitState::kSendingInterrupted;
    }

    Attempt attempt;
    v1::LockRequest request;  // Every poll resends this with its original id.
    // This is null once the caller has its result; only the cancel then remains to be done.
    Decided decided;
    WaitState state = WaitState::kSending;
    std::unique_ptr<Cancel> cancel;
  };

  Attempt Begin(const OpenFile& file, const FileLock& lock);
  Status SendLock(const Attempt& attempt, const FileLock& lock);
  // Releases a lock whose caller was killed. The owner keeps what it held before or requested
  // later.
  void UndoGrant(const Attempt& attempt);
  // Gives the request the id of an equal one that the predecessor has queued, if there is one.
  bool ContinueInheritedWait(v1::LockRequest& request);
  void RecordWait(const v1::LockRequest& request, bool is_queued);
  // Marks the wait as queued after its first request has returned, and starts polling.
  void Enqueue(uint64_t wait);
  Status Release(MetadataClient& metadata, const LockOwner& owner, uint64_t first, uint64_t last);
  // Releases all locks of the owner and ends the release that HeldLocks::BeginRelease() began.
  void ReleaseWithRetry(MetadataClient& metadata, const LockOwner& owner);
  // Ends a release that no program waits for. Nothing is kept of an owner whose session is lost.
  void EndRelease(const LockOwner& owner);
  void ReleaseLater(const LockOwner& owner);
  void RetryLater(std::function<void()> release);
  uint64_t ReleasesEnded() const;
  // Waits for ReleaseFile() calls that had not finished when ReleasesEnded() returned `ended`.
  // Returns true if there were any and they have now finished.
  bool AwaitReleases(uint64_t ended);

  // Schedules Poll() on the pool's thread, where all polling runs.
  void SchedulePoll(uint64_t wait);
  bool Poll(uint64_t wait);  // Returns false if no metaserver replies.
  void PollAll();
  Result<v1::LockResponse> SendPollOrCancel(uint64_t wait, bool& interrupted);
  // Fails the interrupted waits with kCancelled while no metaserver replies. Their requests are
  // cancelled once one does.
  void FailInterruptedWaits();
  void FinishWait(uint64_t wait, const Status& status);

  MetadataClient* const metadata_;
  MetadataClient background_metadata_;
  const Handles handles_;
  const Timing timing_;
  RecordStore* records_ = nullptr;
  HeldLocks held_;
  mutable absl::Mutex mu_;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t next_wait_ ABSL_GUARDED_BY(mu_) = 1;
  std::map<uint64_t, Wait> waits_ ABSL_GUARDED_BY(mu_);
  // The requests whose decision arrived before the reply that said they were queued.
  std::set<uint64_t> decided_early_ ABSL_GUARDED_BY(mu_);
  std::vector<v1::LockRequest> inherited_waits_ ABSL_GUARDED_BY(mu_);
  std::atomic<int> retried_releases_{0};
  bool poll_timer_armed_ ABSL_GUARDED_BY(mu_) = false;
  // These two count ReleaseFile() calls that had locks to release.
  uint64_t releases_begun_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t releases_ended_ ABSL_GUARDED_BY(mu_) = 0;
  // The pool has one thread, so that a wait is never polled while its cancel is in flight. Such a
  // poll would report the lock as granted.
  ThreadPool pool_;
};

}  // namespace cairn::client
