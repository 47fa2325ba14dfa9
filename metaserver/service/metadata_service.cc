#include "metaserver/service/metadata_service.h"

#include <utility>

#include "metaserver/service/reach.h"
#include "namespace/operations/file_cuts.h"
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
  dispatcher.HandleRaw(method, [this, method](const std::shared_ptr<ServerCall>& call) {
    Result<std::shared_ptr<ServerCall>> admitted = exports_.Admit(method, call);
    admitted ? admitted_.Dispatch(method, *std::move(admitted)) : call->Fail(admitted.error());
  });
  admitted_.Handle<Request, Response>(method, [this, run](Call<Request, Response> call) {
    if (IsTrusted(call.peer())) return run(std::move(call));
    const Request& request = call.request();
    const Status status = CheckReach(call.peer(), SessionIn(request), InodesIn(request));
    status.ok() ? run(std::move(call)) : call.Fail(status);
  });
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

v1::EntryResponse EntryOf(v1::InodeRecord inode) {
  v1::EntryResponse response;
  response.mutable_attributes()->Swap(inode.mutable_attributes());
  if (!inode.has_file()) return response;
  auto cuts = KnownCuts(inode);
  response.mutable_file()->Swap(inode.mutable_file());
  response.mutable_file()->mutable_cuts()->Swap(&cuts);
  return response;
}

v1::EntryResponse WithoutContents(v1::EntryResponse entry) {
  if (entry.file().inline_data().empty()) return entry;
  entry.mutable_file()->clear_inline_data();
  entry.mutable_file()->clear_layout();
  return entry;
}

v1::EntryResponse AsPeerMaySee(const PeerIdentity& peer, v1::EntryResponse entry) {
  const bool may_read =
      IsTrusted(peer) || CheckAccess(entry.attributes(), CallerOf(peer), kMayRead).ok();
  return may_read ? std::move(entry) : WithoutContents(std::move(entry));
}

}  // namespace cairn
