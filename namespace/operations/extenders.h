// Which sessions write past the committed size of a file (rule L5). What they wrote there is
// provisional: when they are gone before they committed it, the file is cut at its size, so that it
// never shows when somebody else makes the file longer. Pure.
#pragma once

#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "namespace/rows/transaction.h"
#include "namespace/runs.h"

namespace cairn {

// A row remembers so many runs; more gaps than that are filled: chunks that were never written cost
// the trimmer a look.
inline constexpr int kMaxExtendRuns = 64;
// No session has this id, so it stands for a writer that is gone.
inline constexpr SessionId kGoneSession{UINT64_MAX};

// `session` may write chunks [first, first + count) past the size; none of them: only within it.
// `shared`: every session of the row may hold ranges from now on (rule L15).
Status AddExtender(InodeId inode, SessionId session, const v1::ChunkRun& chunks,
                   MetadataTransaction& txn, bool shared = false);

// All that `session` wrote past the size is committed. True: that left nobody but sessions that are
// gone, so `inode` was cut and has to be stored. Unless the session `keeps_open` the file, it
// counts as written when no living writer is left.
Result<bool> RemoveExtender(SessionId session, v1::InodeRecord& inode, MetadataTransaction& txn,
                            bool keeps_open = false);

// The same after failed writes, which may be stored past the size. They are cut like those of a
// session that is gone. The file counts as abandoned if it is shorter than `failed_end`.
Result<bool> RemoveFailedExtender(SessionId session, uint64_t failed_end, v1::InodeRecord& inode,
                                  MetadataTransaction& txn);

// If nobody but sessions that are gone wrote past the size, cuts the file there (true: `inode` has
// to be stored). While a living one does the cut waits for it, or what was acknowledged to that one
// and is not committed would be lost (decision 0007). kBusy: too many cuts wait to be trimmed, and
// nothing was changed.
Result<bool> CutForTheGone(v1::InodeRecord& inode, MetadataTransaction& txn);

// Synced appends (decision 0067).

// From now on the file's writer may leave the size of a synced append in the last chunk.
Status AllowDeferredAppends(InodeId inode, SessionId session, MetadataTransaction& txn);
// `session` has ended. If it may have left such a size, the cut waits for EndAppendRecovery.
Status BeginAppendRecovery(InodeId inode, SessionId session, MetadataTransaction& txn);
Status EndAppendRecovery(InodeId inode, MetadataTransaction& txn);
Result<bool> AwaitsAppendRecovery(const ReadView& view, InodeId inode, SessionId session);
// Returns the ended session whose appends the file awaits, or 0.
Result<SessionId> FindRecoveringSession(const ReadView& view, InodeId inode);

// Records that the file has lost writes (decision 0062). A removed one keeps the mark when it is
// restored from the trash.
void MarkIncomplete(v1::InodeRecord& file);

// The chunks past the size that somebody may have written.
Result<ChunkRuns> ChunksOfExtenders(InodeId inode, const MetadataTransaction& txn);

}  // namespace cairn
