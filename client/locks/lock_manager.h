// LockManager as the metaserver gives them. Whoever has to wait holds no thread: the request stands
// in the metaserver's queue, and is asked about again when the session's listener hears that it was
// decided, and now and then, so that a word that was lost does no harm.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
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
    Duration ask_every = std::chrono::seconds(2);
    Duration patience = std::chrono::seconds(2);  // with a metaserver, for what nobody waits for
  };
  explicit LockManager(MetadataClient* metadata) : LockManager(metadata, Timing()) {}
  LockManager(MetadataClient* metadata, Timing timing);
  ~LockManager() override;  // EndWaits()

  void Set(const std::shared_ptr<OpenFile>& file, const FileLock& lock,
           const Decided& decided) override;
  Result<FileLock> Test(const std::shared_ptr<OpenFile>& file, const FileLock& lock) override;
  uint64_t NumberWait() override;
  void Await(uint64_t wait, const std::shared_ptr<OpenFile>& file, const FileLock& lock,
             Decided decided) override;
  void Interrupt(uint64_t wait) override;
  void EndWaits() override;
  void ReleaseOwner(const std::shared_ptr<OpenFile>& file, uint64_t owner) override;
  void ReleaseFile(const std::shared_ptr<OpenFile>& file) override;

  // These requests wait no longer (ListenResponse.locks).
  void OnDecided(const std::vector<uint64_t>& sequences);

 private:
  // A cancel has to be the same request each time it is sent: a second one would find nothing to
  // cancel, and say that the lock is there (rule L8).
  struct Cancel {
    Cancel(RequestNumbers& numbers, const v1::RequestId& waiting);
    v1::CancelLockRequest request;
    HeldNumber number;
  };
  // What somebody asked for, in case he is gone when he gets it.
  struct Asked {
    LockOwner owner;
    uint64_t number = 0;    // of the owner's requests
    bool had_some = false;  // of the range, before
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

    Asked asked;
    v1::LockRequest request;  // as it was first sent: its id names it for ever
    Decided decided;          // null: told already, all that is left is to have it cancelled
    WaitState state = WaitState::kSending;
    std::unique_ptr<Cancel> cancel;
  };

  Asked Begin(const OpenFile& file, const FileLock& lock);
  Status Ask(const Asked& asked, const FileLock& lock);
  // Its caller was killed, and relies on nothing but what it had before or has by a later request.
  void TakeBack(const Asked& asked);
  // The metaserver has answered the first time.
  void Enqueue(uint64_t wait);
  Status Release(MetadataClient& metadata, const LockOwner& owner, uint64_t first, uint64_t last);
  // After HeldLocks::BeginRelease.
  void ReleaseForSure(MetadataClient& metadata, const LockOwner& owner);
  void ReleaseLater(const LockOwner& owner);
  uint64_t ReleasesEnded() const;
  // True: open files were being let go of since `ended` was read, and are by now.
  bool AwaitReleases(uint64_t ended);

  void Look(uint64_t wait);       // soon, on the pool's thread, where these run:
  bool LookAgain(uint64_t wait);  // false: no metaserver answers
  void LookAtAll();
  Result<v1::LockResponse> AskAbout(uint64_t wait, bool& interrupted);
  // Nobody answers: whoever was interrupted is told, and cancelled when somebody does.
  void LetInterruptedGo();
  void Settle(uint64_t wait, const Status& status);

  MetadataClient* const metadata_;
  MetadataClient impatient_;
  const Timing timing_;
  HeldLocks held_;
  mutable absl::Mutex mu_;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t next_wait_ ABSL_GUARDED_BY(mu_) = 1;
  std::map<uint64_t, Wait> waits_ ABSL_GUARDED_BY(mu_);
  std::set<uint64_t> decided_early_ ABSL_GUARDED_BY(mu_);  // before we knew that they wait
  bool looks_armed_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t releases_begun_ ABSL_GUARDED_BY(mu_) = 0;  // of open files
  uint64_t releases_ended_ ABSL_GUARDED_BY(mu_) = 0;
  // One thread, so that nobody asks about a wait whose cancel is on its way: it would seem granted.
  ThreadPool pool_;
};

}  // namespace cairn::client
