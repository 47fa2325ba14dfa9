// Extend gives a session the right to write: a lease on the file or on a range of it (decisions
// 0011 and 0038), and chunks past its size (decision 0007). CommitWrite publishes what was written.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "common/cluster_version.h"
#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/apply/command_table.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/inline_data.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

using ExtendCall = PendingRequest<v1::ExtendRequest, v1::EntryResponse>;

enum class ExtendGrant { kFile, kRange, kOnlyChunks };

Status CheckWriteRange(const v1::ExtendRequest& request) {
  if (!request.has_range()) return OkStatus();
  const v1::WriteRange& range = request.range();
  const bool fits = range.end() <= static_cast<uint64_t>(std::numeric_limits<int64_t>::max());
  if (range.begin() < range.end() && fits && !request.has_chunks()) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "invalid byte range {} to {} of inode {}",
                       range.begin(), range.end(), request.inode());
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
  return row && *row && (*row)->shared() &&
         std::ranges::count((*row)->sessions(), session.value) > 0;
}

void FinishExtend(const HandlerParts& parts, const ExtendCall& call,
                  const std::optional<v1::WriteRange>& range) {
  Result<v1::EntryResponse> entry =
      parts.replies.LeasedEntry(call.session(), InodeId(call.request().inode()));
  if (entry && range) *entry->mutable_range() = *range;
  if (entry)
    parts.tokens.RefreshWriteToken(call.principal(), call.session(), call.request().token(),
                                   *entry);
  call.Finish(entry);
}

void ProposeExtend(const HandlerParts& parts, const ExtendCall& call, ExtendGrant grant,
                   LeaseTable::Change change) {
  const SessionId session = call.session();
  const InodeId inode(call.request().inode());
  v1::Command command = CommandOf(call.request());
  v1::ExtendRequest& extend = *command.mutable_extend();
  extend.clear_range();
  extend.clear_holds_ranges();
  // The row must name every holder of ranges to the next leader (rule M8).
  extend.set_shared(grant != ExtendGrant::kFile || parts.leases.CountSharers(inode, session) > 0);
  const auto reply = [=, &parts](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    if (outcome->inode() != inode.value) return call.Fail(AnotherRequest(call.request().id()));
    std::optional<v1::WriteRange> range;
    if (grant == ExtendGrant::kFile) parts.leases.MakeWriter(session, inode);
    if (grant == ExtendGrant::kRange && RowNamesSharer(*parts.state.View(), inode, session)) {
      range = parts.leases.MakeSharer(session, inode, call.request().range());
    }
    FinishExtend(parts, call, range);
  };
  parts.proposer.Propose(std::move(command), reply, std::move(change));
}

void HandleExtend(const HandlerParts& parts, const ExtendCall& call) {
  const v1::ExtendRequest& request = call.request();
  const SessionId session = call.session();
  const InodeId inode(request.inode());
  Status status = parts.authorizer.CheckWriter(call.principal(), session, inode, request.token());
  if (status.ok()) status = CheckWriteRange(request);
  // A request for chunks has bytes that are accepted already (rule Q2).
  if (status.ok() && !request.has_chunks()) status = parts.quotas.AdmitWriter(session, inode);
  if (!status.ok()) return call.Fail(status);

  if (request.has_range() && request.holds_ranges()) {
    const auto range = parts.leases.TryAddRange(session, inode, request.range());
    if (range) return FinishExtend(parts, call, range);
  }
  if (request.has_range() && ClusterAllowsRanges(*parts.state.View())) {
    const auto propose = [&parts, call, inode](LeaseTable::Change change, bool shares) {
      const bool as_range = shares && MayBeShared(*parts.state.View(), inode);
      ProposeExtend(parts, call, as_range ? ExtendGrant::kRange : ExtendGrant::kFile,
                    std::move(change));
    };
    return parts.leases.BeginWritingRange(session, inode, request.range(), propose);
  }
  if (request.chunks().count() > 0 && parts.leases.Shares(session, inode)) {
    return parts.leases.BeginCommit(session, inode, [&parts, call](auto change) {
      ProposeExtend(parts, call, ExtendGrant::kOnlyChunks, std::move(change));
    });
  }
  // A request for chunks has bytes that wait for them.
  parts.leases.BeginWriting(session, inode, request.has_chunks(), [&parts, call](auto change) {
    ProposeExtend(parts, call, ExtendGrant::kFile, std::move(change));
  });
}

// Without its lease the mount accepts no more writes, so write(2) itself returns the error.
void RecallIfFull(const HandlerParts& parts, SessionId session, InodeId inode) {
  parts.quotas.AfterCommit(session, inode);
  if (parts.state.AdmitsNewWrites()) return;
  parts.leases.AskWriter(SessionId(), inode, /*settle=*/true, [](const v1::RecallAnswer&) {});
}

void HandleCommitWrite(const HandlerParts& parts,
                       const PendingRequest<v1::CommitWriteRequest, v1::EntryResponse>& call) {
  const v1::CommitWriteRequest& request = call.request();
  const SessionId session = call.session();
  const InodeId inode(request.inode());
  // A snapshot keeps no access times, and the pipeline has refused all else.
  if (IsInSnapshot(inode)) return call.Finish(parts.replies.LeasedEntry(session, inode));
  v1::Command command = CommandOf(request);
  command.mutable_commit_write()->set_shared(parts.leases.Shares(session, inode));
  const auto reply = [=, &parts](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    if (call.request().last()) parts.leases.StopWriting(session, inode);
    if (!TellsOnlyOfReading(call.request())) RecallIfFull(parts, session, inode);
    call.Finish(CheckEntryIsOf(inode, call.request().id(),
                               parts.replies.LeasedEntry(session, InodeId(outcome->inode()))));
  };
  // Others need not hear of a read before it counts.
  if (TellsOnlyOfReading(request)) return parts.proposer.Propose(std::move(command), reply);
  const Status writes =
      parts.authorizer.CheckWriter(call.principal(), session, inode, request.token());
  if (!writes.ok()) return call.Fail(writes);
  parts.leases.BeginCommit(session, inode,
                           [&parts, command = std::move(command), reply](auto change) mutable {
                             parts.proposer.Propose(std::move(command), reply, std::move(change));
                           });
}

using CommitWritesCall = PendingRequest<v1::CommitWritesRequest, v1::CommitWritesResponse>;

// Checks each commit as if it had come alone.
Result<v1::Command> AuthorizeCommits(const HandlerParts& parts, const CommitWritesCall& call) {
  if (call.request().commits_size() > kMaxBatchedCommits) {
    return Fail(ErrorCode::kTooLarge, "too many commits in one request: {} (limit {})",
                call.request().commits_size(), kMaxBatchedCommits);
  }
  v1::Command command;
  *command.mutable_commit_writes() = call.request();
  for (v1::CommitWriteRequest& commit : *command.mutable_commit_writes()->mutable_commits()) {
    if (!commit.has_inline_data() || commit.shared())
      return Fail(ErrorCode::kInvalidArgument, "only inline data can be committed in a batch");
    *commit.mutable_id() = call.request().id();
    RETURN_IF_ERROR(parts.authorizer.Authorize(call.peer(), Effect::kWrite, commit));
    RETURN_IF_ERROR(parts.authorizer.CheckWriter(call.principal(), call.session(),
                                                 InodeId(commit.inode()), commit.token()));
    commit.clear_id();
    commit.clear_token();
  }
  return command;
}

void FinishCommitWrites(const HandlerParts& parts, const CommitWritesCall& call) {
  v1::CommitWritesResponse response;
  for (const v1::CommitWriteRequest& commit : call.request().commits()) {
    const InodeId inode(commit.inode());
    if (commit.last()) parts.leases.StopWriting(call.session(), inode);
    RecallIfFull(parts, call.session(), inode);
    Result<v1::EntryResponse> entry = parts.replies.LeasedEntry(call.session(), inode);
    if (!entry && entry.error().code() != ErrorCode::kStaleHandle) return call.Fail(entry.error());
    *response.add_entries() = std::move(entry).value_or(v1::EntryResponse());
  }
  call.Reply(response);
}

// A writer's change waits for no recall (rule L4), so no file of the batch can delay the others.
void HandleCommitWrites(const HandlerParts& parts, const CommitWritesCall& call) {
  Result<v1::Command> command = AuthorizeCommits(parts, call);
  if (!command) return call.Fail(command.error());
  const SessionId session = call.session();
  std::vector<InodeId> inodes;
  for (const auto& commit : call.request().commits()) inodes.emplace_back(commit.inode());
  const auto is_leased = [&](InodeId inode) {
    return parts.leases.Writes(session, inode) && !parts.leases.Shares(session, inode);
  };
  if (!std::ranges::all_of(inodes, is_leased)) {
    if (!HasReply(*parts.state.View(), *command))
      return call.Fail({ErrorCode::kWouldBlock, "the batch needs the write leases of its files"});
    inodes.clear();  // The log answers a retry.
  }
  const auto reply = [&parts, call](const Result<v1::Outcome>& outcome) {
    outcome ? FinishCommitWrites(parts, call) : call.Fail(outcome.error());
  };
  parts.leases.BeginChange(session, std::move(inodes),
                           [&parts, command = *std::move(command), reply](auto change) mutable {
                             parts.proposer.Propose(std::move(command), reply, std::move(change));
                           });
}

}  // namespace

void RegisterWriteHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_EXTEND, Effect::kWrite, HandleExtend);
  pipeline.Serve(v1::METADATA_COMMIT_WRITE, Effect::kWrite, HandleCommitWrite);
  pipeline.Serve(v1::METADATA_COMMIT_WRITES, Effect::kWrite, HandleCommitWrites);
}

}  // namespace cairn
