#include "client/metadata/metadata_client.h"

#include "client/metadata/conversions.h"
#include "client/metadata/quota_calls.h"
#include "common/backoff.h"

namespace cairn::client {

Result<RawReply> MetadataClient::Ask(v1::Method method,
                                     const google::protobuf::MessageLite& request,
                                     Deadline deadline) {
  Backoff backoff;
  for (;;) {
    Result<RawReply> reply = leader_->Call(method, request, deadline).reply;
    bool busy = !reply.has_value() && reply.error().code() == ErrorCode::kBusy;
    if (!busy || !backoff.Sleep(deadline)) return reply;
  }
}

Result<v1::EntryResponse> MetadataClient::FetchOpenFile(InodeId inode, SessionId session,
                                                        Deadline deadline) {
  v1::GetAttributesRequest request;
  request.set_inode(inode.value);
  // Without the session the leader would ask this mount for its uncommitted size, and report that.
  request.set_session(session.value);
  return Query<v1::EntryResponse>(v1::METADATA_GET_ATTRIBUTES, request, deadline);
}

Result<MetadataClient> MetadataClient::Admit(std::function<Status()> check) const {
  MetadataClient admitted = *this;
  admitted.admitted_under_ = session_->Current();  // The check sees the loss of all earlier ones.
  RETURN_IF_ERROR(check());
  admitted.admission_check_ = std::move(check);
  return admitted;
}

Result<v1::LockResponse> MetadataClient::Lock(v1::LockRequest& request, SessionId bound) {
  const Deadline deadline = Deadline::After(timeout_);
  v1::Command command;
  PutInto(command, request);
  ASSIGN_OR_RETURN(const Delegation::Route route, FindRoute(std::move(command), bound, deadline));
  if (route.reply) {
    v1::LockResponse granted;
    granted.set_granted(true);
    return granted;
  }
  v1::RequestId& id = *request.mutable_id();
  ASSIGN_OR_RETURN(const RawReply reply, Run(v1::METADATA_LOCK, request, id, bound, deadline));
  return reply.Parse<v1::LockResponse>();
}

Result<v1::CommitWritesResponse> MetadataClient::CommitWrites(v1::CommitWritesRequest request,
                                                              SessionId bound) {
  const uint64_t asked = leases_->Ticket();
  const Deadline deadline = Deadline::After(timeout_);
  v1::Command command;
  *command.mutable_commit_writes() = request;
  // No delegation answers it, but it must follow the queued changes (rule L11).
  ASSIGN_OR_RETURN(const Delegation::Route route, FindRoute(std::move(command), bound, deadline));
  ASSIGN_OR_RETURN(const RawReply reply, Run(v1::METADATA_COMMIT_WRITES, request,
                                             *request.mutable_id(), bound, deadline));
  ASSIGN_OR_RETURN(auto response, reply.Parse<v1::CommitWritesResponse>());
  if (response.entries_size() != request.commits_size()) {
    return Fail(ErrorCode::kInternal, "the reply has {} entries for {} commits",
                response.entries_size(), request.commits_size());
  }
  for (const v1::EntryResponse& entry : response.entries()) {
    if (entry.has_attributes()) LearnOwnChange(asked, v1::METADATA_COMMIT_WRITE, entry);
  }
  return response;
}

Result<uint64_t> MetadataClient::AwaitChangesOf(InodeId inode, Deadline deadline) {
  if (inode == InodeId()) return 0;
  return delegation().AwaitChangesOf(inode, deadline);
}

bool MetadataClient::IsOutdated(uint64_t mark, const v1::EntryResponse& entry) {
  return delegation().IsOutdated(mark, {InodeId(entry.attributes().inode())});
}

bool MetadataClient::IsOutdated(uint64_t mark, const v1::ReadDirectoryResponse& listing) {
  std::vector<InodeId> inodes;
  for (const v1::DirectoryEntry& item : listing.entries()) {
    if (item.has_entry()) inodes.emplace_back(item.inode());
  }
  return delegation().IsOutdated(mark, inodes);
}

Result<Delegation::Route> MetadataClient::FindRoute(v1::Command command, SessionId bound,
                                                    Deadline deadline) {
  Result<Delegation::Route> route =
      session_->allowances().any()
          ? FindRouteUnderQuotas(command, bound, deadline)
          : delegation().Change(std::move(command), bound, admitted_under_, deadline);
  // The change may be in the queue although the wait for it has failed.
  if (!route && route.error().code() != ErrorCode::kQuotaExceeded) leases_->DropEntries();
  return route;
}

Result<Delegation::Route> MetadataClient::FindRouteUnderQuotas(const v1::Command& command,
                                                               SessionId bound, Deadline deadline) {
  QuotaGate gate(*this);
  const AdmissionCheck check = [&gate](SessionId session, const ChangeSet& changes) {
    return gate.Admit(session, changes);
  };
  for (;;) {
    auto route = delegation().Change(command, bound, admitted_under_, deadline, check);
    if (!route || !route->is_held_back) return route;
    RETURN_IF_ERROR(gate.Prepare(deadline));
  }
}

void MetadataClient::SawTimeOf(const v1::EntryResponse& changed) {
  session_->file_clock().Saw(FromTime(changed.attributes().change_time()));
}

Result<SessionId> MetadataClient::SessionFor(SessionId bound, Deadline deadline) {
  if (bound == SessionId{}) return session_->Ensure(deadline);
  if (session_->Current() == bound) return bound;
  return Fail(ErrorCode::kIoError, "session {} was lost", bound);
}

Result<RawReply> MetadataClient::Run(v1::Method method,
                                     const google::protobuf::MessageLite& request,
                                     v1::RequestId& id, SessionId bound, Deadline deadline) {
  Backoff backoff;
  // The requests of a flush are never held back, because other requests may be waiting for them.
  const bool flushes = method == v1::METADATA_COMMIT_WRITE ||
                       method == v1::METADATA_COMMIT_WRITES || method == v1::METADATA_EXTEND;
  if (!flushes) (void)session_->numbers().AwaitRoom(deadline);
  HeldNumber number(session_->numbers(), id);
  bool repeated = false;
  for (;;) {
    ASSIGN_OR_RETURN(SessionId session, SessionFor(bound, deadline));
    if (admitted_under_ && *admitted_under_ != session) RETURN_IF_ERROR(admission_check_());
    id.set_session(session.value);
    LeaderChannel::Answer answer = leader_->Call(method, request, deadline);
    repeated = repeated || answer.repeated;
    if (answer.reply.has_value()) {
      // The reply to a rename that had run before cannot tell which inode has moved.
      const bool may_lack_inode = repeated && method == v1::METADATA_RENAME;
      if (may_lack_inode) leases_->DropEntries();
      return std::move(answer.reply);
    }
    Status status = std::move(answer.reply.error());
    if (status.code() == ErrorCode::kDeadlineExceeded && session_->AwaitsBacklog()) {
      deadline = Deadline::After(timeout_);
      continue;
    }
    if (status.code() == ErrorCode::kUnknownSession) {
      session_->Lost(session);
      if (repeated) {
        return Fail(ErrorCode::kIoError, "session {} was lost while a change was in progress",
                    session);
      }
    } else if (status.code() != ErrorCode::kBusy || !backoff.Sleep(deadline)) {
      if (repeated || IsTransient(status.code())) leases_->DropEntries();
      return Fail(std::move(status));
    }
    // The metaserver does not record a kBusy reply under its number. If an earlier attempt may be
    // in the log, the retry keeps the number: under a new one the change could run twice.
    if (!repeated) number.Renew();
  }
}

}  // namespace cairn::client
