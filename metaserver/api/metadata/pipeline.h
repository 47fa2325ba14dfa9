// The way of every request of the Metadata service. README.md draws its stages.
#pragma once

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/printable.h"
#include "metaserver/api/metadata/handler_parts.h"
#include "metaserver/api/metadata/pending_request.h"
#include "metaserver/leader/access/snapshot_rights.h"
#include "namespace/operations/commands.h"
#include "namespace/rows/find_inode.h"
#include "namespace/snapshot_ids.h"
#include "rpc/dispatcher.h"

namespace cairn {

namespace v1 {
class AdvanceMirrorRequest;
class CreateSnapshotRequest;
class DiffSnapshotsRequest;
class GetUserHealthRequest;
class ListMirrorsRequest;
class ListSnapshotsRequest;
class ReadChangesRequest;
class RemoveSnapshotRequest;
class ScheduleSnapshotsRequest;
class SetMirrorRequest;
}  // namespace v1

// A follower may lag, so its word that something is missing or forbidden becomes kUnavailable.
Status FinalOnlyOnLeader(const ReplicatedState& state, const Status& refusal);

// It only registers, and need not outlive the dispatcher.
class RequestPipeline {
 public:
  template <typename Request, typename Response>
  using Handler = void (*)(const HandlerParts&, const PendingRequest<Request, Response>&);

  RequestPipeline(Dispatcher& dispatcher, const HandlerParts& parts)
      : dispatcher_(dispatcher), parts_(parts) {}

  // The handler gets the requests that have passed the stages before it.
  template <typename Request, typename Response>
  void Serve(v1::Method method, Effect effect, Handler<Request, Response> handler) {
    dispatcher_.HandleRaw(method, [&parts = parts_, effect, handler](const auto& call) {
      Run(parts, effect, handler, call);
    });
  }
  // Serves a change that needs no handler of its own. The inodes that it names are recalled, it is
  // proposed as it is, and the reply shows its inode and its directories.
  template <typename Request>
  void ServeChange(v1::Method method) {
    Serve(method, Effect::kWrite, &HandlePlainChange<Request>);
  }

 private:
  template <typename Request, typename Response>
  static void Run(const HandlerParts& parts, Effect effect, Handler<Request, Response> handler,
                  const std::shared_ptr<ServerCall>& call);
  template <typename Request>
  static void HandlePlainChange(const HandlerParts& parts,
                                const PendingRequest<Request, v1::EntryResponse>& call) {
    parts.replies.ChangeEntry(call.session(), CommandOf(call.request()),
                              [call](const auto& entry) { call.Finish(entry); });
  }

  static Status Parse(const ServerCall& call, google::protobuf::Message& request);
  // A request that names a path gets its inode.
  template <typename Request>
  static Result<Principal> Authorize(const HandlerParts& parts, const PeerIdentity& peer,
                                     Effect effect, Request& request);
  // Notes that the session was heard, and returns the one that the handler is to use.
  static Result<SessionId> Hear(SessionTable& sessions, const Principal& principal, Effect effect,
                                SessionId named);

  static bool DeferIfPathIsDelegated(const HandlerParts& parts, std::string_view path,
                                     const std::function<void()>& again);

  template <typename Request, typename... Kinds>
  static constexpr bool kIsAnyOf = (std::is_same_v<Request, Kinds> || ...);

  // A mount's kernel locks the directory or the file during these requests, so they must not wait
  // for its size. Attributes without a lease are fetched again before a program sees them.
  template <typename Request>
  static bool NeedsNoSize(const Request& request) {
    if constexpr (std::is_same_v<Request, v1::GetAttributesRequest>) return request.for_lookup();
    if constexpr (kIsAnyOf<Request, v1::LinkRequest, v1::SetAttributesRequest, v1::SetXattrRequest>)
      return ChangesOnlyMetadata(CommandOf(request));
    return kIsAnyOf<Request, v1::LookupRequest, v1::UnlinkRequest, v1::RenameRequest>;
  }

  // These return the inodes that the reply depends on, which the request names by number or name.
  static std::vector<InodeId> InodesNamedBy(const ReadView& view, const CommandTargets& targets);
  template <typename Request>
  static std::vector<InodeId> InodesReadBy(const ReadView& view, const Request& request) {
    // These read only what is committed, and so disturb no mount.
    if constexpr (std::is_same_v<Request, v1::ReadChangesRequest> ||
                  std::is_same_v<Request, v1::PeekRequest> ||
                  std::is_same_v<Request, v1::GetUserHealthRequest> ||
                  std::is_same_v<Request, v1::FindQuotasRequest> ||
                  std::is_same_v<Request, v1::TakeAllowancesRequest>) {
      return {};
    }
    // These recall by themselves, in a way that ends no session.
    if constexpr (std::is_same_v<Request, v1::CreateSnapshotRequest> ||
                  std::is_same_v<Request, v1::DiffSnapshotsRequest> ||
                  std::is_same_v<Request, v1::AdvanceMirrorRequest> ||
                  std::is_same_v<Request, v1::ListMirrorsRequest> ||
                  std::is_same_v<Request, v1::SetMirrorRequest> ||
                  std::is_same_v<Request, v1::ListSnapshotsRequest> ||
                  std::is_same_v<Request, v1::RemoveSnapshotRequest> ||
                  std::is_same_v<Request, v1::ScheduleSnapshotsRequest>) {
      return {};
    }
    return InodesNamedBy(view, TargetsIn(request));
  }
  static std::vector<InodeId> InodesReadBy(const ReadView& view,
                                           const v1::ReadDirectoryRequest& request);
  static std::vector<InodeId> InodesReadBy(const ReadView& view,
                                           const v1::ReadSymlinkRequest& request);
  static std::vector<InodeId> InodesReadBy(const ReadView& view,
                                           const v1::CommitWriteRequest& request);

  Dispatcher& dispatcher_;
  const HandlerParts& parts_;
};

template <typename Request>
Result<Principal> RequestPipeline::Authorize(const HandlerParts& parts, const PeerIdentity& peer,
                                             Effect effect, Request& request) {
  if constexpr (requires { request.path(); }) {
    if (request.inode() == 0) {
      const Result<InodeId> inode = FindInode(*parts.state.View(), InodeId(), request.path());
      if (!inode && inode.error().code() == ErrorCode::kInvalidArgument) return Fail(inode.error());
      request.set_inode(inode.value_or(InodeId()).value);
      Result<Principal> principal = parts.authorizer.Authorize(peer, effect, request);
      if (inode && principal) return principal;
      // The error must not tell what exists outside an export. These two are found before that.
      const ErrorCode code = internal::StatusOf(principal).code();
      if (peer.role == v1::ROLE_CLIENT &&
          (code == ErrorCode::kReadOnly || code == ErrorCode::kUnknownSession)) {
        return principal;
      }
      return Fail(ErrorCode::kNotFound, "{} does not exist or is not visible to this client",
                  Printable(request.path(), 4096));
    }
  }
  return parts.authorizer.Authorize(peer, effect, request);
}

template <typename Request, typename Response>
void RequestPipeline::Run(const HandlerParts& parts, Effect effect,
                          Handler<Request, Response> handler,
                          const std::shared_ptr<ServerCall>& call) {
  Request request;
  if (const Status parsed = Parse(*call, request); !parsed.ok()) return call->Fail(parsed);
  // The delegate's changes may take the caller's rights away, so all is checked again.
  const auto again = [&parts, effect, handler, call] { Run(parts, effect, handler, call); };
  if constexpr (std::is_same_v<Request, v1::TransactRequest>) {
    if (request.inode() == 0 && DeferIfPathIsDelegated(parts, request.path(), again)) return;
  }

  Result<Principal> principal = Authorize(parts, call->peer(), effect, request);
  if (!principal) return call->Fail(FinalOnlyOnLeader(parts.state, principal.error()));
  const Result<SessionId> session = Hear(parts.sessions, *principal, effect, SessionIn(request));
  if (!session) return call->Fail(session.error());
  if (NamesSnapshot(TargetsIn(request))) {
    const Status allowed = CheckUseOfSnapshot(*parts.state.View(), ScopeOf(request, effect));
    if (!allowed.ok()) return call->Fail(allowed);
  }

  const RecoveringFiles& files = parts.keeper.recovering();
  if (files.has_unavailable() && (*session == SessionId() || !NeedsNoSize(request))) {
    const Status available =
        files.CheckAvailable(InodesNamedBy(*parts.state.View(), TargetsIn(request)));
    if (!available.ok()) return call->Fail(available);
  }

  // No other session may have a delegation of what the request reads (rule L12).
  if (parts.leases.CountDelegations(/*except=*/*session) > 0) {
    const std::vector<InodeId> inodes = InodesReadBy(*parts.state.View(), request);
    if (parts.leases.DeferIfDelegated(*session, inodes, again)) return;
  }

  handler(parts,
          {parts.authorizer, {call, std::move(request), effect, *std::move(principal), *session}});
}

// A listing with tokens that no open directory asks for is a prefetch. It leaves out the attributes
// of inodes that other mounts are changing, and does not disturb those mounts (decision 0066).
inline bool IsPrefetch(const v1::ReadDirectoryRequest& request) {
  return request.wants_tokens() && !request.by_open_handle();
}

// Each family of requests has a file of handlers.
void RegisterAttributeHandlers(RequestPipeline& pipeline);
void RegisterCloneHandlers(RequestPipeline& pipeline);
void RegisterClusterHandlers(RequestPipeline& pipeline);
void RegisterDelegationHandlers(RequestPipeline& pipeline);
void RegisterFilesHandlers(RequestPipeline& pipeline);
void RegisterWaitHandlers(RequestPipeline& pipeline);
void RegisterJobHandlers(RequestPipeline& pipeline);
void RegisterLockHandlers(RequestPipeline& pipeline);
void RegisterLookupHandlers(RequestPipeline& pipeline);
void RegisterMirrorHandlers(RequestPipeline& pipeline);
void RegisterNameHandlers(RequestPipeline& pipeline);
void RegisterOpenHandlers(RequestPipeline& pipeline);
void RegisterPeekHandlers(RequestPipeline& pipeline);
void RegisterQuotaHandlers(RequestPipeline& pipeline);
void RegisterRemovalHandlers(RequestPipeline& pipeline);
void RegisterSessionHandlers(RequestPipeline& pipeline);
void RegisterSnapshotHandlers(RequestPipeline& pipeline);
void RegisterTokenHandlers(RequestPipeline& pipeline);
void RegisterTransactionHandlers(RequestPipeline& pipeline);
void RegisterTrashHandlers(RequestPipeline& pipeline);
void RegisterWriteHandlers(RequestPipeline& pipeline);
void RegisterXattrHandlers(RequestPipeline& pipeline);

}  // namespace cairn
