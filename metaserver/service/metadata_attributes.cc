#include <fcntl.h>

#include <utility>

#include "metaserver/service/metadata_service.h"
#include "metaserver/service/reach.h"
#include "namespace/operations/access_time.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {

void MetadataService::GetAttributes(Call<v1::GetAttributesRequest, v1::EntryResponse> call) {
  const InodeId inode(call.request().inode());
  const SessionId session = AskerOf(call.peer(), SessionId(call.request().session()));
  const EntryDone answer = [call](auto entry) { FinishAsSeen(call, std::move(entry)); };
  if (call.request().to_read()) {
    return leases_.AskWriter(session, inode, true, [this, session, inode, answer](const auto&) {
      answer(LeasedEntry(session, inode));
    });
  }
  Result<v1::EntryResponse> entry = LeasedEntry(session, inode);
  if (!entry) {
    Result<v1::Attributes> removed = RemovedOr(call.peer(), inode, std::move(entry.error()));
    if (!removed) return call.Fail(removed.error());
    v1::EntryResponse response;
    *response.mutable_attributes() = *std::move(removed);
    return call.Reply(response);
  }
  if (call.request().wants_token()) {
    AddReadToken(call.peer(), session, call.request().caller(), *entry);
  }
  AsWritten(session, *std::move(entry), answer);
}

Result<v1::Attributes> MetadataService::AttributesIn(const ReadView& view, const PeerIdentity& peer,
                                                     InodeId inode) const {
  Result<v1::InodeRecord> record = LoadInode(view, inode);
  if (record) return std::move(*record->mutable_attributes());
  return RemovedOr(peer, inode, std::move(record.error()));
}

Result<v1::Attributes> MetadataService::RemovedOr(const PeerIdentity& peer, InodeId inode,
                                                  Status error) const {
  if (error.code() != ErrorCode::kStaleHandle) return Fail(std::move(error));
  std::optional<v1::Attributes> removed = removed_.Find(inode);
  // Nobody can tell any more who could get to it.
  const bool may_see = removed && (IsTrusted(peer) || removed->uid() == peer.uid);
  return may_see ? Result<v1::Attributes>(*std::move(removed)) : Fail(std::move(error));
}

void MetadataService::SetAttributes(Call<v1::SetAttributesRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_set_attributes() = call.request();
  if (!IsTrusted(call.peer())) command.mutable_set_attributes()->set_by_open_handle(false);
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {},
              [this, call](Result<v1::EntryResponse> result) {
                if (result) result = AsPeerMaySee(call.peer(), *std::move(result));
                call.Finish(WithCutToken(call, std::move(result)));
              });
}

// Whoever cut the file goes on writing under the generation that came of it. The right to write is
// looked at once more: the answer may be that of another request under the same number.
Result<v1::EntryResponse> MetadataService::WithCutToken(
    const Call<v1::SetAttributesRequest, v1::EntryResponse>& call,
    Result<v1::EntryResponse> entry) {
  const v1::SetAttributesRequest& request = call.request();
  const bool cut = entry && request.has_size() && entry->attributes().inode() == request.inode();
  if (!cut || !sessions_.MayHold(SessionId(request.id().session()), InodeId(request.inode()))) {
    return entry;
  }
  const bool may_write = IsTrusted(call.peer()) ||
                         cairn::CheckAccess(entry->attributes(), request.caller(), kMayWrite).ok();
  return may_write ? WithToken(call, std::move(entry), O_WRONLY) : std::move(entry);
}

void MetadataService::CheckAccess(Call<v1::CheckAccessRequest, v1::CheckAccessResponse> call) {
  const v1::CheckAccessRequest& request = call.request();
  Status status = CheckVouches(call.peer(), request.caller());
  if (!status.ok()) return call.Fail(status);
  const Result<v1::Attributes> attributes =
      AttributesIn(*state_.View(), call.peer(), InodeId(request.inode()));
  if (!attributes) return call.Fail(attributes.error());
  status = cairn::CheckAccess(*attributes, request.caller(), request.mask() & 7);
  status.ok() ? call.Reply({}) : call.Fail(status);
}

// It recalls no lease, because others need not hear of a read before it counts.
void MetadataService::CommitAccessTimes(
    Call<v1::CommitAccessTimesRequest, v1::CommitAccessTimesResponse> call) {
  const v1::CommitAccessTimesRequest& request = call.request();
  const SessionId session(request.id().session());
  if (Status status = Hear(call.peer(), session); !status.ok()) return call.Fail(status);
  if (request.accesses_size() > kMaxAccessTimes) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge, "{} access times, at most {}",
                                   request.accesses_size(), kMaxAccessTimes));
  }
  const std::unique_ptr<ReadView> view = state_.View();
  const v1::Caller user = CallerOf(call.peer());
  Reach reach(*view, user);
  const auto may_read = [&](InodeId inode) {
    const Result<v1::InodeRecord> record = LoadInode(*view, inode);
    if (!record || !cairn::CheckAccess(record->attributes(), user, kMayRead).ok()) return false;
    const bool holds = sessions_.IsReclaimed(session) && sessions_.MayHold(session, inode);
    return holds || reach.Contains(*record).value_or(false);
  };
  v1::Command command;
  v1::CommitAccessTimesRequest& allowed = *command.mutable_commit_access_times();
  *allowed.mutable_id() = request.id();
  for (const v1::CommitAccessTimesRequest::Access& access : request.accesses()) {
    if (!IsTrusted(call.peer()) && !may_read(InodeId(access.inode()))) continue;
    *allowed.add_accesses() = access;
  }
  Propose(std::move(command), [call](const Result<v1::Outcome>& outcome) {
    outcome ? call.Reply({}) : call.Fail(outcome.error());
  });
}

void MetadataService::ReadSymlink(Call<v1::ReadSymlinkRequest, v1::ReadSymlinkResponse> call) {
  Result<v1::InodeRecord> inode = LoadInode(*state_.View(), InodeId(call.request().inode()));
  if (!inode) return call.Fail(inode.error());
  if (!IsSymlink(*inode)) {
    return call.Fail(Status::Error(ErrorCode::kInvalidArgument, "inode {} is no symbolic link",
                                   call.request().inode()));
  }
  v1::ReadSymlinkResponse response;
  response.set_target(std::move(*inode->mutable_symlink_target()));
  call.Reply(response);
}

}  // namespace cairn
