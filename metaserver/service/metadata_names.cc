#include <utility>

#include "metaserver/service/metadata_service.h"
#include "namespace/names.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {

namespace {

constexpr int kMostLooks = 3;

// What a name stands for, and the directory; inode 0: nothing.
struct Found {
  v1::Attributes parent;
  InodeId inode;
};
Result<Found> LookUp(const ReadView& view, const v1::LookupRequest& request) {
  RETURN_IF_ERROR(CheckName(request.name()));
  const InodeId parent_id(request.parent());
  ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadDirectory(view, parent_id));
  RETURN_IF_ERROR(CheckAccess(parent.attributes(), request.caller(), kMayExecute));
  ASSIGN_OR_RETURN(const auto entry, FindEntry(view, parent_id, request.name()));
  if (!entry && !request.may_be_absent()) {
    return Fail(ErrorCode::kNotFound, "no such name in directory {}", parent_id);
  }
  return Found{std::move(*parent.mutable_attributes()), InodeId(entry ? entry->inode() : 0)};
}

}  // namespace

// Leases are asked for before the view is taken that answers: what changes later recalls them.
void MetadataService::Lookup(Call<v1::LookupRequest, v1::EntryResponse> call) {
  const v1::LookupRequest& request = call.request();
  if (Status status = CheckVouches(call.peer(), request.caller()); !status.ok()) {
    return call.Fail(status);
  }
  const SessionId session = AskerOf(call.peer(), SessionId(request.session()));
  const v1::LeaseMode parent_lease = leases_.Grant(session, InodeId(request.parent()));
  Result<Found> found = LookUp(*state_.View(), request);
  Result<v1::EntryResponse> entry = v1::EntryResponse();
  if (found && found->inode.value != 0) entry = LeasedEntry(session, found->inode);
  // It lost its name between the two: another may have taken its place.
  for (int tries = 0; !entry && tries < kMostLooks; ++tries) {
    found = LookUp(*state_.View(), request);
    if (!found) break;
    entry = found->inode.value == 0 ? v1::EntryResponse() : LeasedEntry(session, found->inode);
  }
  if (!found) {
    ForgetIfGone(InodeId(request.parent()));
    return call.Fail(found.error());
  }
  if (!entry) return call.Fail(entry.error());
  v1::Witness& parent = *entry->add_also();
  *parent.mutable_attributes() = std::move(found->parent);
  parent.set_lease(parent_lease);
  if (!entry->has_attributes()) return call.Reply(*entry);
  if (request.wants_token()) AddReadToken(call.peer(), session, request.caller(), *entry);
  AsWritten(session, *std::move(entry),
            [call](auto result) { FinishAsSeen(call, std::move(result)); });
}

void MetadataService::MakeNode(Call<v1::MakeNodeRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_make_node() = call.request();
  const InodeId parent(call.request().parent());
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {parent},
              [call](auto result) { FinishAsSeen(call, std::move(result)); });
}

void MetadataService::MakeDirectory(Call<v1::MakeDirectoryRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_make_directory() = call.request();
  const InodeId parent(call.request().parent());
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {parent},
              [call](auto result) { FinishAsSeen(call, std::move(result)); });
}

void MetadataService::MakeSymlink(Call<v1::MakeSymlinkRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_make_symlink() = call.request();
  const InodeId parent(call.request().parent());
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {parent},
              [call](auto result) { FinishAsSeen(call, std::move(result)); });
}

void MetadataService::Link(Call<v1::LinkRequest, v1::EntryResponse> call) {
  if (Status status = Admit(call.peer(), call.request()); !status.ok()) return call.Fail(status);
  v1::Command command;
  *command.mutable_link() = call.request();
  const InodeId parent(call.request().new_parent());
  ChangeEntry(SessionId(call.request().id().session()), std::move(command), {parent},
              [call](auto result) { FinishAsSeen(call, std::move(result)); });
}

}  // namespace cairn
