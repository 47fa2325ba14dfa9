// The files that this mount has open at the metaserver, and a record of those it closed lately.
//
// A file is active while it has handles or uncommitted writes. After that it is idle if it is under
// lease and the leader knows that it is open, so that the next open costs no round trip. Otherwise
// it is closed.
#pragma once

#include <list>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/node_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/cache_limits.h"
#include "client/file_state.h"
#include "client/metadata/session.h"
#include "client/page_versions.h"
#include "client/unsynced_files.h"

namespace cairn::client {

// Thread-safe. Its lock comes before that of a FileWriter.
class FileTable {
 public:
  FileTable(const WriteContext& write, const ReadContext& read, Session* session,
            MetadataCache* leases, UnsyncedFiles* unsynced, const CacheLimits& limits);

  // Adds a handle to a file that was just opened under `session`. Returns kBusy if this mount has
  // changed the file since the entry was made, kIoError if a later session has opened it, and
  // kCorruption if the entry has no usable map.
  Result<FileStatePtr> Acquire(const v1::EntryResponse& entry, SessionId session);
  // Adds a handle to a file that is open already and has the tokens for `flags`, or returns null.
  FileStatePtr Reopen(InodeId inode, SessionId session, int flags);
  // Returns a state of the session kBeforeCrash, which has no handle yet and is not in the table.
  FileStatePtr MakeDetached(const v1::SavedFile& saved) const;
  // Returns null unless the file is active or idle.
  FileStatePtr Find(InodeId inode) const;
  std::vector<FileStatePtr> All() const;
  std::vector<FileStatePtr> Active() const;
  std::vector<std::shared_ptr<FileWriter>> Dirty() const;
  std::vector<InodeId> OpenForWriting(size_t most) const;

  // Returns whether it closed the file. With `by_caller` no Close is sent, because the caller's
  // next request says so (OpenRegistry::CloseAlone).
  bool CloseIfIdle(InodeId inode, bool by_caller = false);
  // Nobody recalls such files, so they would stay open after another mount has removed them.
  void CloseIdleWithoutLease();
  // This mount has removed the file's last name, so its bytes need not reach a disk any more.
  void OnUnlinked(InodeId inode);
  // The file is being rewritten, so no call on it fails for the loss of its former contents.
  void OnEmptied(InodeId inode);
  // Forgets a file that has no name and that nobody holds open.
  void OnRemoved(InodeId inode);

  // Every reply with attributes passes through here, so that a late one never hides this mount's
  // writes.
  FileWriter::Reconciled Reconcile(v1::EntryResponse& entry) const;
  // Returns whether every write is committed and every loss is reported.
  bool IsSettled() const;
  Status TakeUnreportedError(InodeId inode);

 private:
  struct IdleFile {
    FileStatePtr file;
    std::list<InodeId>::iterator position;
  };
  struct ClosedFile {
    uint64_t version = 0;
    std::string attributes;  // Serialized, they take a third of the memory.
    UnsyncedChunks unsynced;
    Status unreported_error;
    SessionId session;  // The attributes may have been lost with it.
    std::list<InodeId>::iterator position;
  };

  void OnMaybeIdle(FileState& file);
  FileStatePtr FindLocked(InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool MayStayOpen(InodeId inode, const FileWriter::IdleState& state) const;
  void MakeActive(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void MakeIdle(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void MakeClosed(FileState& file, FileWriter::IdleState state) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Restore(FileState& file) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void PassErrorOn(InodeId inode, const Status& error) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ForgetClosed(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const FileContext context_;
  Session* const session_;
  MetadataCache* const leases_;
  UnsyncedFiles* const unsynced_;
  const CacheLimits limits_;

  mutable absl::Mutex mu_;
  PageVersions page_versions_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, FileStatePtr> active_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, IdleFile> idle_ ABSL_GUARDED_BY(mu_);
  // At its limit, a flat table would be half empty.
  absl::node_hash_map<InodeId, ClosedFile> closed_ ABSL_GUARDED_BY(mu_);
  // The oldest entries come first.
  std::list<InodeId> idle_order_ ABSL_GUARDED_BY(mu_);
  std::list<InodeId> closed_order_ ABSL_GUARDED_BY(mu_);
  size_t closed_with_error_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn::client
