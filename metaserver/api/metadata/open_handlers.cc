// The requests that open a file and close it.
#include <fcntl.h>

#include <atomic>
#include <memory>
#include <utility>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/apply/command_table.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/rows/reach.h"
#include "namespace/names.h"
#include "namespace/operations/queries.h"
#include "namespace/operations/unnamed.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

using CreateCall = PendingRequest<v1::CreateRequest, v1::EntryResponse>;
using CloseCall = PendingRequest<v1::CloseRequest, v1::CloseResponse>;

constexpr int kMostCreateTries = 8;
constexpr int kMostEnds = 1000;  // One Close ends at most so many write intents.

// ---- Open ----

void OpenInode(const HandlerParts& parts, const v1::OpenRequest& request,
               const EntryReplies::Done& done);

// The session is registered by now. An unlink that came before is seen here, and one that comes
// later finds the holder (rule C11).
Result<v1::EntryResponse> EntryIfStillThere(const HandlerParts& parts, SessionId session,
                                            InodeId inode) {
  Result<v1::EntryResponse> entry = parts.replies.LeasedEntry(session, inode);
  if (entry && entry->attributes().links() > 0) return entry;
  if (entry) {
    ASSIGN_OR_RETURN(const bool holds, IsHolder(*parts.state.View(), inode, session));
    if (holds) return entry;
  }
  parts.sessions.RegisterClose(session, inode);
  return Fail(ErrorCode::kStaleHandle, "inode {} was removed", inode);
}

void OpenSettled(const HandlerParts& parts, const v1::OpenRequest& request,
                 const EntryReplies::Done& done) {
  const SessionId session(request.id().session());
  const InodeId id(request.inode());
  const Result<v1::InodeRecord> inode = LoadInode(*parts.state.View(), id);
  if (!inode) return done(Fail(inode.error()));
  const Status allowed = CheckOpen(*inode, request.caller(), request.flags());
  if (!allowed.ok()) return done(Fail(allowed));
  if (!IsRegularFile(*inode)) return done(EntryOf(*inode));
  if ((request.flags() & O_ACCMODE) != O_RDONLY) {
    const Status writable = CheckNotFrozen(*parts.state.View(), *inode);
    if (!writable.ok()) return done(Fail(writable));
  }

  const auto again = [&parts, request, done] { OpenInode(parts, request, done); };
  const auto stale = [done] {
    done(Fail(ErrorCode::kStaleHandle, "the file was replaced by a restore"));
  };
  switch (parts.sessions.RegisterOpen(session, id, again, stale)) {
    case SessionTable::OpenResult::kRegistered:
      break;
    case SessionTable::OpenResult::kDeferred:
      return;
    case SessionTable::OpenResult::kTooMany:
      return done(Fail(ErrorCode::kBusy, "the session has too many open files"));
    case SessionTable::OpenResult::kUnknownSession:
      return done(Fail(ErrorCode::kUnknownSession, "the session has ended"));
  }
  // A session that got the file just now would remove it without naming this holder (rule C11).
  if (parts.leases.DeferIfDelegated(session, {id}, again)) return;
  if ((request.flags() & O_TRUNC) == 0) return done(EntryIfStillThere(parts, session, id));
  parts.replies.ChangeEntry(session, CommandOf(request), [=, &parts](auto entry) {
    const bool is_gone = !entry && entry.error().code() == ErrorCode::kStaleHandle;
    if (is_gone) parts.sessions.RegisterClose(session, id);
    done(CheckEntryIsOf(id, request.id(), std::move(entry)));
  });
}

// First the other sessions bring what they have written to the chunkservers.
void OpenInode(const HandlerParts& parts, const v1::OpenRequest& request,
               const EntryReplies::Done& done) {
  const SessionId session(request.id().session());
  const InodeId inode(request.inode());
  // One more writer of a shared file reads nothing, so the others need not stop. A sharer may need
  // this open's token to answer a recall (rule L4). Neither gets a lease, so neither keeps pages.
  const bool only_writes = (request.flags() & O_ACCMODE) == O_WRONLY;
  if (only_writes ? parts.leases.CountSharers(inode) > 0 : parts.leases.Shares(session, inode)) {
    return OpenSettled(parts, request, done);
  }
  const auto settled = [&parts, request, done, began = parts.state.Now().seconds()](const auto&) {
    // The caller may have given up by now. A mount that still waits sends the request again.
    constexpr int64_t kMaxTruncationDelaySeconds = 15;
    const int64_t waited = parts.state.Now().seconds() - began;
    if ((request.flags() & O_TRUNC) != 0 && waited > kMaxTruncationDelaySeconds) {
      return done(Fail(ErrorCode::kUnavailable,
                       "the mount that is writing the file did not respond in time"));
    }
    OpenSettled(parts, request, done);
  };
  parts.leases.AskWriter(session, inode, /*settle=*/true, settled);
}

template <typename Call>
void FinishOpen(const HandlerParts& parts, const Call& call, Result<v1::EntryResponse> entry) {
  call.Finish(parts.tokens.WithToken(call.principal(), call.session(), call.request().flags(),
                                     std::move(entry)));
}

template <typename Call>
void OpenAndReply(const HandlerParts& parts, const Call& call, const v1::OpenRequest& request) {
  const Status lends =
      parts.authorizer.CheckLends(call.principal(), InodeId(request.inode()), request.flags());
  if (!lends.ok()) return call.Fail(lends);
  OpenInode(parts, request,
            [&parts, call](auto entry) { FinishOpen(parts, call, std::move(entry)); });
}

void HandleOpen(const HandlerParts& parts,
                const PendingRequest<v1::OpenRequest, v1::EntryResponse>& call) {
  OpenAndReply(parts, call, call.request());
}

// ---- Create ----

// Returns the file that a create finds in its place, or 0.
Result<InodeId> FindExisting(const ReadView& view, const v1::CreateRequest& request) {
  if (MakesUnnamed(request)) return InodeId();
  RETURN_IF_ERROR(CheckName(request.name()));
  ASSIGN_OR_RETURN(const auto entry, FindEntry(view, InodeId(request.parent()), request.name()));
  if (!entry) return InodeId();
  ASSIGN_OR_RETURN(const v1::InodeRecord parent, LoadDirectory(view, InodeId(request.parent())));
  RETURN_IF_ERROR(CheckAccess(parent.attributes(), request.caller(), kMayExecute));
  if ((request.flags() & O_EXCL) != 0) return Fail(ErrorCode::kExists, "the name already exists");
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, InodeId(entry->inode())));
  if (IsDirectory(inode)) return Fail(ErrorCode::kIsDirectory, "inode {}", entry->inode());
  // The kernel took the name for free. It has to follow a link, and to open a pipe itself.
  if (!IsRegularFile(inode)) {
    return Fail(ErrorCode::kStaleHandle, "inode {} must be looked up again", entry->inode());
  }
  return InodeId(entry->inode());
}

v1::OpenRequest OpenOf(const v1::CreateRequest& create, InodeId inode, uint32_t flags) {
  v1::OpenRequest open;
  *open.mutable_id() = create.id();
  *open.mutable_caller() = create.caller();
  open.set_inode(inode.value);
  open.set_flags(flags);
  return open;
}

// A retry may come to a new leader, which does not know that the session holds the file. One that
// never had a name may be released by then, because the mount did not know that it had made it.
Result<v1::EntryResponse> HoldCreated(const HandlerParts& parts, const CreateCall& call,
                                      v1::EntryResponse made) {
  const InodeId inode(made.attributes().inode());
  parts.sessions.RegisterNew(call.session(), inode);
  if (!MakesUnnamed(call.request()) || made.attributes().links() > 0) return made;
  ASSIGN_OR_RETURN(const bool holds, IsHolder(*parts.state.View(), inode, call.session()));
  if (holds) return made;
  parts.sessions.RegisterClose(call.session(), inode);
  return Fail(ErrorCode::kStaleHandle, "inode {} was removed", inode);
}

void CreateOrOpen(const HandlerParts& parts, const CreateCall& call, int tries_left) {
  const v1::CreateRequest& request = call.request();
  v1::Command command = CommandOf(request);
  {
    // A retry must hear of its own success, and not of the file that it finds there.
    const std::unique_ptr<ReadView> view = parts.state.View();
    const bool is_retry = HasReply(*view, command);
    const Result<InodeId> existing = is_retry ? InodeId() : FindExisting(*view, request);
    if (!existing) return call.Fail(existing.error());
    if (*existing != InodeId()) {
      return OpenAndReply(parts, call, OpenOf(request, *existing, request.flags()));
    }
    // A new file comes with its write lease.
    const Status admitted = is_retry
                                ? OkStatus()
                                : parts.quotas.AdmitWriter(
                                      call.session(), InodeId(request.parent()), &request.caller());
    if (!admitted.ok()) return call.Fail(admitted);
  }
  const auto reply = [&parts, call, tries_left](Result<v1::EntryResponse> entry) {
    const bool has_raced = !entry && entry.error().code() == ErrorCode::kBusy;
    if (has_raced && tries_left > 0) return CreateOrOpen(parts, call, tries_left - 1);
    if (!entry) return call.Fail(entry.error());
    if (entry->created()) {
      return FinishOpen(parts, call, HoldCreated(parts, call, *std::move(entry)));
    }
    // The first try has found the file and cut it. Or the outcome is that of another request with
    // the same number, which says nothing of the right to this file.
    const uint32_t flags = call.request().flags() & ~static_cast<uint32_t>(O_TRUNC);
    OpenAndReply(parts, call, OpenOf(call.request(), InodeId(entry->attributes().inode()), flags));
  };
  parts.replies.ChangeEntry(call.session(), std::move(command), reply);
}

void HandleCreate(const HandlerParts& parts, const CreateCall& call) {
  CreateOrOpen(parts, call, kMostCreateTries);
}

// ---- Close ----

// Closes the files that were not opened again after the first `opens`. It replies when all orphans
// among them are released, so that the mount repeats a close that has failed.
void CloseFiles(const HandlerParts& parts, const CloseCall& call, uint64_t opens) {
  struct Releases {
    std::atomic<int> left{1};
    std::atomic<bool> have_failed{false};
  };
  const auto releases = std::make_shared<Releases>();
  const auto finish_one = [call, releases] {
    if (releases->left.fetch_sub(1) != 1) return;
    if (!releases->have_failed) return call.Reply({});
    call.Fail(Status(ErrorCode::kUnavailable, "the file could not be released; try again"));
  };
  for (const uint64_t id : call.request().inodes()) {
    const InodeId inode(id);
    if (!parts.sessions.RegisterClose(call.session(), inode, opens)) continue;
    const auto orphan = parts.state.View()->Get(schema::OrphanKey(inode));
    if (orphan && !*orphan) continue;
    v1::Command command;
    command.mutable_release_orphan()->set_inode(id);
    command.mutable_release_orphan()->set_session(call.session().value);
    releases->left.fetch_add(1);
    parts.proposer.Propose(std::move(command), [=, &parts](const auto& outcome) {
      if (outcome) parts.replies.ForgetIfGone(inode);
      if (!outcome) releases->have_failed = true;
      finish_one();
    });
  }
  finish_one();
}

void EndLocksOfOwner(const HandlerParts& parts, const CloseCall& call) {
  if (call.session() == SessionId()) {
    return call.Fail(Status(ErrorCode::kInvalidArgument, "a lock requires a session"));
  }
  v1::Command command;
  command.mutable_break_lock()->set_session(call.session().value);
  command.mutable_break_lock()->set_owner(call.request().lock_owner());
  parts.proposer.Propose(std::move(command), [call](const auto& outcome) {
    outcome ? call.Reply({}) : call.Fail(outcome.error());
  });
}

// The write intents end first. Otherwise an unlinked file would be searched for more chunks.
void HandleClose(const HandlerParts& parts, const CloseCall& call) {
  const v1::CloseRequest& request = call.request();
  if (request.lock_owner() != 0) return EndLocksOfOwner(parts, call);
  if (request.extended_size() > kMostEnds) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge,
                                   "too many extended files in one request: {} (limit {})",
                                   request.extended_size(), kMostEnds));
  }
  const Status registered = parts.tokens.RegisterOpened(call.principal(), request);
  if (!registered.ok()) return call.Fail(registered);
  // The mount may give up waiting, and open a file again.
  const uint64_t opens = parts.sessions.Opens();
  if (request.extended().empty()) return CloseFiles(parts, call, opens);
  if (request.end_id().session() != request.session()) {
    return call.Fail(
        Status(ErrorCode::kInvalidArgument,
               "the request reports extended files without a request id of its session"));
  }
  v1::Command command;
  v1::EndExtendCommand& end = *command.mutable_end_extend();
  end.set_session(request.session());
  *end.mutable_inodes() = request.extended();
  *end.mutable_id() = request.end_id();
  parts.proposer.Propose(std::move(command), [&parts, call, opens](const auto& outcome) {
    if (!outcome) return call.Fail(outcome.error());
    for (const uint64_t inode : call.request().extended()) {
      parts.leases.StopWriting(call.session(), InodeId(inode));
    }
    CloseFiles(parts, call, opens);
  });
}

}  // namespace

void RegisterOpenHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_CREATE, Effect::kWrite, HandleCreate);
  pipeline.Serve(v1::METADATA_OPEN, Effect::kSession, HandleOpen);
  pipeline.Serve(v1::METADATA_CLOSE, Effect::kSession, HandleClose);
}

}  // namespace cairn
