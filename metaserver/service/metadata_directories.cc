#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "metaserver/service/metadata_service.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {

// Leases come before the view that answers, so the entries are looked up twice: who they are, and
// then as they are.
Result<v1::ReadDirectoryResponse> MetadataService::ListLeased(
    SessionId session, const v1::ReadDirectoryRequest& request, bool may_read) {
  if (session.value == 0) return ListDirectory(*state_.View(), request, may_read);
  const v1::LeaseMode lease = leases_.Grant(session, InodeId(request.inode()));
  std::map<uint64_t, v1::LeaseMode> leases;
  if (request.attributes()) {
    v1::ReadDirectoryRequest names = request;
    names.set_attributes(false);
    ASSIGN_OR_RETURN(const auto listed, ListDirectory(*state_.View(), names, may_read));
    for (const v1::DirectoryEntry& entry : listed.entries()) {
      leases[entry.inode()] = leases_.Grant(session, InodeId(entry.inode()));
    }
  }
  const std::unique_ptr<ReadView> view = state_.View();
  ASSIGN_OR_RETURN(v1::ReadDirectoryResponse response, ListDirectory(*view, request, may_read));
  std::set<uint64_t> there;
  for (v1::DirectoryEntry& entry : *response.mutable_entries()) {
    const auto found = leases.find(entry.inode());
    if (found == leases.end()) continue;
    entry.mutable_entry()->set_lease(found->second);
    there.insert(entry.inode());
  }
  for (const auto& [inode, unused] : leases) {
    if (!there.contains(inode)) ForgetIfGone(InodeId(inode));  // it was removed in between
  }
  if (!response.directory().has_attributes()) ForgetIfGone(InodeId(request.inode()));
  response.mutable_directory()->set_lease(lease);
  return response;
}

void MetadataService::ReadDirectory(
    Call<v1::ReadDirectoryRequest, v1::ReadDirectoryResponse> call) {
  v1::ReadDirectoryRequest request = call.request();
  if (Status status = CheckVouches(call.peer(), request.caller()); !status.ok()) {
    return call.Fail(status);
  }
  if (request.cookie() >> 63 != 0) {
    return call.Fail(Status(ErrorCode::kInvalidArgument, "a cookie of more than 63 bits"));
  }
  const bool may_read = request.by_open_handle() && IsTrusted(call.peer());
  if (request.attributes() && !IsTrusted(call.peer())) {  // stat(2) would not tell them
    const auto directory = LoadInode(*state_.View(), InodeId(request.inode()));
    const bool may_search =
        directory &&
        cairn::CheckAccess(directory->attributes(), request.caller(), kMayExecute).ok();
    request.set_attributes(may_search);
  }
  const SessionId session = AskerOf(call.peer(), SessionId(request.session()));
  Result<v1::ReadDirectoryResponse> listed = ListLeased(session, request, may_read);
  if (!listed || !request.attributes()) return call.Finish(listed);

  // What others write is asked for all at once; the last answer replies.
  const auto response = std::make_shared<v1::ReadDirectoryResponse>(*std::move(listed));
  const std::shared_ptr<void> reply(nullptr, [call, response](void*) { call.Reply(*response); });
  const bool adds_tokens =
      request.wants_tokens() &&
      cairn::CheckAccess(response->directory().attributes(), request.caller(), kMayExecute).ok();
  for (v1::DirectoryEntry& entry : *response->mutable_entries()) {
    const InodeId inode(entry.inode());
    if (adds_tokens) AddReadToken(call.peer(), session, request.caller(), *entry.mutable_entry());
    if (!leases_.AnotherWrites(session, inode)) continue;
    entry.mutable_entry()->set_lease(v1::LEASE_NONE);
    leases_.AskWriter(session, inode, false, [this, inode, reply, &entry](const auto& written) {
      ShowWritten(inode, written, *entry.mutable_entry());
      *entry.mutable_entry() = WithoutContents(entry.entry());
    });
  }
}

}  // namespace cairn
