// The state machine of a mount's delegation. README.md draws it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "cairn/v1/command.pb.h"
#include "client/delegation/batch_sizer.h"
#include "client/delegation/change_queue.h"
#include "client/delegation/delegated_rows.h"
#include "client/delegation/delegation_policy.h"
#include "client/delegation/local_namespace.h"
#include "client/delegation/lost_changes.h"
#include "client/file_system.h"
#include "common/clock.h"

namespace cairn::client {

inline bool NamesNoFile(const v1::CloseRequest& request) {
  return request.inodes().empty() && request.extended().empty() && request.opened().empty();
}

struct DelegationTiming {
  Duration batch_delay = BufferLimits().batch_delay;
  Duration idle = BufferLimits().idle_delegation;
  bool crosses_network = false;  // Batches then follow the measured speed.
};

// The simulator makes these small.
struct DelegationSizes {
  uint32_t most_names = DelegationPolicy::kMaxNames;
  uint32_t hashes_per_page = 65536;
};

// It has no threads and does no I/O, so the simulator runs it as it is. Thread-compatible.
class DelegationState {
 public:
  // Receives a token for the bytes of a file, or the reason why there will be none.
  using TokenDone = std::function<void(const Result<std::string>&)>;
  // The caller runs these once it holds no lock.
  using Callbacks = std::vector<std::function<void()>>;

  DelegationState(const Clock& clock, DelegationTiming timing, DelegationSizes sizes = {})
      : clock_(clock), timing_(timing), sizes_(sizes) {}

  // Sessions.

  SessionId session() const { return session_; }
  // Goes on under another session, which may be 0. What the old one had queued is lost for good,
  // and then the mount halts.
  LostChanges Reset(SessionId session, Callbacks& callbacks);
  // The leader says whether the session may have a delegation.
  void Allow(bool allowed);
  void OnRecall(InodeId wanted);
  // Returns the delegation after the queued changes, and asks for no other.
  void Disable();
  bool is_disabled() const { return disabled_; }
  bool is_active() const { return active_; }

  // Losses. While the mount is halted, its callers refuse every change and every fsync (rule L13).

  // The session has lost something that a program was told had succeeded. Only the first loss of a
  // session halts the mount, so that its open files cannot undo a Resume().
  void NoteLoss(SessionId session);
  bool HasLostChanges(SessionId session) const { return sessions_with_losses_.contains(session); }
  bool halted() const { return halted_; }
  // Somebody knows of the losses so far, and wants to go on.
  void Resume() { halted_ = false; }

  // Changes. The caller first waits for MayChange(), and then tries these three in order.

  bool MayChange() const;
  // Returns nullopt if the delegation does not cover the command. `wanted` is then set if asking
  // for more is worth it. REQUIRES: the leases are renewed, for the session may be fenced
  // otherwise.
  std::optional<LocalReply> Run(v1::Command& command, std::optional<v1::DelegationRequest>& wanted,
                                const ChangeFilter& filter = nullptr);
  // Asks for more with the next batch. MayChange() is false until that is answered, and the request
  // is not sent while a direct request is in flight, for the grant would miss its effect.
  void Acquire(const v1::DelegationRequest& wanted);
  // The command goes to the leader directly. This forgets the rows that it may change, and returns
  // the number of the change that must be committed first. EndDirect() must follow.
  uint64_t BeginDirect(const v1::Command& command);
  void EndDirect() { --direct_requests_; }

  // Closes what is delegated, and takes that out of the request. If something is left, this counts
  // as BeginDirect(). REQUIRES: MayChange().
  uint64_t BeginClose(v1::CloseRequest& request);
  bool ConfirmClosed(InodeId inode) { return local_.ConfirmClosed(inode); }
  // `done` gets the token when the changes so far are committed.
  void RequestToken(InodeId inode, TokenDone done);
  bool IsDelegated(InodeId inode) const { return rows_.Find(inode) != nullptr; }

  // Queries.

  const LocalNamespace& local() const { return local_; }
  // Returns the change that must be committed before the leader's answer about the inode is right.
  uint64_t LastChangeOf(InodeId inode) const;
  void NoteDirectory(InodeId inode, InodeId parent, std::string_view name);

  // Batches. One is in flight at a time, and it is sent until it is answered or the session is
  // lost.

  // Somebody waits for the change with this number.
  void Hurry(uint64_t change) { hurried_ = std::max(hurried_, change); }
  // Returns when the next batch is due, or nullopt if there is nothing to send.
  std::optional<BootTime> NextBatchTime() const;
  // Returns nullopt if nothing is left to send.
  std::optional<v1::CommitChangesRequest> TakeBatch();
  void OnBatchReply(const v1::CommitChangesResponse& reply, Callbacks& callbacks);
  // Drops the batch in flight if it only asked for a directory. Returns whether it did.
  bool OnBatchRefused();

  uint64_t newest() const { return queue_.newest(); }
  uint64_t newest_change() const { return newest_change_; }  // It omits opens and plain closes.
  // Returns what the fsync of a file waits for. It also leaves out the commits of other files'
  // chunks, which no system call has ordered before it.
  uint64_t NewestChangeForFsync(InodeId file) const;
  uint64_t committed() const { return queue_.committed(); }
  bool IsSettled() const { return queue_.empty() && !batch_ && !releasing_; }

 private:
  struct TokenRequest {
    InodeId inode;
    uint64_t after_change = 0;
    TokenDone done;
  };
  // What the request in flight asks for, besides committing changes.
  struct Batch {
    bool has_changes = false;
    bool release = false;
    std::optional<v1::DelegationRequest> acquire;
    uint32_t inode_ids = 0;
    size_t tokens = 0;
    BootTime sent;
  };

  std::optional<v1::DelegationRequest> RequestFor(const v1::Command& command, InodeId missing);
  std::optional<v1::DelegationRequest> RequestForLocks(InodeId file);
  void Drop(InodeId inode);
  void Release();
  void TakeGrant(const v1::DelegationRequest& asked, const v1::CommitChangesResponse& reply);
  // Returns whether the reply has brought any.
  bool TakeRows(const v1::CommitChangesResponse& reply);
  void TakeHashPage(InodeId directory, const v1::CommitChangesResponse& reply);
  void KeepWithinBounds();

  const Clock& clock_;
  const DelegationTiming timing_;
  const DelegationSizes sizes_;
  DelegatedRows rows_;
  ChangeQueue queue_;
  BatchSizer batch_size_{timing_.crosses_network};
  LocalNamespace local_{clock_, rows_, queue_};
  DelegationPolicy policy_;
  KnownPaths paths_;

  std::set<SessionId> sessions_with_losses_;
  bool halted_ = false;

  SessionId session_;
  bool allowed_ = false;
  bool disabled_ = false;
  bool active_ = false;     // The mount has asked for something, and is not returning it.
  bool releasing_ = false;  // A batch is yet to return the delegation.
  BootTime last_use_;
  // These count since the delegation began.
  uint64_t changes_made_ = 0;
  uint64_t grants_asked_for_ = 0;
  uint64_t inodes_taken_ = 0;
  size_t trim_at_bytes_ = 0;

  std::optional<v1::DelegationRequest> wanted_;
  BootTime wanted_since_;
  int direct_requests_ = 0;
  std::deque<TokenRequest> token_requests_;
  std::optional<Batch> batch_;

  uint64_t newest_change_ = 0;
  uint64_t newest_ordered_change_ = 0;
  absl::flat_hash_map<InodeId, uint64_t> chunk_commits_;  // The newest queued one of each file.
  uint64_t hurried_ = 0;
  uint64_t dropped_through_ = 0;  // Inodes that were dropped have changes up to this one.
};

}  // namespace cairn::client
