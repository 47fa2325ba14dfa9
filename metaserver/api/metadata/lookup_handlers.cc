// The requests that read names: of one entry, of a directory, and of a symbolic link.
#include <map>
#include <memory>
#include <utility>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/machine/snapshots/inherited_snapshots.h"
#include "namespace/names.h"
#include "namespace/operations/queries.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr int kMostLooks = 3;
constexpr int64_t kRecentChangeSeconds = 10;

struct FoundName {
  v1::Attributes parent;
  InodeId inode;  // It is 0 if the name is absent.
  bool is_inherited = false;
};

Result<FoundName> FindName(const ReadView& view, const v1::LookupRequest& request,
                           const v1::Export* rule) {
  RETURN_IF_ERROR(CheckName(request.name()));
  const InodeId parent_id(request.parent());
  ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadDirectory(view, parent_id));
  RETURN_IF_ERROR(CheckAccess(parent.attributes(), request.caller(), kMayExecute));
  ASSIGN_OR_RETURN(auto entry, FindEntry(view, parent_id, request.name()));
  const bool inherits = !entry && request.with_inherited();
  if (inherits) {
    const InheritedView inherited(view, request.caller(), rule);
    ASSIGN_OR_RETURN(entry, FindEntry(inherited, parent_id, request.name()));
  }
  if (!entry && !request.may_be_absent()) {
    return Fail(ErrorCode::kNotFound, "no such entry in directory {}", parent_id);
  }
  return FoundName{std::move(*parent.mutable_attributes()), InodeId(entry ? entry->inode() : 0),
                   inherits};
}

void HandleLookup(const HandlerParts& parts,
                  const PendingRequest<v1::LookupRequest, v1::EntryResponse>& call) {
  const v1::LookupRequest& request = call.request();
  const v1::LeaseMode parent_lease = parts.leases.Grant(call.session(), InodeId(request.parent()));
  Result<FoundName> found;
  Result<v1::EntryResponse> entry;
  // An inode may lose its name between the two reads, and another may take its place.
  for (int looks = 0; looks == 0 || (!entry && looks <= kMostLooks); ++looks) {
    found = FindName(*parts.state.View(), request, call.principal().export_rule());
    if (!found) {
      parts.replies.ForgetIfGone(InodeId(request.parent()));
      return call.Fail(found.error());
    }
    entry = found->inode == InodeId() ? v1::EntryResponse()
                                      : parts.replies.LeasedEntry(call.session(), found->inode);
  }
  if (!entry) return call.Fail(entry.error());
  entry->set_is_inherited(found->is_inherited);
  v1::Witness& parent = *entry->add_also();
  *parent.mutable_attributes() = std::move(found->parent);
  parent.set_lease(parent_lease);
  if (!entry->has_attributes()) return call.Reply(*entry);
  if (call.session() != SessionId() && parts.keeper.recovering().IsUnavailable(found->inode))
    return call.Reply(*entry);
  if (request.wants_token()) {
    parts.tokens.AddReadToken(call.principal(), call.session(), request.caller(), *entry);
  }
  parts.replies.AsWritten(call.session(), *std::move(entry),
                          [call](const auto& written) { call.Finish(written); });
}

// The next change of such an inode would have to recall a lease that may never be used.
bool MayBeChangingElsewhere(const HandlerParts& parts, SessionId session, InodeId inode) {
  if (!parts.leases.AnotherHolds(session, inode)) return false;
  const Result<v1::InodeRecord> record = LoadInode(*parts.state.View(), inode);
  const int64_t now = parts.sessions.clock().WallNow().seconds;
  return !record || record->attributes().change_time().seconds() > now - kRecentChangeSeconds;
}

// Leases come before the view that answers, so the entries are read twice: first which they are,
// and then how they are.
Result<v1::ReadDirectoryResponse> ListLeased(const HandlerParts& parts, SessionId session,
                                             const v1::ReadDirectoryRequest& request,
                                             const v1::Export* rule) {
  const auto list = [&](const v1::ReadDirectoryRequest& wanted) {
    const std::unique_ptr<ReadView> view = parts.state.View();
    const InheritedView inherited(*view, request.caller(), rule);
    const ReadView& shown = request.with_inherited() ? inherited : std::as_const(*view);
    return ListDirectory(shown, wanted, /*may_read=*/wanted.by_open_handle());
  };
  if (session == SessionId()) return list(request);
  const v1::LeaseMode lease = parts.leases.Grant(session, InodeId(request.inode()));
  std::map<uint64_t, std::pair<v1::LeaseMode, bool>> leases;  // The second says if it is listed.
  if (request.attributes()) {
    v1::ReadDirectoryRequest names = request;
    names.set_attributes(false);
    ASSIGN_OR_RETURN(const v1::ReadDirectoryResponse listed, list(names));
    for (const v1::DirectoryEntry& entry : listed.entries()) {
      const InodeId inode(entry.inode());
      if (IsPrefetch(request) && MayBeChangingElsewhere(parts, session, inode)) continue;
      leases[inode.value].first = parts.leases.Grant(session, inode);
    }
  }
  ASSIGN_OR_RETURN(v1::ReadDirectoryResponse response, list(request));
  for (v1::DirectoryEntry& entry : *response.mutable_entries()) {
    const auto found = leases.find(entry.inode());
    if (found == leases.end()) continue;
    entry.mutable_entry()->set_lease(found->second.first);
    found->second.second = true;
  }
  for (const auto& [inode, granted] : leases) {
    if (!granted.second) parts.replies.ForgetIfGone(InodeId(inode));
  }
  if (!response.directory().has_attributes()) parts.replies.ForgetIfGone(InodeId(request.inode()));
  response.mutable_directory()->set_lease(lease);
  return response;
}

void HandleReadDirectory(
    const HandlerParts& parts,
    const PendingRequest<v1::ReadDirectoryRequest, v1::ReadDirectoryResponse>& call) {
  const v1::ReadDirectoryRequest& request = call.request();
  if (request.cookie() >> 63 != 0) {
    return call.Fail(Status(ErrorCode::kInvalidArgument, "the directory cookie exceeds 63 bits"));
  }
  const SessionId session = call.session();
  Result<v1::ReadDirectoryResponse> listed =
      ListLeased(parts, session, request, call.principal().export_rule());
  if (!listed || !request.attributes()) return call.Finish(listed);

  // The writers of all files are asked at once, and the last answer sends the reply.
  const auto response = std::make_shared<v1::ReadDirectoryResponse>(*std::move(listed));
  const std::shared_ptr<void> reply(nullptr, [call, response](void*) { call.Reply(*response); });
  const bool adds_tokens =
      request.wants_tokens() &&
      CheckAccess(response->directory().attributes(), request.caller(), kMayExecute).ok();
  for (v1::DirectoryEntry& item : *response->mutable_entries()) {
    const InodeId inode(item.inode());
    const bool has_writer = parts.leases.AnotherWrites(session, inode);
    if (IsPrefetch(request) && (has_writer || item.entry().lease() == v1::LEASE_NONE)) {
      item.clear_entry();  // A writer or a delegate may have newer attributes (rule L12).
      continue;
    }
    if (adds_tokens) {
      parts.tokens.AddReadToken(call.principal(), session, request.caller(), *item.mutable_entry());
    }
    if (!has_writer) continue;
    if (parts.keeper.recovering().IsUnavailable(inode)) {
      item.clear_entry();  // Its size is unknown, which must not block the listing.
      continue;
    }
    item.mutable_entry()->set_lease(v1::LEASE_NONE);
    const auto show = [&parts, inode, reply, &item](const v1::RecallAnswer& written) {
      parts.replies.ShowWritten(inode, written, *item.mutable_entry());
      *item.mutable_entry() = WithoutContents(item.entry());
    };
    parts.leases.AskWriter(session, inode, /*settle=*/false, show);
  }
}

void HandleReadSymlink(
    const HandlerParts& parts,
    const PendingRequest<v1::ReadSymlinkRequest, v1::ReadSymlinkResponse>& call) {
  Result<v1::InodeRecord> inode = LoadInode(*parts.state.View(), InodeId(call.request().inode()));
  if (!inode) return call.Fail(inode.error());
  if (!IsSymlink(*inode)) {
    return call.Fail(Status::Error(ErrorCode::kInvalidArgument, "inode {} is not a symbolic link",
                                   call.request().inode()));
  }
  v1::ReadSymlinkResponse response;
  response.set_target(std::move(*inode->mutable_symlink_target()));
  call.Reply(response);
}

}  // namespace

void RegisterLookupHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_LOOKUP, Effect::kQuery, HandleLookup);
  pipeline.Serve(v1::METADATA_READ_DIRECTORY, Effect::kQuery, HandleReadDirectory);
  pipeline.Serve(v1::METADATA_READ_SYMLINK, Effect::kQuery, HandleReadSymlink);
}

}  // namespace cairn
