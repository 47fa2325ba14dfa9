#include <algorithm>

#include "common/cluster_version.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/extenders.h"
#include "namespace/operations/file_cuts.h"
#include "namespace/operations/inline_data.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/sparse_chunks.h"
#include "namespace/operations/xattrs.h"
#include "namespace/runs.h"
#include "namespace/times.h"
#include "namespace/uncommitted.h"
#include "permissions/access.h"

namespace cairn {

namespace {

Status CheckRequest(const v1::CommitWriteRequest& request, const v1::InodeRecord& inode) {
  if (request.generation() > inode.file().generation()) {
    return Status::Error(ErrorCode::kInvalidArgument, "inode {} has no generation {} yet",
                         request.inode(), request.generation());
  }
  if (request.end() > MaxFileSize(inode.file().layout().chunk_size())) {
    return Status::Error(ErrorCode::kFileTooBig, "{} bytes exceed the maximum file size",
                         request.end());
  }
  if (request.runs_size() > kMaxRuns || request.present_size() > kMaxRuns) {
    return Status(ErrorCode::kTooLarge, "too many chunk ranges in one request");
  }
  uint64_t last_end = 0;
  for (const v1::ChunkRun& run : request.runs()) {
    RETURN_IF_ERROR(CheckRun(run));
    if (run.first() < last_end) {
      return Status(ErrorCode::kInvalidArgument, "the chunk ranges are out of order");
    }
    last_end = uint64_t{run.first()} + run.count();
  }
  RETURN_IF_ERROR(CheckTime(request.access_time()));
  return CheckTime(request.modify_time());
}

// A program that was changed lends nobody rights any more. True if it did.
Result<bool> TakeLentRights(const v1::CommitWriteRequest& request, v1::InodeRecord& inode,
                            MetadataTransaction& txn) {
  v1::Attributes& attributes = *inode.mutable_attributes();
  const uint32_t stripped = WithoutSetId(attributes.mode());
  const bool strips = request.clear_set_id() && stripped != attributes.mode();
  if (strips) attributes.set_mode(stripped);
  const bool wrote =
      request.has_modify_time() || request.has_inline_data() || !request.runs().empty();
  if (!wrote) return strips;
  ASSIGN_OR_RETURN(const bool dropped, DropCapability(inode, txn));
  return strips || dropped;
}

// Adds what lies below `limit_bytes`. True if chunks were new.
bool AddWritten(const v1::CommitWriteRequest& request, uint64_t limit_bytes, v1::FileMap& file) {
  const uint32_t chunk_size = file.layout().chunk_size();
  const uint64_t limit = limit_bytes / chunk_size + (limit_bytes % chunk_size != 0 ? 1 : 0);
  ChunkRuns written;
  for (const v1::ChunkRun& run : request.runs()) {
    if (run.first() >= limit) continue;
    v1::ChunkRun& below = *written.Add();
    below.set_first(run.first());
    below.set_count(static_cast<uint32_t>(std::min<uint64_t>(run.count(), limit - run.first())));
  }
  return AddRuns(*file.mutable_runs(), written);
}

// The holders of ranges commit in any order, so that neither the time nor the room may go back.
v1::CommitWriteRequest MergedWithOthers(v1::CommitWriteRequest request,
                                        const v1::InodeRecord& inode) {
  const v1::Attributes& attributes = inode.attributes();
  if (request.has_modify_time() && IsOvertaken(request.modify_time(), attributes)) {
    *request.mutable_modify_time() = attributes.modify_time();
  }
  for (v1::SparseChunk& chunk : *request.mutable_present()) {
    const uint32_t counted = CountedBlocks(inode.file(), chunk.index(), attributes.size());
    chunk.set_blocks(std::max(chunk.blocks(), counted));
  }
  return request;
}

// Returns whether the file was cut.
Result<bool> EndIntentIfLast(const v1::CommitWriteRequest& request, v1::InodeRecord& inode,
                             MetadataTransaction& txn) {
  if (!request.last()) return false;
  const SessionId session(request.id().session());
  if (request.has_failed_end() && txn.state().cluster_version() >= kSharedHostsClusterVersion)
    return RemoveFailedExtender(session, request.failed_end(), inode, txn);
  return RemoveExtender(session, inode, txn, request.keeps_open());
}

Result<v1::Outcome> TakeWrites(const v1::Command& command, const v1::CommitWriteRequest& request,
                               v1::InodeRecord& inode, MetadataTransaction& txn) {
  v1::Outcome outcome;
  outcome.set_inode(request.inode());

  // What was cut off after it was written stays cut off. Inline data comes after every cut.
  std::optional<uint64_t> limit = std::max(kMaxInlineBytes, request.inline_data().size());
  if (request.has_inline_data()) {
    RETURN_IF_ERROR(TakeInlineData(request, inode, txn));
  } else {
    limit = SmallestCutSince(inode, request.generation());
  }
  if (!limit) {
    return Fail(ErrorCode::kStaleGeneration,
                "inode {} was truncated too many times since generation {}", request.inode(),
                request.generation());
  }
  v1::Attributes& attributes = *inode.mutable_attributes();
  if (!request.runs().empty()) RETURN_IF_ERROR(LeaveInode(request, inode));
  const bool added =
      AddWritten(request, *limit, *inode.mutable_file()) || request.has_inline_data();
  if (inode.file().runs_size() > kMaxRuns) {
    return Fail(ErrorCode::kFileTooBig, "inode {} has more than {} holes", request.inode(),
                kMaxRuns);
  }
  const uint64_t end = std::min(request.end(), *limit);
  const bool grew = end > attributes.size();
  ASSIGN_OR_RETURN(const bool strips, TakeLentRights(request, inode, txn));
  const bool was_read = TakeAccessTime(request, attributes);
  if (grew) {
    GrowSparse(attributes.size(), end, *inode.mutable_file());
    txn.ChangeSize(inode, end);
  }
  const bool counted = TakePresent(request, *limit, attributes.size(), *inode.mutable_file());
  if (request.has_modify_time()) txn.NoteEvent(v1::CHANGE_MODIFIED, inode);
  ASSIGN_OR_RETURN(const bool cut, EndIntentIfLast(request, inode, txn));
  const bool lost = request.has_lost_writes() &&
                    (*limit > 0 || !WasEmptiedSince(inode, request.generation())) &&
                    txn.state().cluster_version() >= kDeletionsClusterVersion;
  if (lost) MarkIncomplete(inode);
  const bool changed = added || grew || counted || cut || strips || was_read || lost;
  if (!changed && !request.has_modify_time()) return outcome;

  // The change was the write, which may lie a while back, not this telling of it.
  if (strips) MarkChanged(inode, command.time());
  if (request.has_modify_time()) {
    *attributes.mutable_modify_time() = request.modify_time();
    if (IsLater(request.modify_time(), attributes.change_time())) {
      MarkChanged(inode, request.modify_time());
    }
  }
  txn.StoreInode(inode);
  return outcome;
}

}  // namespace

Result<v1::Outcome> CommitWrite(const v1::Command& command, MetadataTransaction& txn) {
  const v1::CommitWriteRequest& request = command.commit_write();
  if (TellsOnlyOfReading(request)) return NoteReading(request, txn);
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadRegularFile(txn, InodeId(request.inode())));
  RETURN_IF_ERROR(CheckNotLeaving(txn, inode));
  RETURN_IF_ERROR(CheckRequest(request, inode));
  if (request.defers_appends() && txn.state().cluster_version() >= kFewerCommitsClusterVersion) {
    const SessionId session(request.id().session());
    RETURN_IF_ERROR(AllowDeferredAppends(InodeId(request.inode()), session, txn));
  }
  if (!request.shared()) return TakeWrites(command, request, inode, txn);
  return TakeWrites(command, MergedWithOthers(request, inode), inode, txn);
}

}  // namespace cairn
