// Gives a mount that was silent its open files back under the next session (rule L1). README.md
// says which handles come back, and why the others must not.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "client/file_operations.h"
#include "client/locks/lock_manager.h"
#include "client/mount_parts.h"
#include "common/thread_pool.h"

namespace cairn::client {

// A handle belongs to one session for good. Callers keep the one that they have opened, and this
// class maps it to its newest replacement. Thread-safe. Its lock comes before all others.
class FileReopener {
 public:
  FileReopener(const MountParts& mount, FileOperations& operations, const LockManager& locks)
      : mount_(mount), operations_(operations), locks_(locks) {}
  // No handle comes back after this.
  void Stop();

  void Add(const Identity& opener, const OpenFilePtr& file);
  // The file was open when the mount crashed. Unless it is refused, only the leader and the writes
  // of other mounts can keep it from coming back.
  void AddRecovered(const Identity& opener, const OpenFilePtr& file, bool is_refused);
  // Returns the newest handle, and whether that stays with a lost session.
  std::pair<OpenFilePtr, bool> Inspect(const OpenFilePtr& file) const;
  // Returns the numbers of the file's O_RDWR descriptors that stay with a lost session. It may ask
  // a metaserver whether they can come back.
  std::vector<uint64_t> ListRefusedReadWrite(InodeId inode);
  // Forgets the file, and returns the handle that the caller must release.
  OpenFilePtr Remove(const OpenFilePtr& file);
  // Returns the newest handle of the file. It neither waits nor asks a server.
  OpenFilePtr Newest(const OpenFilePtr& file) const;
  // Returns a handle of the current session, or else the one that has stayed with a lost session,
  // where its calls fail. It fails only if no metaserver answers.
  Result<OpenFilePtr> Resolve(const OpenFilePtr& file);

  // Runs `call` with that handle. If it fails because the session is lost meanwhile, and has
  // written nothing, it runs once more with the next handle.
  template <typename Call>
  std::invoke_result_t<Call, FileHandle&> Run(const OpenFilePtr& file, const Call& call) {
    ASSIGN_OR_RETURN(const OpenFilePtr first, Resolve(file));
    FileHandle& handle = FileHandle::Of(first);
    const uint64_t writes = handle.writer().WriteCount();
    auto result = call(handle);
    if (internal::StatusOf(result).ok() || !MayRepeat(handle, writes)) return result;
    const Result<OpenFilePtr> next = Resolve(file);
    if (!next || *next == first) return result;
    return call(FileHandle::Of(*next));
  }

  // The kernel asks for the attributes before it reads cached pages, so their file goes first.
  Status BeforeGetAttributes(InodeId inode);
  // Returns kIoError if a session of this file has lost anything, for which an fsync would vouch.
  Status CheckNothingLost(const OpenFilePtr& file) const;
  // Fails if the handle was writing a job when its session was lost.
  Status CheckJobNotAbandoned(const OpenFilePtr& handle) const;

  // These two enclose the loss of a session, and do not block.
  void BeforeSessionLoss(SessionId session);
  void AfterSessionLoss();

 private:
  using Key = std::pair<InodeId, const OpenFile*>;
  struct Descriptor {
    SessionId first_session;
    Identity opener;
    OpenFilePtr newest;
    bool refused = false;  // It stays with its lost session until it is closed.
  };
  struct LostSession {
    SessionId id;
    BootTime heard;
    bool was_silent = false;
    absl::flat_hash_set<InodeId> locked;  // It held or awaited a lock of these.
  };
  // What the lost sessions from a descriptor's first one on mean for it.
  struct History {
    std::vector<SessionId> sessions;
    bool was_evicted = false;
    bool had_any_lock = false;
    bool had_lock_of_file = false;
  };
  struct Attempt {
    Key key;
    Descriptor descriptor;
    OpenFilePtr reopened = nullptr;
    Status refusal = OkStatus();
  };

  std::vector<uint64_t> ListReadWriteOfLostSessions(InodeId inode, bool only_refused) const;
  bool IsReopening(InodeId inode) const;
  SessionId ConfirmedSession();
  bool MayRepeat(FileHandle& handle, uint64_t writes_before) const;
  History HistoryOf(SessionId first_session, InodeId inode) const;
  BootTime LastHeardOf(SessionId lost) const;
  // Returns why the descriptor must not come back, as far as the mount knows by itself.
  Status CheckMayReturn(const Descriptor& descriptor) const;

  // All handles of a file come back at once, so that none sees the writes of another as foreign.
  // Only a failure that may pass is returned. `timeout` applies to each request.
  Status ReopenFile(InodeId inode, Duration timeout);
  // If it returns any attempt, EndAttempts must follow.
  Result<std::vector<Attempt>> BeginAttempts(InodeId inode, Deadline deadline);
  // Sets `reopened`, `refusal` or both, unless it fails.
  Status Try(Attempt& attempt, Duration timeout);
  void EndAttempts(InodeId inode, const std::vector<Attempt>& attempts, bool decided);
  void ReopenAll();

  const MountParts& mount_;
  FileOperations& operations_;
  const LockManager& locks_;
  std::atomic<bool> stopped_{false};
  std::atomic<bool> has_lost_session_{false};  // Until then, a lookup needs no lock.

  mutable absl::Mutex mu_;
  std::map<Key, Descriptor> descriptors_ ABSL_GUARDED_BY(mu_);
  std::vector<LostSession> lost_sessions_ ABSL_GUARDED_BY(mu_);  // The oldest comes first.
  ptrdiff_t lost_before_recovery_ ABSL_GUARDED_BY(mu_) = 0;      // So many of them.
  absl::flat_hash_set<InodeId> reopening_ ABSL_GUARDED_BY(mu_);
  ThreadPool pool_{"client-reopen", 1};
};

}  // namespace cairn::client
