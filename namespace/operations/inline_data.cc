#include "namespace/operations/inline_data.h"

#include <algorithm>

#include "common/cluster_version.h"
#include "namespace/operations/extenders.h"

namespace cairn {

namespace {

Status CheckWhole(const v1::CommitWriteRequest& request, const v1::InodeRecord& inode,
                  uint32_t cluster_version) {
  const uint64_t size_bytes = request.inline_data().size();
  const bool has_journals = cluster_version >= kFewerCommitsClusterVersion;
  if (size_bytes > (has_journals ? kMaxInlineJournalBytes : kMaxInlineBytes)) {
    return Status::Error(ErrorCode::kTooLarge, "{} bytes exceed the inline data limit of inode {}",
                         size_bytes, request.inode());
  }
  const bool whole = size_bytes != 0 && size_bytes == request.end() && request.runs().empty();
  if (whole) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument,
                       "{} bytes of inline data do not cover all of inode {}", size_bytes,
                       inode.attributes().inode());
}

bool ReplacesWhatWasKnown(const v1::CommitWriteRequest& request, const v1::InodeRecord& inode) {
  if (request.inline_version() == 0) return inode.attributes().size() == 0;
  return IsInline(inode) && request.inline_version() == inode.attributes().version() &&
         request.end() >= inode.attributes().size();
}

}  // namespace

Status TakeInlineData(const v1::CommitWriteRequest& request, v1::InodeRecord& inode,
                      MetadataTransaction& txn) {
  RETURN_IF_ERROR(CheckWhole(request, inode, txn.state().cluster_version()));
  v1::FileMap& file = *inode.mutable_file();
  const bool had_chunks = !file.runs().empty() || file.generation() != 0;
  if (had_chunks || !ReplacesWhatWasKnown(request, inode)) {
    return Status::Error(ErrorCode::kStaleGeneration, "the contents of inode {} have changed",
                         request.inode());
  }
  ASSIGN_OR_RETURN(const bool others, MayHaveStrays(InodeId(request.inode()),
                                                    SessionId(request.id().session()), txn));
  if (others) {
    return Status::Error(ErrorCode::kWouldBlock, "inode {} may have chunk writes in progress",
                         request.inode());
  }
  file.set_inline_data(request.inline_data());
  return OkStatus();
}

Status LeaveInode(const v1::CommitWriteRequest& request, v1::InodeRecord& inode) {
  if (!IsInline(inode) && request.inline_version() == 0) return OkStatus();
  if (request.inline_version() != inode.attributes().version()) {
    return Status::Error(ErrorCode::kStaleGeneration, "the contents of inode {} have changed",
                         request.inode());
  }
  inode.mutable_file()->clear_inline_data();
  return OkStatus();
}

Result<bool> MayHaveStrays(InodeId inode, SessionId except, const MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const auto trim, txn.Get(schema::TrimKey(inode)));
  if (trim) return true;
  ASSIGN_OR_RETURN(const auto extend, LoadRow<v1::ExtendRecord>(txn, schema::ExtendKey(inode)));
  if (!extend || extend->runs().empty()) return false;  // a writer who has announced no chunk yet
  const auto& sessions = extend->sessions();
  return std::any_of(sessions.begin(), sessions.end(),
                     [except](uint64_t session) { return session != except.value; });
}

}  // namespace cairn
