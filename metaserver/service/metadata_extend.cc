// Extend gives a session the right to write: a lease on the file or on a range of it (decisions
// 0011 and 0038), and chunks past its size (decision 0007).
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "common/cluster_version.h"
#include "metaserver/service/metadata_service.h"
#include "namespace/operations/inline_data.h"
#include "namespace/rows/rows.h"

namespace cairn {

namespace {

Status CheckWriteRange(const v1::ExtendRequest& request) {
  if (!request.has_range()) return OkStatus();
  const v1::WriteRange& range = request.range();
  const bool fits = range.end() <= static_cast<uint64_t>(std::numeric_limits<int64_t>::max());
  if (range.begin() < range.end() && fits && !request.has_chunks()) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "bytes {} to {} of inode {}", range.begin(),
                       range.end(), request.inode());
}

bool ClusterAllowsRanges(const ReadView& view) {
  const Result<v1::StateRecord> state = LoadState(view);
  return state && ClusterVersionFrom(state->cluster_version()) >= kWriteRangesClusterVersion;
}

// Only the holder of the whole file may replace inline data or move it into a chunk (rule L6).
bool MayBeShared(const ReadView& view, InodeId inode) {
  const Result<v1::InodeRecord> record = LoadInode(view, inode);
  return record && !IsInline(*record);
}

// A repeated request is not applied again, and its first try may have been for the whole file.
bool RowNamesSharer(const ReadView& view, InodeId inode, SessionId session) {
  const auto row = LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(inode));
  if (!row || !*row || !(*row)->shared()) return false;
  const auto& sessions = (*row)->sessions();
  return std::find(sessions.begin(), sessions.end(), session.value) != sessions.end();
}

}  // namespace

void MetadataService::Extend(Call<v1::ExtendRequest, v1::EntryResponse> call) {
  const v1::ExtendRequest& request = call.request();
  const SessionId session(request.id().session());
  const InodeId inode(request.inode());
  Status status = AdmitWriter(call.peer(), session, inode, request.token());
  if (status.ok()) status = CheckWriteRange(request);
  if (!status.ok()) return call.Fail(status);

  if (request.has_range() && request.holds_ranges()) {
    const std::optional<v1::WriteRange> range =
        leases_.TryAddRange(session, inode, request.range());
    if (range) return FinishExtend(call, range);
  }
  if (request.has_range() && ClusterAllowsRanges(*state_.View())) {
    return leases_.BeginWritingRange(
        session, inode, request.range(), [this, call, inode](const auto& change, bool shares) {
          const bool as_range = shares && MayBeShared(*state_.View(), inode);
          ProposeExtend(call, as_range ? ExtendGrant::kRange : ExtendGrant::kFile, change);
        });
  }
  if (request.chunks().count() > 0 && leases_.Shares(session, inode)) {
    return leases_.BeginCommit(session, inode, [this, call](const auto& change) {
      ProposeExtend(call, ExtendGrant::kOnlyChunks, change);
    });
  }
  // With chunks there are bytes that wait to get there.
  leases_.BeginWriting(session, inode, request.has_chunks(), [this, call](const auto& change) {
    ProposeExtend(call, ExtendGrant::kFile, change);
  });
}

void MetadataService::ProposeExtend(const Call<v1::ExtendRequest, v1::EntryResponse>& call,
                                    ExtendGrant grant, const LeaseTable::Change& change) {
  const SessionId session(call.request().id().session());
  const InodeId inode(call.request().inode());
  v1::Command command;
  v1::ExtendRequest& extend = *command.mutable_extend();
  extend = call.request();
  extend.clear_token();
  extend.clear_range();
  extend.clear_holds_ranges();
  // The row must name every holder of ranges to the next leader (rule M8).
  extend.set_shared(grant != ExtendGrant::kFile || leases_.CountSharers(inode, session) > 0);
  Propose(std::move(command), [this, call, grant, session, inode, change](const auto& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    if (outcome->inode() != inode.value) return call.Fail(AnotherRequest(call.request().id()));
    std::optional<v1::WriteRange> range;
    if (grant == ExtendGrant::kFile) leases_.MakeWriter(session, inode);
    if (grant == ExtendGrant::kRange && RowNamesSharer(*state_.View(), inode, session)) {
      range = leases_.MakeSharer(session, inode, call.request().range());
    }
    FinishExtend(call, range);
  });
}

void MetadataService::FinishExtend(const Call<v1::ExtendRequest, v1::EntryResponse>& call,
                                   const std::optional<v1::WriteRange>& range) {
  const v1::ExtendRequest& request = call.request();
  Result<v1::EntryResponse> entry =
      LeasedEntry(SessionId(request.id().session()), InodeId(request.inode()));
  if (entry && range) *entry->mutable_range() = *range;
  call.Finish(entry);
}

}  // namespace cairn
