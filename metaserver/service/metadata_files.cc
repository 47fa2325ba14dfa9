#include <fcntl.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "metaserver/service/metadata_service.h"
#include "metaserver/service/reach.h"
#include "namespace/names.h"
#include "namespace/operations/access_time.h"
#include "namespace/operations/unnamed.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"
#include "permissions/xattr_rules.h"
#include "rpc/chunk_token.h"

namespace cairn {

namespace {

Result<bool> WasAnswered(const ReadView& view, const v1::RequestId& id) {
  if (id.session() == 0) return false;
  ASSIGN_OR_RETURN(const auto row,
                   view.Get(schema::ReplyKey(SessionId(id.session()), id.sequence())));
  return row.has_value();
}

// The inode a create finds in its place; 0 if there is none.
Result<InodeId> FindExisting(const ReadView& view, const v1::CreateRequest& request) {
  if (MakesUnnamed(request)) return InodeId(0);
  RETURN_IF_ERROR(CheckName(request.name()));
  ASSIGN_OR_RETURN(const auto entry, FindEntry(view, InodeId(request.parent()), request.name()));
  if (!entry) return InodeId(0);
  ASSIGN_OR_RETURN(const v1::InodeRecord parent, LoadDirectory(view, InodeId(request.parent())));
  RETURN_IF_ERROR(CheckAccess(parent.attributes(), request.caller(), kMayExecute));
  if ((request.flags() & O_EXCL) != 0) return Fail(ErrorCode::kExists, "the name is taken");
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, InodeId(entry->inode())));
  if (IsDirectory(inode)) return Fail(ErrorCode::kIsDirectory, "inode {}", entry->inode());
  // The caller thought the name was free; a link must be followed and a pipe opened by the kernel.
  if (!IsRegularFile(inode)) {
    return Fail(ErrorCode::kStaleHandle, "look the name up again: inode {}", entry->inode());
  }
  return InodeId(entry->inode());
}

constexpr int kMostEnds = 1000;  // of extensions, in one Close

// A kernel that is to run a file opens it to read without the right to; it asks through a mount
// that is trusted. Any other peer would get to see the bytes itself.
uint32_t FlagsFor(const PeerIdentity& peer, uint32_t flags) {
  return IsTrusted(peer) ? flags : flags & ~kOpenToExecute;
}

v1::OpenRequest OpenOf(const PeerIdentity& peer, const v1::CreateRequest& create, InodeId inode) {
  v1::OpenRequest open;
  *open.mutable_id() = create.id();
  *open.mutable_caller() = create.caller();
  open.set_inode(inode.value);
  open.set_flags(FlagsFor(peer, create.flags()));
  return open;
}

// The answer to what was asked of `inode`.
Result<v1::EntryResponse> AnswerOf(uint64_t inode, const v1::RequestId& id,
                                   Result<v1::EntryResponse> entry) {
  if (entry && entry->attributes().inode() != inode) return Fail(AnotherRequest(id));
  return entry;
}

Result<v1::EntryResponse> Refusal(SessionTable::OpenResult result) {
  if (result == SessionTable::OpenResult::kTooMany) {
    return Fail(ErrorCode::kBusy, "the session holds too many files open");
  }
  return Fail(ErrorCode::kUnknownSession, "the session has ended");
}

}  // namespace

Status AnotherRequest(const v1::RequestId& id) {
  return Status::Error(ErrorCode::kInvalidArgument, "request {} of session {} was another one",
                       id.sequence(), id.session());
}

void MetadataService::Create(const Call<v1::CreateRequest, v1::EntryResponse>& call,
                             int tries_left) {
  const v1::CreateRequest& request = call.request();
  if (Status status = Admit(call.peer(), request); !status.ok()) return call.Fail(status);
  const std::unique_ptr<ReadView> view = state_.View();
  // A retry must hear of its own success, not of the file it finds there.
  const Result<bool> answered = WasAnswered(*view, request.id());
  if (!answered) return call.Fail(answered.error());
  if (*answered) return ProposeCreate(call, tries_left);
  const Result<InodeId> existing = FindExisting(*view, request);
  if (!existing) return call.Fail(existing.error());
  if (existing->value == 0) return ProposeCreate(call, tries_left);
  const Status lends = CheckLends(call.peer(), *existing, request.flags());
  if (!lends.ok()) return call.Fail(lends);
  OpenInode(OpenOf(call.peer(), request, *existing),
            [this, call](Result<v1::EntryResponse> result) {
              call.Finish(WithToken(call, std::move(result), call.request().flags()));
            });
}

void MetadataService::ProposeCreate(const Call<v1::CreateRequest, v1::EntryResponse>& call,
                                    int tries_left) {
  v1::Command command;
  *command.mutable_create() = call.request();
  const InodeId parent(call.request().parent());
  auto answer = [this, call, tries_left](Result<v1::EntryResponse> result) {
    const bool raced = !result && result.error().code() == ErrorCode::kBusy;
    if (raced && tries_left > 0) return Create(call, tries_left - 1);
    if (result && !result->created()) return Reopen(call, *result);
    if (result) result = StillHeld(call.request(), *std::move(result));
    call.Finish(WithToken(call, std::move(result), call.request().flags()));
  };
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {parent},
              std::move(answer));
}

// A retry that comes after a change of leader: what never had a name may be let go by then, for the
// mount did not know that it had made it.
Result<v1::EntryResponse> MetadataService::StillHeld(const v1::CreateRequest& request,
                                                     v1::EntryResponse made) {
  if (!MakesUnnamed(request) || made.attributes().links() > 0) return made;
  const SessionId session(request.id().session());
  const InodeId inode(made.attributes().inode());
  ASSIGN_OR_RETURN(const bool held, IsHolder(*state_.View(), inode, session));
  if (held) return made;
  sessions_.RegisterClose(session, inode);
  return Fail(ErrorCode::kStaleHandle, "inode {} was removed", inode);
}

// A retry whose first try found the file and cut it; or the outcome of quite another request under
// the same number, which says nothing of the right to the file it names.
void MetadataService::Reopen(const Call<v1::CreateRequest, v1::EntryResponse>& call,
                             const v1::EntryResponse& found) {
  v1::OpenRequest open = OpenOf(call.peer(), call.request(), InodeId(found.attributes().inode()));
  open.set_flags(open.flags() & ~static_cast<uint32_t>(O_TRUNC));
  OpenInode(open, [this, call](Result<v1::EntryResponse> result) {
    call.Finish(WithToken(call, std::move(result), call.request().flags()));
  });
}

void MetadataService::Open(Call<v1::OpenRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::OpenRequest request = call.request();
  const Status lends = CheckLends(call.peer(), InodeId(request.inode()), request.flags());
  if (!lends.ok()) return call.Fail(lends);
  request.set_flags(FlagsFor(call.peer(), request.flags()));
  OpenInode(request, [this, call](Result<v1::EntryResponse> result) {
    call.Finish(WithToken(call, std::move(result), call.request().flags()));
  });
}

// Chunkservers take his bytes, and no commit needs to follow that would take the rights away. A cut
// takes them itself.
Status MetadataService::CheckLends(const PeerIdentity& peer, InodeId inode, uint32_t flags) const {
  const bool keeps = (flags & O_ACCMODE) == O_RDONLY || (flags & O_TRUNC) != 0;
  if (IsTrusted(peer) || keeps) return OkStatus();
  ASSIGN_OR_RETURN(const bool lends, LendsRights(*state_.View(), inode, CallerOf(peer)));
  if (!lends) return OkStatus();
  return Status::Error(ErrorCode::kPermission,
                       "inode {} lends rights, and user {} may not vouch for their end", inode,
                       peer.uid);
}

void MetadataService::OpenInode(const v1::OpenRequest& request, const EntryDone& done) {
  const SessionId session(request.id().session());
  const InodeId inode(request.inode());
  // One more writer of a shared file reads nothing, so the others need not stop. A sharer may need
  // this open's token to answer a recall (rule L4). Neither gets a lease, so neither keeps pages.
  const bool only_writes = (request.flags() & O_ACCMODE) == O_WRONLY;
  if (only_writes ? leases_.CountSharers(inode) > 0 : leases_.Shares(session, inode)) {
    return OpenSettled(request, done);
  }
  leases_.AskWriter(session, inode, true,
                    [this, request, done](const auto&) { OpenSettled(request, done); });
}

void MetadataService::OpenSettled(const v1::OpenRequest& request, const EntryDone& done) {
  const SessionId session(request.id().session());
  const InodeId id(request.inode());
  const Result<v1::InodeRecord> inode = LoadInode(*state_.View(), id);
  if (!inode) return done(Fail(inode.error()));
  if (Status status = CheckOpen(*inode, request.caller(), request.flags()); !status.ok()) {
    return done(Fail(status));
  }
  if (!IsRegularFile(*inode)) return done(EntryOf(*inode));

  using OpenResult = SessionTable::OpenResult;
  const OpenResult registered =
      sessions_.RegisterOpen(session, id, [this, request, done] { OpenInode(request, done); });
  if (registered == OpenResult::kDeferred) return;
  if (registered != OpenResult::kRegistered) return done(Refusal(registered));
  // A session that got the file just now would remove it without naming this holder (rule C11).
  if (leases_.DeferIfDelegated(session, {id}, [=, this] { OpenInode(request, done); })) return;
  if ((request.flags() & O_TRUNC) == 0) return done(StillThere(request));
  v1::Command command;
  *command.mutable_open_truncate()->mutable_request() = request;
  ChangeEntry(session, std::move(command), {},
              [this, session, id, request, done](auto result) {
                if (!result && result.error().code() == ErrorCode::kStaleHandle) {
                  sessions_.RegisterClose(session, id);
                }
                done(AnswerOf(request.inode(), request.id(), std::move(result)));
              });
}

// Read after the session was registered: an unlink that came before is seen here, one that comes
// later finds the holder (rule C11).
Result<v1::EntryResponse> MetadataService::StillThere(const v1::OpenRequest& request) {
  const InodeId id(request.inode());
  Result<v1::EntryResponse> entry = LeasedEntry(SessionId(request.id().session()), id);
  if (entry && entry->attributes().links() > 0) return entry;
  if (entry) {
    ASSIGN_OR_RETURN(const bool holder,
                     IsHolder(*state_.View(), id, SessionId(request.id().session())));
    if (holder) return entry;
  }
  sessions_.RegisterClose(SessionId(request.id().session()), id);
  return Fail(ErrorCode::kStaleHandle, "inode {} was removed", id);
}

// What it wrote past sizes is told first: an unlinked file would else be searched for more.
void MetadataService::Close(Call<v1::CloseRequest, v1::CloseResponse> call) {
  const v1::CloseRequest& request = call.request();
  const SessionId session(request.session());
  if (Status status = Hear(call.peer(), session); !status.ok()) return call.Fail(status);
  if (request.extended_size() > kMostEnds) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge, "{} ends, at most {}",
                                   request.extended_size(), kMostEnds));
  }
  if (Status status = RegisterOpened(call.peer(), request); !status.ok()) return call.Fail(status);
  // The mount may give up waiting, and open a file again.
  const uint64_t opens = sessions_.Opens();
  if (request.extended().empty()) return CloseFiles(call, opens);
  if (request.end_id().session() != session.value) {
    return call.Fail(Status(ErrorCode::kInvalidArgument, "an end without a number"));
  }
  v1::Command command;
  v1::EndExtendCommand& end = *command.mutable_end_extend();
  end.set_session(session.value);
  *end.mutable_inodes() = request.extended();
  *end.mutable_id() = request.end_id();
  Propose(std::move(command), [this, call, session, opens](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    for (const uint64_t inode : call.request().extended()) {
      leases_.StopWriting(session, InodeId(inode));
    }
    CloseFiles(call, opens);
  });
}

// Answered when every orphan it held is released, so that a close that failed is tried again.
void MetadataService::CloseFiles(const Call<v1::CloseRequest, v1::CloseResponse>& call,
                                 uint64_t opens) {
  const SessionId session(call.request().session());
  struct Pending {
    std::atomic<int> left{1};
    std::atomic<bool> failed{false};
  };
  auto pending = std::make_shared<Pending>();
  auto finish = [call, pending] {
    if (pending->left.fetch_sub(1) != 1) return;
    if (pending->failed) return call.Fail(Status(ErrorCode::kUnavailable, "not released, retry"));
    call.Reply({});
  };
  for (uint64_t inode : call.request().inodes()) {
    if (!sessions_.RegisterClose(session, InodeId(inode), opens)) continue;
    const auto orphan = state_.View()->Get(schema::OrphanKey(InodeId(inode)));
    if (orphan && !*orphan) continue;
    v1::Command command;
    command.mutable_release_orphan()->set_inode(inode);
    command.mutable_release_orphan()->set_session(session.value);
    pending->left.fetch_add(1);
    Propose(std::move(command), [this, pending, finish, inode](const Result<v1::Outcome>& outcome) {
      if (outcome) ForgetIfGone(InodeId(inode));
      if (!outcome) pending->failed = true;
      finish();
    });
  }
  finish();
}

// The right to write was checked at open, which gave an ordinary user a token that says so.
Status MetadataService::AdmitWriter(const PeerIdentity& peer, SessionId session, InodeId inode,
                                    const std::string& token) {
  RETURN_IF_ERROR(Hear(peer, session));
  if (IsTrusted(peer)) return OkStatus();
  const std::optional<v1::TokenClaims> claims = tokens_.ClaimsOf(token, session);
  const bool may_write = claims && InodeId(claims->inode()) == inode &&
                         (claims->rights() & kTokenWrite) != 0 && sessions_.MayHold(session, inode);
  if (may_write) return OkStatus();
  return Status::Error(ErrorCode::kPermission, "session {} has not opened inode {} for writing",
                       session, inode);
}

// It may have closed the file since it read it.
Status MetadataService::AdmitReader(const PeerIdentity& peer, SessionId session, InodeId inode) {
  RETURN_IF_ERROR(Hear(peer, session));
  if (IsTrusted(peer)) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(*state_.View(), inode));
  return cairn::CheckAccess(record.attributes(), CallerOf(peer), kMayRead);
}

void MetadataService::CommitWrite(Call<v1::CommitWriteRequest, v1::EntryResponse> call) {
  const v1::CommitWriteRequest& request = call.request();
  const SessionId session(request.id().session());
  const InodeId inode(request.inode());
  const Status status = TellsOnlyOfReading(request)
                            ? AdmitReader(call.peer(), session, inode)
                            : AdmitWriter(call.peer(), session, inode, request.token());
  if (!status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_commit_write() = request;
  command.mutable_commit_write()->clear_token();
  command.mutable_commit_write()->set_shared(leases_.Shares(session, inode));
  if (!TellsOnlyOfReading(request) && !IsTrusted(call.peer())) {
    command.mutable_commit_write()->set_clear_set_id(true);
  }
  const auto answer = [this, call, session, inode](const Result<v1::Outcome>& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    if (call.request().last()) leases_.StopWriting(session, inode);
    call.Finish(AnswerOf(inode.value, call.request().id(), EntryAnswer(session, *outcome)));
  };
  // A read is nothing that others must hear of before it counts.
  if (TellsOnlyOfReading(request)) return Propose(std::move(command), answer);
  leases_.BeginCommit(
      session, inode, [this, command = std::move(command), answer](const auto& change) mutable {
        Propose(std::move(command), [answer, change](const auto& outcome) { answer(outcome); });
      });
}

}  // namespace cairn
