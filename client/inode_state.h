// What a mount knows of one file that it has open, or holds unwritten bytes of. Shared by all its
// handles.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/chunk.pb.h"
#include "cairn/v1/metadata.pb.h"
#include "client/extension.h"
#include "client/file_tokens.h"
#include "client/read_cache.h"
#include "client/small_writes.h"
#include "client/stored_bytes.h"
#include "client/unsynced_chunks.h"
#include "client/write_buffer.h"
#include "common/clock.h"
#include "common/ids.h"
#include "namespace/run_set.h"

namespace cairn::client {

// Written and acknowledged by chunkservers, or to go into the inode, but not yet told to the
// metaserver.
struct Uncommitted {
  uint64_t end = 0;
  RunSet runs;
  PresentBlocks present;
  SmallWrites small;       // only here until the commit is taken
  uint64_t charge = 0;     // of the budget, for `small`
  uint64_t first_write = kNoWrite;  // kNoWrite: nothing
  uint64_t last_write = 0;
  std::optional<WallTime> modify_time;  // these two only in a CommitWrite that is on its way
  bool clear_set_id = false;

  bool any() const { return first_write != kNoWrite; }
  // Takes in the bytes of `other`, which were acknowledged later.
  void Add(const Uncommitted& other);
  // The file was cut to `length` after these bytes were written. What goes into the inode goes
  // there after the cut.
  void CutAt(uint64_t length, uint32_t chunk_size);
};

// All fields are guarded by `mu`, which is acquired after InodeTable::mu_. Only leaves (the
// executor's, the budget's) are acquired while it is held, and no call is made.
struct InodeState {
  InodeState(InodeId inode, SessionId opened_under) : id(inode), session(opened_under) {}

  const InodeId id;
  const SessionId session;  // when it is no longer the mount's, everything here answers kIoError

  mutable absl::Mutex mu;
  uint64_t handles ABSL_GUARDED_BY(mu) = 0;
  bool retired ABSL_GUARDED_BY(mu) = false;  // out of the table: look it up again

  // As the metaserver last said.
  v1::Attributes attributes ABSL_GUARDED_BY(mu);
  v1::FileMap file ABSL_GUARDED_BY(mu);
  RunSet runs ABSL_GUARDED_BY(mu);             // of `file`
  bool is_behind ABSL_GUARDED_BY(mu) = false;  // a listing told of a change, but not of contents
  uint64_t cached_version ABSL_GUARDED_BY(mu) = 0;  // what kernel pages of this file are right for
  // So often others may have changed what the kernel has in its pages, and up to which of these
  // times it has forgotten them.
  uint64_t pages_outdated ABSL_GUARDED_BY(mu) = 0;
  uint64_t pages_forgotten ABSL_GUARDED_BY(mu) = 0;
  bool forgetting_pages ABSL_GUARDED_BY(mu) = false;  // in the background
  // The lease is being given back, and what the kernel has not written yet goes out first: that
  // needs none (rule L4).
  bool takes_pages ABSL_GUARDED_BY(mu) = false;
  int lease_waits ABSL_GUARDED_BY(mu) = 0;  // calls that others may have to let go for

  // Write-behind.
  WriteBuffer buffer ABSL_GUARDED_BY(mu);
  Extension extension ABSL_GUARDED_BY(mu);  // frames that wait in it count as under way
  uint64_t last_write ABSL_GUARDED_BY(mu) = 0;      // number of the newest write
  uint64_t flush_up_to ABSL_GUARDED_BY(mu) = 0;     // writes of at most this number are to go out
  uint64_t round_end ABSL_GUARDED_BY(mu) = 0;       // once these are settled a commit is due
  WallTime modify_time ABSL_GUARDED_BY(mu);         // of the newest write
  bool modify_pending ABSL_GUARDED_BY(mu) = false;  // and no explicit time came after it
  bool clear_set_id ABSL_GUARDED_BY(mu) = false;    // with the next commit
  Uncommitted uncommitted ABSL_GUARDED_BY(mu);
  // What an earlier commit left out, or brought in vain: the end of the round may show all of it.
  Uncommitted postponed ABSL_GUARDED_BY(mu);
  Uncommitted committing ABSL_GUARDED_BY(mu);       // in the CommitWrite that is on its way
  bool commit_under_way ABSL_GUARDED_BY(mu) = false;
  Status commit_error ABSL_GUARDED_BY(mu);          // of the last commit, which is tried again
  uint64_t failed_commits ABSL_GUARDED_BY(mu) = 0;
  bool by_chunks ABSL_GUARDED_BY(mu) = false;  // nothing more is to go into the inode
  bool closing ABSL_GUARDED_BY(mu) = false;    // the only handle is, as far as one can tell
  int commit_holds ABSL_GUARDED_BY(mu) = 0;  // a change of attributes that commits must not pass
  bool size_changing ABSL_GUARDED_BY(mu) = false;   // a truncate: new writes wait
  // Number of a change of a range that goes past the buffer (FileRanges); kNoWrite: none does.
  uint64_t range_write ABSL_GUARDED_BY(mu) = kNoWrite;
  bool timer_armed ABSL_GUARDED_BY(mu) = false;
  BootTime progress ABSL_GUARDED_BY(mu);  // when a server last acknowledged something of it
  UnsyncedChunks unsynced ABSL_GUARDED_BY(mu);  // acknowledged, and in no Sync that succeeded
  bool sync_under_way ABSL_GUARDED_BY(mu) = false;  // with chunks that are not in `unsynced`

  // Told once to each handle that was open when it happened, or that is opened before anybody was
  // told.
  Status error ABSL_GUARDED_BY(mu);
  uint64_t errors ABSL_GUARDED_BY(mu) = 0;
  bool error_untold ABSL_GUARDED_BY(mu) = false;

  ReadCache cache ABSL_GUARDED_BY(mu);
  FileTokens tokens ABSL_GUARDED_BY(mu);

  // Takes in an answer unless a newer one is known, or it leaves out the map.
  void Learn(const v1::EntryResponse& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu);
  // As Learn, for the answer to a change of our own: kernel pages stay right if nobody else's
  // change came between.
  void LearnOwnChange(const v1::EntryResponse& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu);
  // `from`: the version up to which this mount knows all changes.
  void TakeIn(const v1::EntryResponse& entry, uint64_t from) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu);
  void Failed(const Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu);

  uint64_t Size() const ABSL_SHARED_LOCKS_REQUIRED(mu);
  uint64_t UntoldEnd() const ABSL_SHARED_LOCKS_REQUIRED(mu);
  bool Clean() const ABSL_SHARED_LOCKS_REQUIRED(mu);  // nothing to flush, nothing to commit
  bool Settled(uint64_t write) const ABSL_SHARED_LOCKS_REQUIRED(mu);    // acknowledged or failed
  bool Committed(uint64_t write) const ABSL_SHARED_LOCKS_REQUIRED(mu);  // and told, or lost
  // A round goes out and is told as it was when it began: one that has not ended is not made
  // longer, or a steady writer would never be committed.
  void BeginRound() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu);
  bool CommitIsDue() const ABSL_SHARED_LOCKS_REQUIRED(mu);
  // Rule L6. Some of the contents are in the inode, or are to go there.
  bool InInode() const ABSL_SHARED_LOCKS_REQUIRED(mu);
  // The whole file fits into the inode, and as far as is known nothing of it is in chunks.
  bool FitsInode() const ABSL_SHARED_LOCKS_REQUIRED(mu);
  // It no longer does: no frame may go before its contents are in chunks.
  bool MustLeaveInode() const ABSL_SHARED_LOCKS_REQUIRED(mu) { return InInode() && !FitsInode(); }
  bool LeaveIsDue() const ABSL_SHARED_LOCKS_REQUIRED(mu);
  // What the inode holds or is to get of [begin, end), in the order in which it lies over the rest.
  std::vector<WriteBuffer::Slice> SmallContents(uint64_t begin, uint64_t end) const
      ABSL_SHARED_LOCKS_REQUIRED(mu);
  // Whether chunk `index` surely exists (kHolds), may (kMay: bytes are on their way), or is a hole.
  enum class Presence { kHole, kMay, kHolds };
  Presence PresenceOf(uint64_t index) const ABSL_SHARED_LOCKS_REQUIRED(mu);
  // Bytes of chunk `index` up to `end` lie past the size, and that was not announced (rule L5).
  bool MustAnnounce(uint32_t index, uint64_t end) const ABSL_SHARED_LOCKS_REQUIRED(mu);
  // `told` with what this mount has not told yet laid over it.
  v1::Attributes Overlaid(const v1::Attributes& told) const ABSL_SHARED_LOCKS_REQUIRED(mu);
  v1::Attributes Overlaid() const ABSL_SHARED_LOCKS_REQUIRED(mu) { return Overlaid(attributes); }
  uint64_t HeldBytes() const ABSL_SHARED_LOCKS_REQUIRED(mu);  // for st_blocks
  // Takes from `written`, which was sent under `generation`, what cuts that came since took away.
  void ClipToCutsSince(uint64_t generation, Uncommitted& written) const
      ABSL_SHARED_LOCKS_REQUIRED(mu);
  // Group and epoch are left open.
  v1::ChunkAddress AddressOf(uint32_t index, TokenUse use) const ABSL_SHARED_LOCKS_REQUIRED(mu);
};

using InodeStatePtr = std::shared_ptr<InodeState>;

// While it lives a call waits for others to let go of the file, maybe with pages of it locked: no
// recall may wait for the kernel then (rule L4).
class WaitForLease {
 public:
  explicit WaitForLease(InodeState& state) : state_(state) { Count(1); }
  ~WaitForLease() { Count(-1); }
  WaitForLease(const WaitForLease&) = delete;
  WaitForLease& operator=(const WaitForLease&) = delete;

 private:
  void Count(int change) {
    absl::MutexLock lock(&state_.mu);
    state_.lease_waits += change;
  }
  InodeState& state_;
};

}  // namespace cairn::client
