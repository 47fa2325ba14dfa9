// Lets a mount answer calls from the directories that are delegated to it, and sends its queued
// changes to the leader. DelegationState decides; this adds the lock, the waits and the thread.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/crash_state.pb.h"
#include "client/cache/metadata_cache.h"
#include "client/delegation/delegation_state.h"
#include "client/metadata/leader_channel.h"
#include "common/thread.h"
#include "rpc/record_store.h"

namespace cairn::client {

class Session;

// A file that the mount opens by itself has this token until its bytes must reach a chunkserver.
inline constexpr std::string_view kDeferredToken = "deferred";

// Where a change is made that the delegation covers.
enum class Admission { kHere, kLater, kAtLeader };
// It runs under the delegation's lock.
using AdmissionCheck = std::function<Admission(SessionId, const ChangeSet&)>;

// Thread-safe. Under its lock it takes only those of Session, Allowances and MetadataCache.
class Delegation {
 public:
  // While one exists, the mount asks for no directory. It may be null.
  using DirectRequest = std::shared_ptr<void>;
  struct Route {
    std::optional<LocalReply> reply;  // Without one, the request is to go to the leader now.
    SessionId session;
    DirectRequest direct;
    bool is_held_back = false;  // Nothing was done, and the change is to be tried again.
  };

  Delegation(LeaderChannel* leader, Session* session, MetadataCache* cache, DelegationTiming timing)
      : leader_(leader), session_(session), cache_(cache), state_(clock_, timing) {}
  ~Delegation() { Stop(Deadline::After(Duration::zero())); }

  void Start();  // A second call does nothing.
  // Commits the queue and ends the thread. What is left at the deadline is logged as lost. The
  // delegation ends with the session.
  void Stop(Deadline deadline);
  // Commits the queue and returns the delegation. Every later change goes to the leader directly.
  Status Disable(Deadline deadline);

  // Returns the delegation to a new leader, which knows less about it than the old one did.
  Status Return(Deadline deadline);

  // These three do not block.
  void OnListenReply(SessionId session, bool may_delegate);
  void OnRecall(InodeId wanted);
  void OnSessionLost();

  // Losses. After one the mount halts, so that nothing overtakes what was lost (rule L13).

  // Buffered bytes of the session are lost. The loss of queued changes is noticed here.
  void OnWritesLost(SessionId session);
  // Returns kIoError while the mount is halted.
  Status CheckNotHalted();
  // This takes no lock, and so may miss a loss that another thread is just finding.
  bool halted() const { return halted_; }
  // Accepts changes again. Returns whether the mount was halted.
  bool Resume();
  // These two ask whether a session has lost anything, and queued changes of this inode. Neither a
  // report nor Resume() changes the answer.
  bool HasLostChanges(SessionId session);
  bool HasLostChangesOf(SessionId session, InodeId inode);

  // Changes.

  // Runs the command here if it can, and asks for the directory if that is worth it. Otherwise it
  // waits until all earlier changes are committed. `bound` is as in MetadataClient::Change.
  // A change that was admitted under another session than the current one is not run here.
  Result<Route> Change(v1::Command command, SessionId bound,
                       std::optional<SessionId> admitted_under, Deadline deadline,
                       const AdmissionCheck& check = nullptr);
  // Queues an Extend without waiting, or returns false. `done` runs on the sending thread.
  bool QueueExtend(const v1::ExtendRequest& request, SessionId bound,
                   DelegationState::TokenDone done);
  // Closes delegated files, and leaves the others in the request.
  Result<DirectRequest> Close(v1::CloseRequest& request, Deadline deadline);
  // The file's last commit no longer keeps it open. Returns false unless that is still to be sent.
  bool ConfirmClosed(InodeId inode, SessionId session);
  // Returns whether a change of the inode would probably be answered here and now.
  bool AnswersAtOnce(InodeId inode) const;
  // Returns whether the mount has it as an ordinary user or as the client of an export.
  bool IsConfined() const;

  // Queries. They return nullopt if the leader must be asked.

  template <typename Request>
  auto Answer(const Request& request) -> decltype(std::declval<LocalNamespace>().Answer(request)) {
    absl::MutexLock lock(&mu_);
    if (!IsUsable()) return std::nullopt;
    return state_.local().Answer(request);
  }
  std::optional<DelegatedName> FindName(InodeId directory, std::string_view name);
  void NoteDirectory(InodeId inode, InodeId parent, std::string_view name);

  // Waits until the leader knows the inode as this mount does. Returns a mark for IsOutdated().
  Result<uint64_t> AwaitChangesOf(InodeId inode, Deadline deadline);
  // Returns whether a reply that was asked for after `mark` may lack changes of these inodes.
  bool IsOutdated(uint64_t mark, const std::vector<InodeId>& inodes) const;

  // Durability.

  void Hurry();
  // Waits until all that is queued now is committed or lost.
  Status Flush(Deadline deadline);
  // Starts to commit what Sync() waits for.
  void StartSync(InodeId file);
  // Waits for the queued changes, but not for opens and closes. Reports a loss as CheckLoss() does.
  // It also fails while the mount is halted, and for good if `opened_under` has lost anything.
  // That is 0 for a directory, which also waits for the commits of all files.
  Status Sync(InodeId inode, SessionId opened_under, Deadline deadline);
  // Returns kIoError if changes of the inode were lost with a session. A file that was opened under
  // a lost session gets it every time, and any other only once.
  Status CheckLoss(InodeId inode, SessionId opened_under);
  // Returns the session if changes are queued, and 0 otherwise.
  SessionId SessionAtRisk();
  // Returns how often changes were lost.
  uint64_t losses() const;

  // Returns kBusy unless the delegation is returned.
  Status CheckReturned();
  void Save(v1::SavedSession& saved);
  void Restore(const v1::SavedSession& saved);

  // Crashes (decision 0073). REQUIRES: RecordIn() precedes all other calls.
  void RecordIn(RecordStore* records) { records_ = records; }
  // Returns the number of the inode's last change if that is still queued, and otherwise 0.
  uint64_t FindQueuedChange(InodeId inode) const;
  uint64_t committed() const;

 private:
  void RecordQueue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RunSender();
  // Returns nullopt when the thread is to end, or has callbacks to run.
  std::optional<v1::CommitChangesRequest> AwaitBatch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SendUntilAnswered(v1::CommitChangesRequest request, uint64_t epoch);
  // Returns whether the batch is done with.
  bool OnBatchAnswer(const Result<v1::CommitChangesResponse>& reply, uint64_t epoch);

  void FollowSession() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Reset(SessionId session) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void PublishHalt() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsUsable() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Status AwaitMayChange(Deadline deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Status AwaitCommitted(uint64_t change, Deadline deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Does the same, and returns kIoError if changes are lost meanwhile.
  Status AwaitKept(uint64_t change, Deadline deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Status AwaitSettled(Deadline deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Status TimedOut() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Result<Route> FinishLocal(LocalReply reply, Deadline deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Waits for `change`, and ends the direct request if that fails.
  Result<DirectRequest> HoldDirect(uint64_t change, Deadline deadline)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  LeaderChannel* const leader_;
  Session* const session_;
  MetadataCache* const cache_;
  const SystemClock clock_;
  RecordStore* records_ = nullptr;

  mutable absl::Mutex mu_;
  DelegationState state_ ABSL_GUARDED_BY(mu_);
  DelegationState::Callbacks callbacks_ ABSL_GUARDED_BY(mu_);
  uint64_t epoch_ ABSL_GUARDED_BY(mu_) = 0;  // It grows with every change of the session.
  v1::RecordedQueue recorded_ ABSL_GUARDED_BY(mu_);
  uint64_t losses_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_set<InodeId> lost_inodes_ ABSL_GUARDED_BY(mu_);  // No call has reported these.
  absl::flat_hash_set<std::pair<SessionId, InodeId>> ever_lost_ ABSL_GUARDED_BY(mu_);
  Status batch_error_ ABSL_GUARDED_BY(mu_);  // The batch in flight last failed so.
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::atomic<bool> halted_ = false;  // It follows that of `state_`.
  bool is_started_ = false;
  Thread sender_;
};

}  // namespace cairn::client
