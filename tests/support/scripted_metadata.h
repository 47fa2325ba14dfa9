// The real Metadata service behind a script of faults. A test also acts through it as the rest of
// the cluster: as other clients, as an operator and as a new leader.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/command.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/periodic_thread.h"
#include "common/status.h"
#include "raft/replicated_log.h"
#include "rpc/dispatcher.h"
#include "tests/support/fake_faults.h"

namespace cairn::testing {

class MemoryMetaserver;

// It answers only FetchMap by itself, because the chunkservers are fakes. The script sees every
// call of a mount but Listen. No session expires by itself. Thread-safe.
class ScriptedMetadata {
 public:
  // Its wall clock runs `clock_offset` ahead of the machine's. It begins without a token key.
  ScriptedMetadata(FaultScript* script, std::chrono::seconds clock_offset,
                   uint32_t cluster_version);
  ~ScriptedMetadata();

  void Register(Dispatcher& dispatcher);

  // ---- The cluster ----

  void SetMap(v1::ClusterMap map);
  void SetNearFull(bool near_full);
  // A new leader knows the sessions, but neither their open files nor their read leases.
  void BeginNewTerm();
  // Shuts all sessions out, and lets their fences pass.
  void DropSessions();
  // Returns the id of a new key, which seals tokens from now on. The last three keys are known.
  uint32_t RotateTokenKey();
  // GetAttributes answers as it does a user who may not read the file.
  void HideContents() { hides_contents_ = true; }

  // ---- Other clients. The script neither sees nor disturbs them. ----

  // Waits for the reply. The request needs no session.
  template <typename Response>
  Result<Response> Call(v1::Method method, const google::protobuf::MessageLite& request) {
    ASSIGN_OR_RETURN(const std::string body, CallRaw(method, request));
    Response response;
    CAIRN_CHECK(response.ParseFromString(body));
    return response;
  }
  // Runs a command past the service, so no lease is recalled and no mount is told.
  void ApplySilently(const v1::Command& command);
  void TruncateByOther(InodeId inode, uint64_t size);
  // No lease is recalled, as when the end of a session cuts the files that it was writing.
  void TruncateSilently(InodeId inode, uint64_t size);

  using PendingRecall = std::shared_future<v1::RecallAnswer>;
  // Recalls what mounts have beyond `keep`. LEASE_WRITE only asks the writer for its size.
  PendingRecall BeginRecall(InodeId inode, v1::LeaseMode keep);
  // Returns false if the mounts do not answer within 20 s.
  static bool AwaitAnswer(const PendingRecall& recall);
  bool Recall(InodeId inode, v1::LeaseMode keep) { return AwaitAnswer(BeginRecall(inode, keep)); }
  // Recalls all leases on the inode for a change that never ends, so none is granted again.
  bool RefuseLeases(InodeId inode);
  // Another client holds a far range of the file while `writes` runs, so mounts get ranges too.
  void ShareDuring(InodeId inode, const std::function<void()>& writes);

  // ---- What the leader knows ----

  bool IsRecalling() const;
  size_t Sharers(InodeId inode) const;
  v1::InodeRecord Inode(InodeId inode) const;  // It is empty if there is no such inode.
  v1::LockRecord Locks(InodeId inode) const;
  // Returns whether a session has told this leader that it holds the inode open.
  bool IsOpen(InodeId inode) const;
  uint64_t LogEntries() const;
  size_t Leases() const;  // This counts those of all sessions.
  // Returns the inodes that a session writes, and the chunks past the size that it has announced.
  std::set<uint64_t> Extended() const;
  uint64_t AnnouncedChunks(InodeId inode) const;
  uint64_t inodes_made() const;  // This counts neither the root nor those that are gone.
  uint64_t sessions_opened() const;
  // Returns how often attributes were asked for with `to_read` since the last call.
  uint64_t TakeRequestsToRead() { return requests_to_read_.exchange(0); }

 private:
  class ShiftedClock;
  void Serve(v1::Method method, std::shared_ptr<ServerCall> call);
  void Dispatch(v1::Method method, std::shared_ptr<ServerCall> call);
  Result<std::string> CallRaw(v1::Method method, const google::protobuf::MessageLite& request);
  v1::ClusterMap MapSince(uint64_t version) const;
  std::vector<SessionId> Sessions() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void Tick();

  FaultScript* const script_;
  const std::unique_ptr<ShiftedClock> clock_;
  std::vector<LogEntry> entries_;
  std::atomic<bool> hides_contents_{false};
  std::atomic<uint64_t> requests_to_read_{0};
  // One thread at a time is inside the leader, so whoever sees a change also sees its call counted.
  mutable absl::Mutex mu_;
  const std::unique_ptr<MemoryMetaserver> leader_ ABSL_PT_GUARDED_BY(mu_);
  std::vector<std::shared_ptr<void>> endless_changes_ ABSL_GUARDED_BY(mu_);
  v1::ClusterMap map_ ABSL_GUARDED_BY(mu_);
  uint64_t term_ ABSL_GUARDED_BY(mu_) = 1;
  uint32_t token_key_ ABSL_GUARDED_BY(mu_) = 0;
  PeriodicThread ticker_;
};

}  // namespace cairn::testing
