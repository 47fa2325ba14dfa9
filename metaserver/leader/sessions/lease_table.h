// Who may use what without asking, and the order in which sessions take things from one another
// (decision 0011). A lease is on an inode: its attributes, extended attributes, names (of a
// directory), bytes (of a file). Many sessions may read, or one may write. Whoever is about to
// change an inode begins by clearing it of everybody else's leases, and nobody gets one until the
// change can be seen.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/leader/sessions/lease_waits.h"
#include "metaserver/leader/sessions/notices.h"
#include "metaserver/leader/sessions/range_table.h"

namespace cairn {

// A session may always have so many leases. It may have more while the table has room, and
// otherwise its oldest are recalled.
inline constexpr size_t kMostLeases = 1u << 18;

// Soft state of the leader. Thread-safe. Continuations run without its lock, on the thread whose
// call made them possible. Session 0 has no leases and changes things like any other.
class LeaseTable {
 public:
  // The table has room while all sessions together have at most `room` leases.
  LeaseTable(const Clock& clock, Notices& notices, size_t most_leases = kMostLeases,
             size_t room = 0)
      : clock_(clock), notices_(notices), most_leases_(most_leases), room_(room) {}
  // Returns the room that suits a host with so much memory: a lease takes about 256 bytes.
  static size_t RoomFor(uint64_t memory_bytes) { return memory_bytes / 16 / 256; }

  // A session that keeps a Listen waiting may have leases; others have none.
  void Admit(SessionId session);
  // This metaserver leads no more: whoever waits goes on with the next Tick(), and the log tells
  // him so. Runs nothing itself, for it is told by the thread that applies.
  void Abandon();
  // It begins to lead. What `readers` hold is not known: until each has said that it
  // holds nothing (Admit) or cannot use it any more, changes wait (rule M8). Writers are known from
  // rows; one that was shut out is to be dropped like any other.
  void Restore(Term term, const std::vector<SessionId>& readers,
               const std::vector<std::pair<SessionId, InodeId>>& writers,
               const std::vector<std::pair<SessionId, InodeId>>& delegated = {},
               const std::vector<std::pair<SessionId, InodeId>>& sharers = {});

  // A lease to read, for an answer whose view is taken after this call. LEASE_NONE: somebody else
  // writes or changes it, or the session does not answer its recalls. A writer keeps what it has.
  v1::LeaseMode Grant(SessionId session, InodeId inode);
  v1::LeaseMode ModeOf(SessionId session, InodeId inode) const;

  // A change by `session` of all `inodes` that is under way; ends when the last copy goes.
  using Change = std::shared_ptr<void>;
  // `go` runs once nobody else has a lease on any of them; at once if nobody has.
  // If there is a `refuse`, it runs instead once a holder has been unable to store its writes for
  // seconds. The status makes a mount that still waits send its request again.
  using Refuse = std::function<void(Status)>;
  void BeginChange(SessionId session, std::vector<InodeId> inodes, std::function<void(Change)> go,
                   Refuse refuse = nullptr);
  // The same for a change that neither reads nor changes the contents, size or times of a file.
  void BeginMetadataChange(SessionId session, std::vector<InodeId> inodes,
                           std::function<void(Change)> go, Refuse refuse);
  // The same for a change that finds some of `inodes` by name. No other session's change of them
  // is under way meanwhile, so the names stand for what `go` sees.
  void BeginRemoval(SessionId session, std::vector<InodeId> inodes, std::function<void(Change)> go,
                    Refuse refuse = nullptr);
  // The same for session 0. Calling the result gives up the wait and frees the inodes, so that `go`
  // never runs. It returns false, and does nothing, if the wait is already over.
  std::function<bool()> BeginCancellableRemoval(std::vector<InodeId> inodes,
                                                std::function<void(Change)> go);
  // As BeginChange, to bring out what `session` wrote. It goes ahead of whoever waits for the
  // session's lease, which is let go only when this is done (rule L4); of two that wait for each
  // other, the newer.
  void BeginCommit(SessionId session, InodeId inode, std::function<void(Change)> go);
  // As BeginChange, and nobody else's change is under way: after it `session` may be made the
  // writer. `flushes`: as BeginCommit.
  void BeginWriting(SessionId session, InodeId inode, bool flushes, std::function<void(Change)> go);
  // REQUIRES: inside its BeginWriting, or the inode is new and known to nobody. Does nothing if
  // others have not let go yet.
  void MakeWriter(SessionId session, InodeId inode);
  // All it wrote is committed: it goes on reading, unless it had only ranges.
  void StopWriting(SessionId session, InodeId inode);

  // Size and time that another session's writer has not committed yet. `told` runs when it has said
  // them, or there is none. `settle`: it first brings everything to the servers, and writes no
  // more. Of a shared file all holders are asked, and `settle` includes `session` itself.
  using Told = std::function<void(const v1::RecallAnswer&)>;
  void AskWriter(SessionId session, InodeId inode, bool settle, Told told);
  bool AnotherWrites(SessionId session, InodeId inode) const;
  bool AnotherHolds(SessionId session, InodeId inode) const;  // A lease of any mode counts.

  // The inode that a recall is about; 0: it is answered, or never was.
  InodeId AskedFor(uint64_t recall) const;
  // What a session says to a recall. Returns the inode that it is no longer presumed to hold open
  // because of this answer, or 0.
  InodeId TakeAnswer(SessionId session, const v1::RecallAnswer& answer);
  // The session no longer needs these leases. They are recalled like any other, so that none is
  // mistaken for one that it gets meanwhile. What it writes or was delegated, it keeps.
  void GiveBack(SessionId session, const std::vector<InodeId>& inodes);
  // The inode is gone, and was held open by nobody. It changes no more: nobody has to hear of it.
  void Forget(InodeId inode);
  // The session has ended, and nothing it wrote can arrive any more (rule L1).
  // Its write leases on `kept` last until a later call, and requests for them go on waiting,
  // except for a mount's removals and metadata changes, which do not depend on the contents.
  void Drop(SessionId session, const std::set<InodeId>& kept = {});

  // The session waits for chunkservers, so the time for its answers to recalls begins anew.
  // `is_draining`: its writes are only slow, and make progress. Its link may then delay everything,
  // so no recall shuts it out for a session timeout unless its connection closes.
  void ExtendRecalls(SessionId session, bool is_draining = false);
  // Refuses the changes that are waiting for this session, whose writes make no progress. They
  // would block their directories, and run long after their callers have given up.
  void RefuseStuckChanges(SessionId holder);
  // Returns whether any recall has been waiting for seconds for a session that is draining.
  bool AwaitsBacklog() const;
  // Returns whether the session has reported a draining backlog within a session timeout.
  bool IsDraining(SessionId session) const;
  // Returns whether a write lease or the delegation of the session is recalled, even patiently.
  bool IsRecallingWrites(SessionId session) const;
  // Lets go for readers that cannot use their leases any more. Those that have to be shut out
  // before what they write passes on are answered, each once.
  std::vector<SessionId> Tick();
  // Returns true while a recall is unanswered or a change waits for leases of an earlier term.
  // Tick() should then run about ten times a second.
  bool IsWaiting() const;

  size_t LeasesOf(SessionId session) const;
  std::vector<LeaseWaits::Summary> RecentWaitsOf(SessionId session, Duration interval) const;

  // Opens under lease (decision 0037). Such a session reports an open file before it answers the
  // recall of its lease. If the lease ends without an answer, the session is presumed to hold the
  // file open until the answer comes (rule C11).

  // Returns false if the session has no leases.
  bool AllowOpens(SessionId session);
  // Ask this before SessionTable, so that no session is missed while it reports and answers.
  std::vector<SessionId> PresumedHolders(InodeId inode) const;

  // Shared files (decision 0038). A sharer may write its ranges and may cache nothing. It counts as
  // a writer here, its replies say LEASE_NONE, and its commits wait for no other sharer.

  // As BeginWriting, for a session that needs only `range`. If `shares`, other sharers may be left,
  // and MakeSharer is to follow. Otherwise nobody else has a lease.
  void BeginWritingRange(SessionId session, InodeId inode, const v1::WriteRange& range,
                         std::function<void(Change, bool shares)> go);
  // These two return at least `range`, or nullopt if the session must begin anew.
  // REQUIRES: inside its BeginWritingRange, and the inode's row names the session as a sharer.
  std::optional<v1::WriteRange> MakeSharer(SessionId session, InodeId inode,
                                           const v1::WriteRange& range);
  // Gives a sharer one more range. It neither waits nor recalls.
  std::optional<v1::WriteRange> TryAddRange(SessionId session, InodeId inode,
                                            const v1::WriteRange& range);
  bool Shares(SessionId session, InodeId inode) const;
  size_t CountSharers(InodeId inode, SessionId except = SessionId()) const;
  uint64_t ranges_granted() const;

  // Delegations (decision 0019). A session changes its delegated inodes by itself, so nobody else
  // may read or change one before the session has committed its changes and returned them all. It
  // keeps its ordinary leases on them, and those are recalled only afterwards.

  // Follows Restore() for a session whose files are too many to list. Any inode counts as delegated
  // to it until it has returned the delegation.
  void RestoreUnlistedFiles(SessionId session);
  bool HasUnlistedFiles(SessionId session) const;
  // Returns whether the inode could be delegated to the session once its readers have let go.
  bool HasOnlyReaders(SessionId session, InodeId inode) const;
  // Recalls the read leases of all other sessions. Nobody waits for that, or is shut out for it.
  void RecallReaders(SessionId session, const std::vector<InodeId>& inodes);

  // Adds the inode to the session's delegation, and returns its lease. Returns LEASE_NONE, and
  // recalls nothing, if another session uses the inode.
  v1::LeaseMode TryDelegate(SessionId session, InodeId inode);
  // Records the lease that the session has given itself on an inode that it made or was delegated.
  void NoteDelegatedUse(SessionId session, InodeId inode, v1::LeaseMode mode);
  bool IsDelegatedTo(SessionId session, InodeId inode) const;
  size_t CountDelegations(SessionId except) const;
  // Returns true if another session has a delegation of one of the inodes. That is recalled, and
  // `again` runs when it has ended.
  bool DeferIfDelegated(SessionId session, const std::vector<InodeId>& inodes,
                        const std::function<void()>& again);
  void RecallDelegationOf(SessionId session);
  // `ended` runs when every delegation that exists now has ended.
  void RecallAllDelegations(std::function<void()> ended);
  // REQUIRES: views show all changes of the session.
  void EndDelegation(SessionId session);
  // The session has committed queued changes, which restarts the timeout of its recall.
  void NoteDelegationProgress(SessionId session);

  // Snapshots and clones (decision 0050). No session is shut out for one of these recalls, unless
  // an ordinary change comes to wait for the same inode or delegation.

  // As BeginChange, for session 0.
  void BeginPatientChange(std::vector<InodeId> inodes, std::function<void(Change)> go);
  // Recalls the write leases and the delegations of the inodes, and those of `delegates`. Returns
  // the sessions that still have one. Asking again recalls nothing twice.
  std::set<SessionId> AskToSettle(const std::vector<InodeId>& inodes,
                                  std::set<SessionId> delegates);
  // Recalls some more of the leases on the inodes of a snapshot. Returns false once none is left.
  bool RecallSlot(uint32_t slot);
  // The files are not delegated anew while the result exists.
  std::shared_ptr<void> BarDelegation(const std::vector<InodeId>& files);
  // Returns whether the session has the write lease or a range, also if that is being recalled.
  bool Writes(SessionId session, InodeId inode) const;

 private:
  using Leases = std::list<InodeId>;  // of one session, those it asked for longest ago first
  struct Holder {
    SessionId session;
    v1::LeaseMode mode = v1::LEASE_NONE;
    v1::LeaseMode keeps = v1::LEASE_WRITE;  // once it has answered the recalls under way
    Leases::iterator age;
    uint64_t delegation = 0;  // The inode is delegated while the delegation of this number lasts.
    bool has_ended = false;   // Drop() has kept this lease.
  };
  struct Operation {
    SessionId session;
    std::vector<InodeId> inodes;  // ascending, so that no two operations wait for each other
    bool alone = false;           // it begins when no other is under way, and lets none begin
    bool flushes = false;         // it brings out what the session has written
    bool removes = false;         // It was begun by BeginRemoval.
    bool is_metadata = false;     // It was begun by BeginMetadataChange.
    bool is_patient = false;      // It was begun by BeginPatientChange.
    size_t begun = 0;             // of the inodes
    // BeginWritingRange sets these two. `*shares` is decided when the operation begins.
    std::optional<v1::WriteRange> range{};
    std::shared_ptr<bool> shares{};
    std::function<void(Change)> go;
    Refuse refuse = nullptr;
    std::optional<BootTime> stuck_since{};
    std::shared_ptr<void> wait{};  // From LeaseWaits, while it is queued.
  };
  using OperationPointer = std::shared_ptr<Operation>;
  struct Object {
    std::vector<Holder> holders;
    std::vector<SessionId> changers;  // one for each change under way
    bool alone = false;               // it is one that lets no other begin
    int removals = 0;                 // So many of the changes were begun by BeginRemoval.
    std::list<OperationPointer> queue;  // empty nearly always, and then it takes no memory
    std::unique_ptr<RangeTable> ranges;  // It is null unless a holder is a sharer.
  };
  // A recall under way.
  struct Question {
    SessionId holder;
    InodeId inode;
    v1::LeaseMode keep = v1::LEASE_NONE;
    BootTime asked{};
    Told told;  // may be null
    std::optional<BootTime> draining_since{};
  };
  struct Delegation {
    uint64_t number = 0;
    uint64_t recall = 0;  // It is 0 until the delegation is recalled.
    BootTime recalled{};
    bool is_urgent = false;  // Its holder is shut out if it does not return it in time.
    std::vector<std::function<void()>> waiters;
    std::set<InodeId> blocked;  // Changes wait in the queues of these inodes.
  };
  // What is to be done without the lock.
  using Ready = std::vector<std::function<void()>>;
  static void Run(const Ready& ready);
  // Declare it before the lock, so that it runs its actions after the lock is released.
  struct ReadyOnExit : Ready {
    ~ReadyOnExit() { Run(*this); }
  };

  OperationPointer Begin(Operation begun);
  bool Cancel(const OperationPointer& operation);
  void End(const Operation& operation, uint64_t reign);
  // Goes on with an operation as far as it gets.
  void Advance(const OperationPointer& operation, Ready& ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Through(const OperationPointer& operation, Ready& ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Who waits for the inode may go on, or something has to be recalled for them.
  void Wake(InodeId inode, Ready& ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WakeHeldBack(Ready& ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool StrangersMatterTo(SessionId session) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void Recall(InodeId inode, Holder& holder, v1::LeaseMode keep, Told told, Ready& ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool HasTooMany(const Leases& leases) const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return leases.size() > most_leases_ && lease_count_ > room_;
  }
  // Returns whether it is a read lease that is neither delegated nor being recalled.
  bool IsPlainReader(const Holder& holder) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void RecallOldest(SessionId session, Ready& ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SettleUnanswered(uint64_t recall, Ready& ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  InodeId EndPresumption(SessionId session, uint64_t recall) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void DropPlainReadLeases(SessionId session);
  v1::LeaseMode Grant(SessionId session, InodeId inode, Ready& ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Put(SessionId session, InodeId inode, v1::LeaseMode mode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Lower(SessionId session, InodeId inode, v1::LeaseMode mode, Ready& ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Settle(uint64_t recall, const v1::RecallAnswer& answer, Ready& ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  bool IsDelegated(const Holder& holder) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  const Holder* FindDelegate(InodeId inode, SessionId except) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Returns another session that has unlisted files, or 0.
  SessionId FindDelegateOfAll(SessionId except) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool IsUsedByOthers(SessionId session, InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Holder& PutDelegated(SessionId session, InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RestoreDelegation(SessionId session, InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RecallDelegation(SessionId holder, InodeId wanted, std::function<void()> ended, Ready& ready,
                        bool is_patient = false) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void EndDelegation(SessionId session, Ready& ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FindSilentDelegates(std::vector<SessionId>& to_shut_out) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  static bool HoldsRanges(const Object& object, SessionId session);
  static v1::LeaseMode UsableMode(const Object& object, const Holder& holder);
  static void DropRanges(Object& object, SessionId session);
  static bool WouldShare(const Operation& operation, const Object& object);
  static std::vector<SessionId> InTheWayOfRange(const Operation& operation, const Object& object);
  void RecallForRange(const Operation& operation, Object& object, Ready& ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RecallIfTooManyRanges(SessionId session, InodeId inode, Ready& ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  RangeTable& PutSharer(SessionId session, InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::optional<v1::WriteRange> AddRange(SessionId session, Object& object,
                                         const v1::WriteRange& range)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // Returns another session that holds or changes the object, or else `session`.
  static SessionId RivalOf(const Object& object, SessionId session);
  static bool GoesAheadAsWriter(const Operation& operation, Object& object);
  static Holder* Find(Object& object, SessionId session);
  static bool IsWriter(const Object& object, SessionId session);
  static bool WaitsToFlush(const Object& object, SessionId session);
  static bool MayBegin(const Operation& operation, const Object& object);

  const Clock& clock_;
  Notices& notices_;
  const size_t most_leases_;  // of one session
  const size_t room_;
  mutable absl::Mutex mu_;
  LeaseWaits waits_ ABSL_GUARDED_BY(mu_){clock_};
  std::multiset<InodeId> undelegable_ ABSL_GUARDED_BY(mu_);  // It outlives whatever waits.
  absl::flat_hash_map<InodeId, Object> objects_ ABSL_GUARDED_BY(mu_);
  std::set<InodeId> in_snapshots_ ABSL_GUARDED_BY(mu_);  // These are among `objects_`.
  // Who may have leases, and on what.
  absl::flat_hash_map<SessionId, Leases> sessions_ ABSL_GUARDED_BY(mu_);
  size_t lease_count_ ABSL_GUARDED_BY(mu_) = 0;  // It counts the holders of all objects.
  // The sessions that open files under lease, with the recalls that ended without their answer.
  absl::flat_hash_map<SessionId, std::map<uint64_t, InodeId>> openers_ ABSL_GUARDED_BY(mu_);
  std::multimap<InodeId, SessionId> presumed_ ABSL_GUARDED_BY(mu_);  // One for each such recall.
  std::map<SessionId, Delegation> delegations_ ABSL_GUARDED_BY(mu_);
  std::set<SessionId> with_unlisted_files_ ABSL_GUARDED_BY(mu_);  // They are among `delegations_`.
  uint64_t last_delegation_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t reign_ ABSL_GUARDED_BY(mu_) = 0;  // grows when everything begins anew
  uint64_t ranges_granted_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t last_recall_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint64_t, Question> questions_ ABSL_GUARDED_BY(mu_);    // recalls under way, by number
  absl::flat_hash_map<SessionId, BootTime> draining_ ABSL_GUARDED_BY(mu_);  // Time of each report.
  BootTime awaits_backlog_until_ ABSL_GUARDED_BY(mu_);
  std::set<std::pair<InodeId, uint64_t>> asked_ ABSL_GUARDED_BY(mu_);  // their inodes and numbers
  absl::flat_hash_set<SessionId> shut_out_ ABSL_GUARDED_BY(mu_);   // told by Tick, not yet dropped
  absl::flat_hash_set<SessionId> strangers_ ABSL_GUARDED_BY(mu_);  // with leases of an earlier term
  BootTime strangers_until_ ABSL_GUARDED_BY(mu_){};
  Ready left_over_ ABSL_GUARDED_BY(mu_);  // of an earlier term, for the next Tick()
  std::vector<OperationPointer> held_back_ ABSL_GUARDED_BY(mu_);  // by strangers
};

}  // namespace cairn
