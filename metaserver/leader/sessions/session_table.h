// What the leader knows of live sessions beyond their rows: when each was last heard and what it
// holds open. Soft state: after a restart every session gets a full life, and until it has said
// what it holds open it counts as a holder of everything (rules M8, C11): one that has not said it
// within that life is as good as silent.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/common.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// Files one session may hold open.
inline constexpr size_t kMaxOpenFiles = 1u << 20;
// Longest silence of a hard mount's session that blocks nobody (decision 0056).
inline constexpr Duration kHardSessionLife = std::chrono::hours(24);

// Thread-safe. Callbacks run without its lock. Session 0 (requests without a session) holds
// nothing.
class SessionTable {
 public:
  explicit SessionTable(const Clock& clock) : clock_(clock) {}

  const Clock& clock() const { return clock_; }

  // Begins anew with the committed sessions, after a start or when this metaserver becomes the
  // leader: a full life each, not reclaimed. Removals that are under way go on.
  Status Restore(const ReadView& view);

  // A session was committed, of one user or of whoever may speak for all. One that is not known
  // yet holds nothing.
  void Add(SessionId session, std::optional<uint32_t> user = std::nullopt);
  // It was closed: everything it held is let go.
  void Remove(SessionId session);

  // It was heard. False: there is no such session, its end is under way, or it is not the one
  // user's that the peer is.
  bool Touch(SessionId session, std::optional<uint32_t> user = std::nullopt);
  // It says what it holds open, besides what it opened since. True if it had not yet reclaimed.
  bool Reclaim(SessionId session, const std::vector<InodeId>& open_inodes);
  bool IsReclaimed(SessionId session) const;
  // It has opened the file under an earlier leader, and still holds it.
  bool IsReclaimedFile(SessionId session, InodeId inode) const;
  // Which rules its mount knows (namespace/mount_rules.h). It says so to each leader.
  void NoteKnownRules(SessionId session, uint32_t rules);
  uint32_t KnownRules(SessionId session) const;
  // The session's mount cannot read inline journals. Nor may one that has not reclaimed yet.
  void NoteOlderMount(SessionId session);
  bool AllReadInlineJournals() const;
  // Adds up the batches that a session sends while it may have no delegation, and returns the sum.
  // 0 says that it may have one again.
  uint64_t AddUninvitedBytes(SessionId session, uint64_t bytes);

  // kRegistered: the session holds the inode from now on, and every later removal knows it.
  // kDeferred: the inode is just losing a name; `again` runs when that is decided. If another file
  // has taken its path by then, `stale` runs instead, unless it is null.
  enum class OpenResult { kRegistered, kDeferred, kUnknownSession, kTooMany };
  OpenResult RegisterOpen(SessionId session, InodeId inode, std::function<void()> again,
                          std::function<void()> stale = nullptr);
  // For an inode nobody can know of yet.
  void RegisterNew(SessionId session, InodeId inode);
  // For a file that a confined session has opened under its delegation, and so without a token.
  void RegisterUnderDelegation(SessionId session, InodeId inode);
  bool IsOpenUnderDelegation(SessionId session, InodeId inode) const;
  // For a file that the session has opened under its lease, which has held every removal up.
  // Returns false if the session holds too many.
  bool RegisterReported(SessionId session, InodeId inode);
  // The leader has checked no open of such a file, so the hold gives no right to change it, until
  // NoteOpenForWriting().
  bool IsOnlyReported(SessionId session, InodeId inode) const;
  void NoteOpenForWriting(SessionId session, InodeId inode);
  // False: the session has opened it again, later than the first `opens` of all.
  bool RegisterClose(SessionId session, InodeId inode, uint64_t opens = UINT64_MAX);
  uint64_t Opens() const;  // so far, by anybody
  // May the session hold it open?
  bool MayHold(SessionId session, InodeId inode) const;
  bool OthersMayHold(SessionId session, InodeId inode) const;

  // Who may hold the inode open. Until EndRemoval() nobody new can open it. Inode 0: nobody.
  std::vector<SessionId> BeginRemoval(InodeId inode);
  void EndRemoval(InodeId inode, bool was_replaced = false);

  // Sessions not heard for a life, or that did not reclaim in one. Each is told once, and is deaf
  // from then on, until Remove() or KeepAfterAll(). To be asked every second: if this process did
  // not run for a while, silence means nothing and every session gets a full life (rule M8).
  std::vector<SessionId> TakeSilent(const std::set<SessionId>& blocks_others = {});
  // From now on TakeSilent() allows the session kHardSessionLife, unless it `blocks_others`.
  void SetHard(SessionId session, bool hard);
  // A mount tells each leader the path of its directory.
  void NoteMountedPath(SessionId session, const std::string& path);
  std::set<std::string> MountedPaths() const;
  // Another session wants to lock a file that this one has locked. That counts as blocking others
  // until this one is heard again.
  void NoteLockWanted(SessionId session);
  // Returns the sessions that are alive only because they are hard.
  std::vector<SessionId> Overdue() const;
  // It could not be closed; it is told again at once.
  void KeepAfterAll(SessionId session);

  // The values are as in ListenRequest and ListenResponse. A mount that is silent, or takes too
  // long, is not awaited.
  void NotePowerLossCheck(SessionId session, uint64_t checked);
  bool AwaitsPowerLossChecks(uint64_t power_losses);

  // Keeps a mount's latest report, cut to a bounded size.
  void NoteActivity(SessionId session, v1::ActivityReport report);
  // A busy mount reports every second, so of an older report only the totals are returned.
  std::map<SessionId, v1::ActivityReport> Activity(bool with_inodes = false) const;

  // A mount keeps closed files open here while it has their leases. It says with each renewal how
  // many its programs have open, and OpenFiles() answers no more than that.
  void NoteFilesInUse(SessionId session, uint64_t count);
  // Keeps a mount's latest list of the files that are open for writing, cut to a bounded size.
  void NoteWritableFiles(SessionId session, std::vector<InodeId> files);
  // Returns those of them that the session has open. A mount could list any inode.
  std::vector<InodeId> WritableFiles(SessionId session) const;
  // Returns about 1,000 of the session's open files, unless it has at most `held_by_mount`.
  // Successive calls cover them all.
  std::vector<InodeId> SampleOpenFiles(SessionId session, uint64_t held_by_mount);
  size_t OpenFiles(SessionId session) const;
  Duration Silence(SessionId session) const;  // since it was heard; 0 when unknown

  // What its mount said last of servers it cannot work with, one sentence each; those that say
  // nothing are left out. More, and longer ones, than anybody reads are not kept.
  void NoteTroubles(SessionId session, std::vector<std::string> troubles);
  std::map<SessionId, std::vector<std::string>> Troubles() const;
  // When the certificate of a mount expires, as it has last reported.
  void NoteCertificate(SessionId session, const v1::CertificateExpiry& expiry);
  std::map<SessionId, v1::CertificateExpiry> Certificates() const;

 private:
  struct Entry {
    BootTime last_heard;
    bool reclaimed = false;
    bool ending = false;
    bool hard = false;
    std::optional<BootTime> lock_wanted;
    uint64_t files_in_use = UINT64_MAX;
    std::vector<InodeId> writable_files;
    std::optional<uint32_t> user;
    absl::flat_hash_map<InodeId, uint64_t> open;  // the newest of its opens, by number
    // These three are among `open`.
    absl::flat_hash_set<InodeId> only_reported;
    absl::flat_hash_set<InodeId> under_delegation;
    absl::flat_hash_set<InodeId> reclaimed_files;
    uint32_t known_rules = 0;
    uint64_t samples = 0;
    uint64_t uninvited_bytes = 0;
    uint64_t checked_power_losses = UINT64_MAX;
    std::vector<std::string> troubles;
    std::string mounted_path{};
    std::shared_ptr<const v1::ActivityReport> activity;  // It is copied outside the lock.
    BootTime activity_heard;
    v1::CertificateExpiry certificate{};
  };
  struct DeferredOpen {
    std::function<void()> again;
    std::function<void()> stale;
  };
  struct Removal {
    int count = 0;  // of names being taken away
    bool was_replaced = false;
    std::vector<DeferredOpen> deferred;
  };

  void HoldLocked(SessionId session, Entry& entry, InodeId inode)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void LetGoLocked(SessionId session, InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  mutable absl::Mutex mu_;
  uint64_t opens_ ABSL_GUARDED_BY(mu_) = 0;
  std::optional<BootTime> last_look_ ABSL_GUARDED_BY(mu_);
  BootTime restored_ ABSL_GUARDED_BY(mu_);
  uint64_t power_losses_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime checks_due_ ABSL_GUARDED_BY(mu_){};
  absl::flat_hash_map<SessionId, Entry> sessions_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, std::vector<SessionId>> openers_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<SessionId> unreclaimed_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<SessionId> older_mounts_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, Removal> removals_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
