// The mount's session with the metaserver. A background thread renews it, sends closes in batches,
// and reports the open inodes again after a metaserver has restarted.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "client/cache/metadata_cache.h"
#include "client/metadata/allowances.h"
#include "client/metadata/connect_failures.h"
#include "client/metadata/halted_users.h"
#include "client/metadata/leader_channel.h"
#include "client/metadata/load_pacer.h"
#include "client/metadata/loss_log.h"
#include "client/metadata/near_full.h"
#include "client/metadata/open_registry.h"
#include "client/metadata/request_numbers.h"
#include "common/ids.h"
#include "common/mount_location.h"
#include "common/rising_clock.h"
#include "rpc/tls.h"

namespace cairn::client {

// Why the mount may be slow to answer a recall. Every renewal reports it.
enum class WriteDelay { kNone, kWaitsForServers, kDrainsBacklog };

class Delegation;

struct SessionOptions {
  std::string client_id;
  std::string host;
  MountLocation place;
  Duration renew_interval = timing::kSessionLife / 3;
  NearFull* near_full = nullptr;              // It receives the metaserver's disk reports.
  const ConnectFailures* troubles = nullptr;  // Every renewal reports them.
  const TlsContext* tls = nullptr;            // Every renewal reports its expiry.
  std::function<v1::ActivityReport()> report_activity = nullptr;  // It may be null.
  std::function<WriteDelay()> write_delay = [] { return WriteDelay::kNone; };
  const Clock* silence_clock = nullptr;  // Null means the system's clock.
  bool takes_leases = true;
  bool hard = false;
};

// A session that the metaserver no longer knows is lost permanently. Its handles return kIoError,
// and new work gets a new session (rule L1). Thread-safe.
class Session {
 public:
  Session(LeaderChannel* leader, MetadataCache* leases, Delegation* delegation,
          SessionOptions options);
  ~Session();  // Stops the thread but does not close the session at the metaserver.

  // Opens the first session and starts the background thread.
  Status Start(Deadline deadline);
  // Stops the background thread, reports the last losses and closes the session.
  void Stop(Deadline deadline);

  // Returns kBusy while anything that the leader has to hear is unsent (decision 0072).
  Status Save(v1::SavedSession& saved);
  // Takes the session over without a request, so the leader keeps its leases, open files and locks.
  // REQUIRES: the client id is that of `saved`. Continue() follows in place of Start().
  void Restore(const v1::SavedSession& saved);
  void Continue();

  // Crashes (decision 0073).

  // Works like Save() at any moment, but leaves out the names.
  void Describe(v1::SavedSession& saved);
  // One of these two follows Restore(). The first tells the leader which files are open.
  Status Reclaim(SessionId session, Deadline deadline);
  // Takes a new client id, unless the leader has ended the session already. Fence() must follow.
  void Abandon(SessionId session);
  // If it waits for no leader, or in vain, the next session's open makes up for it.
  void Fence(SessionId session, const std::set<InodeId>& intact_files, bool awaits_leader);
  HaltedUsers& halted_users() { return halted_users_; }

  SessionId Current() const;  // Returns 0 while there is no session.
  // Returns kIoError if `session`, under which `inode` was opened, has been lost (rule L1).
  Status CheckAlive(SessionId session, InodeId inode) const;
  Result<SessionId> Ensure(Deadline deadline);
  // Records that a server replied kUnknownSession to a request of `session`.
  void Lost(SessionId session);
  // Sets what runs when a session is found lost, before its writes are dropped and before the next
  // session can begin. Several threads may run it for one session. REQUIRES: not started.
  void BeforeLoss(std::function<void(SessionId)> hook) { before_loss_ = std::move(hook); }
  // Sets what runs once when the session is no longer the current one. REQUIRES: not started.
  void AfterLoss(std::function<void()> hook) { after_loss_ = std::move(hook); }
  // This hook runs when a new or restarted leader has taken the session over.
  void AfterReclaim(std::function<void()> hook) { after_reclaim_ = std::move(hook); }
  // Every renewal reports the files that this returns. REQUIRES: not started.
  void ListWritableFilesWith(std::function<std::vector<InodeId>()> hook) {
    writable_files_ = std::move(hook);
  }
  // Schedules an early renewal, which checks that the metaserver still knows the session.
  void CheckSoon();

  // Silence. The mount is silent if no metaserver is known to have heard it for the recall timeout,
  // after which the cluster may end its session unasked.

  BootTime SilenceClockNow() const { return silence_clock_.Now(); }
  // The leader has accepted a request of the session that was sent at this time of that clock.
  void OnHeard(SessionId session, BootTime sent);
  BootTime LastHeard() const;
  bool IsSilent() const;
  // Works like Current(), but a silent mount first waits to hear whether its session lives. All
  // waits during one silence end `patience` after the first has begun.
  SessionId CurrentAfterSilence(Duration patience);

  // Releases a hold on the inode. The Close is sent later, in a batch.
  void Release(SessionId session, InodeId inode, IntentState intent = IntentState::kNone);
  // Waits until the leader knows of the open under lease of this inode, or of all for 0. Without
  // this call it hears of them with the next batch of closes.
  Status ReportOpens(InodeId inode, Deadline deadline);
  bool HasPendingCloses() const { return opens_.queued() > 0 || opens_.close_rounds() % 2 == 1; }
  // Sends the next batch of closes at once, and waits for it.
  void FlushCloses(Deadline deadline);

  // The leader says these two in every reply to a Listen. One of release 0.2 or older says neither.
  void OnLeaderFeatures(uint32_t cluster_version, bool may_open_under_lease) {
    cluster_version_ = cluster_version;
    may_open_under_lease_ = may_open_under_lease;
  }
  // Returns whether the leader has lately reported a recall that is slow but makes progress. A call
  // that may be waiting behind it then restarts its timeout, unless its caller is gone.
  bool AwaitsBacklog() const;
  uint32_t cluster_version() const { return cluster_version_; }
  bool may_open_under_lease() const { return may_open_under_lease_; }
  bool may_inline_journals() const { return may_inline_journals_; }
  void set_may_inline_journals(bool may) { may_inline_journals_ = may; }

  Delegation& delegation() const { return *delegation_; }
  OpenRegistry& opens() { return opens_; }
  Allowances& allowances() { return allowances_; }
  LoadPacer& load_pacer() { return load_pacer_; }
  RequestNumbers& numbers() { return numbers_; }
  // These two outlast a lost session, and the next one reports the losses.
  KnownNames& names() { return names_; }
  LossLog& losses() { return losses_; }
  // This clock stamps writes and reads. It follows the metaserver's clock, which stamps everything
  // else, so a file created after another was written is newer, as on a local disk.
  RisingClock& file_clock() { return file_clock_; }
  std::string cluster_id() const;
  // Returns the export that the newest session was confined to when it was opened.
  std::optional<v1::Export> export_rule() const;

 private:
  // Sends the request to the leader, and adjusts the file clock to the time in the reply.
  template <typename Response, typename Request>
  Result<Response> FetchAndSyncClock(v1::Method method, const Request& request, Deadline deadline);
  // Does nothing if the current session differs from `known`.
  Status OpenAgain(Deadline deadline, SessionId known);
  Status SendOpen(Deadline deadline);
  Status SendFence(Deadline deadline);
  bool IsSilentLocked() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void RunRenewalLoop();
  // Returns whether the leader should hear `activity_`, which this brings up to date.
  bool UpdateActivity();
  // Sends a renewal. Returns false if there is no session or the request fails.
  bool Renew();
  // Opens a session if there is none and a loss waits to be reported.
  void EnsureForLosses(Deadline deadline);
  void ReportLastLosses(Deadline deadline);
  // It also reports opens. Returns false if the request failed or there was nothing to send.
  bool SendCloses(SessionId session);
  Status DeliverCloses(v1::CloseRequest request);

  LeaderChannel* const leader_;
  MetadataCache* const leases_;
  Delegation* const delegation_;
  const SessionOptions options_;
  std::function<void(SessionId)> before_loss_;
  std::function<void()> after_loss_;
  std::function<void()> after_reclaim_;
  std::function<std::vector<InodeId>()> writable_files_;
  v1::ActivityReport activity_;  // This is confined to the background thread.
  Deadline next_open_check_ = Deadline::After(Duration::zero());  // Likewise.
  std::atomic<BootTime> awaits_backlog_until_{BootTime()};
  std::atomic<uint32_t> cluster_version_{0};
  std::atomic<bool> may_open_under_lease_{false};
  std::atomic<bool> may_inline_journals_{false};
  OpenRegistry opens_;
  RequestNumbers numbers_;
  const SystemClock clock_;
  const Clock& silence_clock_ = options_.silence_clock != nullptr
                                    ? *options_.silence_clock
                                    : static_cast<const Clock&>(clock_);
  RisingClock file_clock_{clock_};
  Allowances allowances_{clock_};
  LoadPacer load_pacer_{clock_};
  KnownNames names_;
  LossLog losses_{clock_, &names_, [this] { CheckSoon(); }};
  HaltedUsers halted_users_;
  mutable absl::Mutex mu_;
  std::string client_id_ ABSL_GUARDED_BY(mu_) = options_.client_id;
  std::optional<v1::CloseSessionRequest> fence_ ABSL_GUARDED_BY(mu_);  // It is unanswered.
  SessionId current_ ABSL_GUARDED_BY(mu_);
  BootTime heard_ ABSL_GUARDED_BY(mu_){};
  std::optional<Deadline> silence_wait_ ABSL_GUARDED_BY(mu_);  // The end of the silence resets it.
  std::string cluster_id_ ABSL_GUARDED_BY(mu_);
  std::optional<v1::Export> export_rule_ ABSL_GUARDED_BY(mu_);
  bool opening_ ABSL_GUARDED_BY(mu_) = false;  // At most one OpenSession is in flight.
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;  // No further session may begin.
  bool check_soon_ ABSL_GUARDED_BY(mu_) = false;
  bool report_now_ ABSL_GUARDED_BY(mu_) = false;  // A caller waits in ReportOpens.
  std::thread thread_;
};

}  // namespace cairn::client
