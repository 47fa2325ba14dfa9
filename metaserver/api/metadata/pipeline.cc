#include "metaserver/api/metadata/pipeline.h"

#include "namespace/delegation_bug.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/queries.h"
#include "namespace/rows/rows.h"

namespace cairn {

Status FinalOnlyOnLeader(const ReplicatedState& state, const Status& refusal) {
  const ErrorCode code = refusal.code();
  const bool may_pass = code == ErrorCode::kNotFound || code == ErrorCode::kAccessDenied ||
                        code == ErrorCode::kNotSupported;
  if (!may_pass || state.Serves()) return refusal;
  return Status::Error(ErrorCode::kUnavailable, "{} (reported by a follower; retry on the leader)",
                       refusal.message());
}

Status RequestPipeline::Parse(const ServerCall& call, google::protobuf::Message& request) {
  const std::string_view body = call.body();
  if (request.ParseFromArray(body.data(), static_cast<int>(body.size()))) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "cannot parse the request as {}",
                       request.GetTypeName());
}

Result<SessionId> RequestPipeline::Hear(SessionTable& sessions, const Principal& principal,
                                        Effect effect, SessionId named) {
  if (named == SessionId() || sessions.Touch(named, principal.uid())) return named;
  if (effect == Effect::kQuery) return SessionId();
  // The log answers such a retry. An ordinary user must not end the sessions of others that way.
  if (effect == Effect::kEndsSession && !principal.is_local_user()) return named;
  return Fail(ErrorCode::kUnknownSession, "session {}", named);
}

bool RequestPipeline::DeferIfPathIsDelegated(const HandlerParts& parts, std::string_view path,
                                             const std::function<void()>& again) {
  return parts.leases.CountDelegations(SessionId()) > 0 &&
         parts.leases.DeferIfDelegated(SessionId(), FindInodesOnPath(*parts.state.View(), path),
                                       again);
}

std::vector<InodeId> RequestPipeline::InodesNamedBy(const ReadView& view,
                                                    const CommandTargets& targets) {
  std::vector<InodeId> inodes;
  if (targets.inode != InodeId()) inodes.push_back(targets.inode);
  for (const NamedEntry& entry : targets.entries) inodes.push_back(entry.directory);
  if (DelegationBugIs(DelegationBug::kNameNotResolved)) return inodes;
  for (const NamedEntry& entry : targets.entries) {
    const auto child = FindEntry(view, entry.directory, entry.name);
    if (child && *child) inodes.emplace_back((*child)->inode());
  }
  return inodes;
}

std::vector<InodeId> RequestPipeline::InodesReadBy(const ReadView& view,
                                                   const v1::ReadDirectoryRequest& request) {
  std::vector<InodeId> inodes{InodeId(request.inode())};
  if (!request.attributes() || IsPrefetch(request)) return inodes;
  v1::ReadDirectoryRequest names = request;
  names.set_attributes(false);
  const auto listing = ListDirectory(view, names, /*may_read=*/true);
  if (!listing) return inodes;
  for (const v1::DirectoryEntry& entry : listing->entries()) inodes.emplace_back(entry.inode());
  return inodes;
}

// The target of a symbolic link never changes.
std::vector<InodeId> RequestPipeline::InodesReadBy(const ReadView&, const v1::ReadSymlinkRequest&) {
  return {};
}

// A late access time recalls no lease, and so no delegation either. Its reply brings no lease then.
std::vector<InodeId> RequestPipeline::InodesReadBy(const ReadView&,
                                                   const v1::CommitWriteRequest& request) {
  if (TellsOnlyOfReading(request)) return {};
  return {InodeId(request.inode())};
}

}  // namespace cairn
