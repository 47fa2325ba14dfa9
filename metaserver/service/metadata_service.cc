#include "metaserver/service/metadata_service.h"

#include <utility>

#include "metaserver/service/reach.h"
#include "namespace/delegation_bug.h"
#include "namespace/operations/access_time.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {

namespace {

template <typename Request>
std::vector<InodeId> InodesIn(const Request& request) {
  std::vector<InodeId> inodes;
  if constexpr (requires { request.inode(); }) inodes.emplace_back(request.inode());
  if constexpr (requires { request.parent(); }) inodes.emplace_back(request.parent());
  if constexpr (requires { request.new_parent(); }) inodes.emplace_back(request.new_parent());
  return inodes;
}

// Returns the inodes that the reply depends on: those that the request names by number or by name.
template <typename Request>
std::vector<InodeId> InodesReadBy(ReplicatedState& state, const Request& request) {
  std::vector<InodeId> inodes = InodesIn(request);
  [[maybe_unused]] const auto add_named = [&](uint64_t parent, std::string_view name) {
    if (DelegationBugIs(DelegationBug::kNameNotResolved)) return;
    const auto entry = FindEntry(*state.View(), InodeId(parent), name);
    if (entry && *entry) inodes.emplace_back((*entry)->inode());
  };
  if constexpr (requires { request.parent(); }) add_named(request.parent(), request.name());
  if constexpr (requires { request.new_parent(); }) {
    add_named(request.new_parent(), request.new_name());
  }
  return inodes;
}

std::vector<InodeId> InodesReadBy(ReplicatedState& state, const v1::ReadDirectoryRequest& request) {
  std::vector<InodeId> inodes = InodesIn(request);
  if (!request.attributes()) return inodes;
  v1::ReadDirectoryRequest names = request;
  names.set_attributes(false);
  const auto listing = ListDirectory(*state.View(), names, /*may_read=*/true);
  if (!listing) return inodes;
  for (const v1::DirectoryEntry& entry : listing->entries()) inodes.emplace_back(entry.inode());
  return inodes;
}

// The target of a symbolic link never changes.
std::vector<InodeId> InodesReadBy(ReplicatedState&, const v1::ReadSymlinkRequest&) {
  return {};
}

// A late access time recalls no lease, and so no delegation either. Its reply brings no lease then.
std::vector<InodeId> InodesReadBy(ReplicatedState&, const v1::CommitWriteRequest& request) {
  return TellsOnlyOfReading(request) ? std::vector<InodeId>() : InodesIn(request);
}

template <typename Request>
SessionId SessionIn(const Request& request) {
  if constexpr (requires { request.session(); }) {
    return SessionId(request.session());
  } else if constexpr (requires { request.id().session(); }) {
    return SessionId(request.id().session());
  } else {
    return SessionId(0);
  }
}

}  // namespace

MetadataService::MetadataService(ReplicatedState& state, SessionTable& sessions, Notices& notices,
                                 LeaseTable& leases, const ClusterSpace& space,
                                 PlacementGroups& groups, TokenIssuer& tokens)
    : state_(state),
      sessions_(sessions),
      notices_(notices),
      leases_(leases),
      space_(space),
      groups_(groups),
      tokens_(tokens) {
  state_.OnApplied([this](const v1::Command& command, const v1::Outcome& outcome) {
    Observe(command, outcome);
  });
}

template <typename Request, typename Response, typename Run>
void MetadataService::Serve(Dispatcher& dispatcher, v1::Method method, Run run) {
  dispatcher.HandleRaw(method, [this, method, run](const std::shared_ptr<ServerCall>& call) {
    CheckAndRun<Request, Response>(method, call, run);
  });
}

template <typename Request, typename Response, typename Run>
void MetadataService::CheckAndRun(v1::Method method, const std::shared_ptr<ServerCall>& call,
                                  const Run& run) {
  Result<std::shared_ptr<ServerCall>> admitted = exports_.Admit(method, call);
  if (!admitted) return call->Fail(admitted.error());
  const auto request = std::make_shared<Request>();
  const std::string_view body = (*admitted)->body();
  if (!request->ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return call->Fail(Status::Error(ErrorCode::kInvalidArgument, "the request does not parse as {}",
                                    request->GetTypeName()));
  }
  const bool trusted = IsTrusted(call->peer());
  if (!trusted) {
    const Status reached = CheckReach(call->peer(), SessionIn(*request), InodesIn(*request));
    if (!reached.ok()) return call->Fail(reached);
  }
  // An ordinary user has no delegation, whichever session the request names.
  const SessionId session = trusted ? SessionIn(*request) : SessionId();
  if (leases_.CountDelegations(/*except=*/session) > 0) {
    // The delegate's changes may take the caller's rights away, so all is checked again.
    const auto again = [=, this] { CheckAndRun<Request, Response>(method, call, run); };
    if (leases_.DeferIfDelegated(session, InodesReadBy(state_, *request), again)) return;
  }
  run(Call<Request, Response>(*std::move(admitted), request));
}

template <typename Request, typename Response>
void MetadataService::Serve(Dispatcher& dispatcher, v1::Method method,
                            void (MetadataService::*handler)(Call<Request, Response>)) {
  Serve<Request, Response>(dispatcher, method, [this, handler](Call<Request, Response> call) {
    (this->*handler)(std::move(call));
  });
}

void MetadataService::Register(Dispatcher& dispatcher) {
  using S = MetadataService;
  Serve(dispatcher, v1::METADATA_OPEN_SESSION, &S::OpenSession);
  Serve(dispatcher, v1::METADATA_RENEW_SESSION, &S::RenewSession);
  Serve(dispatcher, v1::METADATA_CLOSE_SESSION, &S::CloseSession);
  Serve(dispatcher, v1::METADATA_LISTEN, &S::Listen);
  Serve(dispatcher, v1::METADATA_LOOKUP, &S::Lookup);
  Serve(dispatcher, v1::METADATA_GET_ATTRIBUTES, &S::GetAttributes);
  Serve(dispatcher, v1::METADATA_SET_ATTRIBUTES, &S::SetAttributes);
  Serve(dispatcher, v1::METADATA_CHECK_ACCESS, &S::CheckAccess);
  Serve(dispatcher, v1::METADATA_GET_XATTR, &S::GetXattr);
  Serve(dispatcher, v1::METADATA_LIST_XATTRS, &S::ListXattrs);
  Serve(dispatcher, v1::METADATA_SET_XATTR, &S::SetXattr);
  Serve<v1::CreateRequest, v1::EntryResponse>(dispatcher, v1::METADATA_CREATE,
                                              [this](const auto& call) { Create(call, 8); });
  Serve(dispatcher, v1::METADATA_MAKE_NODE, &S::MakeNode);
  Serve(dispatcher, v1::METADATA_MAKE_DIRECTORY, &S::MakeDirectory);
  Serve(dispatcher, v1::METADATA_MAKE_SYMLINK, &S::MakeSymlink);
  Serve(dispatcher, v1::METADATA_LINK, &S::Link);
  Serve(dispatcher, v1::METADATA_UNLINK, &S::Unlink);
  Serve(dispatcher, v1::METADATA_REMOVE_DIRECTORY, &S::RemoveDirectory);
  Serve(dispatcher, v1::METADATA_RENAME, &S::Rename);
  Serve(dispatcher, v1::METADATA_OPEN, &S::Open);
  Serve(dispatcher, v1::METADATA_CLOSE, &S::Close);
  Serve(dispatcher, v1::METADATA_COMMIT_WRITE, &S::CommitWrite);
  Serve(dispatcher, v1::METADATA_EXTEND, &S::Extend);
  Serve(dispatcher, v1::METADATA_COMMIT_CHANGES, &S::CommitChanges);
  Serve(dispatcher, v1::METADATA_COMMIT_ACCESS_TIMES, &S::CommitAccessTimes);
  Serve(dispatcher, v1::METADATA_READ_DIRECTORY, &S::ReadDirectory);
  Serve(dispatcher, v1::METADATA_READ_SYMLINK, &S::ReadSymlink);
  Serve(dispatcher, v1::METADATA_STATFS, &S::StatFs);
  Serve(dispatcher, v1::METADATA_FETCH_MAP, &S::FetchMap);
  Serve(dispatcher, v1::METADATA_RENEW_TOKENS, &S::RenewTokens);
  Serve(dispatcher, v1::METADATA_LOCK, &S::Lock);
  Serve(dispatcher, v1::METADATA_TEST_LOCK, &S::TestLock);
  Serve(dispatcher, v1::METADATA_CANCEL_LOCK, &S::CancelLock);
}

// What a session has open it could get to. After a change of leader it says first what that is.
Status MetadataService::CheckReach(const PeerIdentity& peer, SessionId session,
                                   const std::vector<InodeId>& inodes) {
  if (inodes.empty()) return OkStatus();
  const SessionId asker = AskerOf(peer, session);
  if (asker != SessionId(0) && !sessions_.IsReclaimed(asker)) {
    return Status::Error(ErrorCode::kUnavailable, "session {} has not said what it has open",
                         asker);
  }
  const std::unique_ptr<ReadView> view = state_.View();
  Reach reach(*view, CallerOf(peer));
  for (const InodeId inode : inodes) {
    ASSIGN_OR_RETURN(const auto record, LoadRow<v1::InodeRecord>(*view, schema::InodeKey(inode)));
    if (!record || sessions_.MayHold(asker, inode)) continue;  // gone: for the handler to say
    ASSIGN_OR_RETURN(const bool reached, reach.Contains(*record));
    if (!reached && record->attributes().links() == 0 && asker == session) {  // look it up again
      return Status::Error(ErrorCode::kStaleHandle, "inode {} was removed", inode);
    }
    if (!reached && asker != session) {  // it may have had it open
      return Status::Error(ErrorCode::kUnknownSession, "session {}", session);
    }
    if (!reached) {
      return Status::Error(ErrorCode::kAccessDenied, "user {} cannot get to inode {}", peer.uid,
                           inode);
    }
  }
  return OkStatus();
}

Status MetadataService::Hear(const PeerIdentity& peer, SessionId session) {
  if (session.value == 0 || sessions_.Touch(session, ConfinedTo(peer))) return OkStatus();
  return Status::Error(ErrorCode::kUnknownSession, "session {}", session);
}

void MetadataService::Propose(v1::Command command, ProposalDone done) {
  state_.Propose(std::move(command), [this, done = std::move(done)](Result<v1::Outcome> outcome) {
    if (outcome) TellWoken(*outcome);
    if (outcome && outcome->code() != 0) {
      outcome = Fail(Status(static_cast<ErrorCode>(outcome->code()), outcome->message()));
    }
    done(std::move(outcome));
  });
}

Result<v1::EntryResponse> MetadataService::EntryAnswer(SessionId session,
                                                       const v1::Outcome& outcome) {
  ASSIGN_OR_RETURN(v1::EntryResponse response, LeasedEntry(session, InodeId(outcome.inode())));
  response.set_created(outcome.created());
  return response;
}

v1::EntryResponse AsPeerMaySee(const PeerIdentity& peer, v1::EntryResponse entry) {
  const bool may_read =
      IsTrusted(peer) || CheckAccess(entry.attributes(), CallerOf(peer), kMayRead).ok();
  return may_read ? std::move(entry) : WithoutContents(std::move(entry));
}

}  // namespace cairn
