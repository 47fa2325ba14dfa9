// The requests about the attributes of one inode, and about access times.
#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "metaserver/api/metadata/pipeline.h"
#include "namespace/operations/access_time.h"
#include "permissions/access.h"

namespace cairn {
namespace {

using SetAttributesCall = PendingRequest<v1::SetAttributesRequest, v1::EntryResponse>;

void HandleGetAttributes(const HandlerParts& parts,
                         const PendingRequest<v1::GetAttributesRequest, v1::EntryResponse>& call) {
  const v1::GetAttributesRequest& request = call.request();
  const InodeId inode(request.inode());
  if (request.to_read()) {
    const auto reply = [&parts, call, inode](const auto&) {
      Result<v1::EntryResponse> entry = parts.replies.LeasedEntry(call.session(), inode);
      if (entry && call.request().wants_sync_token())
        parts.tokens.AddSyncToken(call.session(), *entry);
      call.Finish(entry);
    };
    return parts.leases.AskWriter(call.session(), inode, /*settle=*/true, reply);
  }
  Result<v1::EntryResponse> entry = parts.replies.LeasedEntry(call.session(), inode);
  if (!entry) {
    auto removed = parts.replies.AttributesOf(*parts.state.View(), call.principal(), inode);
    if (!removed || removed->links() > 0) return call.Fail(entry.error());
    v1::EntryResponse response;
    *response.mutable_attributes() = *std::move(removed);
    return call.Reply(response);
  }
  if (request.for_lookup() && parts.keeper.recovering().IsUnavailable(inode))
    return call.Reply(*entry);
  if (request.wants_token()) {
    parts.tokens.AddReadToken(call.principal(), call.session(), request.caller(), *entry);
  }
  parts.replies.AsWritten(call.session(), *std::move(entry),
                          [call](const auto& written) { call.Finish(written); });
}

// A session that has cut its open file goes on writing under the new generation. The right to write
// is checked once more, because the outcome may be that of another request with the same number.
Result<v1::EntryResponse> WithCutToken(const HandlerParts& parts, const SetAttributesCall& call,
                                       Result<v1::EntryResponse> entry) {
  const v1::SetAttributesRequest& request = call.request();
  const bool cut = entry && request.has_size() && entry->attributes().inode() == request.inode();
  if (!cut || !parts.sessions.MayHold(call.session(), InodeId(request.inode()))) return entry;
  const bool may_write = !call.principal().is_local_user() ||
                         CheckAccess(entry->attributes(), request.caller(), kMayWrite).ok();
  if (!may_write) return entry;
  return parts.tokens.WithToken(call.principal(), call.session(), O_WRONLY, std::move(entry));
}

void HandleSetAttributes(const HandlerParts& parts, const SetAttributesCall& call) {
  parts.replies.ChangeEntry(call.session(), CommandOf(call.request()), [&parts, call](auto entry) {
    call.Finish(WithCutToken(parts, call, std::move(entry)));
  });
}

void HandleCheckAccess(
    const HandlerParts& parts,
    const PendingRequest<v1::CheckAccessRequest, v1::CheckAccessResponse>& call) {
  const v1::CheckAccessRequest& request = call.request();
  const Result<v1::Attributes> attributes =
      parts.replies.AttributesOf(*parts.state.View(), call.principal(), InodeId(request.inode()));
  if (!attributes) return call.Fail(attributes.error());
  const Status status = CheckAccess(*attributes, request.caller(), request.mask() & 7);
  status.ok() ? call.Reply({}) : call.Fail(status);
}

// It recalls no lease, because others need not hear of a read before it counts.
void HandleCommitAccessTimes(
    const HandlerParts& parts,
    const PendingRequest<v1::CommitAccessTimesRequest, v1::CommitAccessTimesResponse>& call) {
  if (call.request().accesses_size() > kMaxAccessTimes) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge,
                                   "too many access times in one request: {} (limit {})",
                                   call.request().accesses_size(), kMaxAccessTimes));
  }
  v1::Command command = CommandOf(call.request());
  auto& accesses = *command.mutable_commit_access_times()->mutable_accesses();
  const auto is_past = [](const auto& access) { return IsInSnapshot(InodeId(access.inode())); };
  const auto first_past = std::remove_if(accesses.begin(), accesses.end(), is_past);
  if (first_past == accesses.begin() && !accesses.empty()) return call.Reply({});
  accesses.erase(first_past, accesses.end());
  parts.proposer.Propose(std::move(command), [call](const auto& outcome) {
    outcome ? call.Reply({}) : call.Fail(outcome.error());
  });
}

}  // namespace

void RegisterAttributeHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_GET_ATTRIBUTES, Effect::kQuery, HandleGetAttributes);
  pipeline.Serve(v1::METADATA_SET_ATTRIBUTES, Effect::kWrite, HandleSetAttributes);
  pipeline.Serve(v1::METADATA_CHECK_ACCESS, Effect::kQuery, HandleCheckAccess);
  pipeline.Serve(v1::METADATA_COMMIT_ACCESS_TIMES, Effect::kWrite, HandleCommitAccessTimes);
}

}  // namespace cairn
