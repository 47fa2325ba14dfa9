// The requests of mounts that read without leases: in frozen trees, or because they may lag
// (decision 0048). Any metaserver answers a Peek, and none of them disturbs a writer.
#include <fcntl.h>

#include <memory>
#include <optional>
#include <utility>

#include "metaserver/api/metadata/pipeline.h"
#include "metaserver/leader/transactions/coordination.h"
#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/usage/readiness.h"
#include "namespace/names.h"
#include "namespace/operations/queries.h"

namespace cairn {
namespace {

using PeekCall = PendingRequest<v1::PeekRequest, v1::PeekResponse>;

constexpr int kMostPromises = 1000;
// A client that has lost its export must not read on for ever behind a partition.
constexpr std::chrono::milliseconds kOldestPeek = std::chrono::hours(1);

bool MayOpenToRead(const PeekCall& call, const v1::Attributes& file) {
  const v1::Caller& caller = call.request().caller();
  return CheckAccess(file, caller, kMayRead).ok() ||
         (!call.principal().is_local_user() && CheckAccess(file, caller, kMayExecute).ok());
}

// The bytes of a small file, like the token of a large one, are only for those who may open it.
void AddContentsOrHide(const HandlerParts& parts, const PeekCall& call, v1::EntryResponse& entry) {
  if (!entry.has_file()) return;
  const bool is_unreadable = IsInlineJournal(entry.file()) && MisreadsInlineJournals(call.peer());
  if (is_unreadable || !call.request().wants_contents() ||
      !MayOpenToRead(call, entry.attributes())) {
    entry = WithoutContents(std::move(entry));
  } else if (!entry.file().runs().empty()) {
    entry.set_token(parts.tokens.IssueForReading(SessionId(call.request().reader()), entry));
  }
}

v1::EntryResponse PeekedEntry(const HandlerParts& parts, const PeekCall& call,
                              v1::InodeRecord inode) {
  std::string target = std::move(*inode.mutable_symlink_target());
  v1::EntryResponse entry = EntryOf(std::move(inode));
  entry.set_symlink_target(std::move(target));
  AddContentsOrHide(parts, call, entry);
  return entry;
}

Status PeekAtName(const HandlerParts& parts, const PeekCall& call, const ReadView& view,
                  v1::PeekResponse& response) {
  const v1::PeekRequest& request = call.request();
  const v1::Attributes& directory = response.entry().attributes();
  RETURN_IF_ERROR(CheckName(request.name()));
  if (!S_ISDIR(directory.mode())) {
    return {ErrorCode::kNotDirectory, "the parent is not a directory"};
  }
  RETURN_IF_ERROR(CheckAccess(directory, request.caller(), kMayExecute));
  ASSIGN_OR_RETURN(const auto entry, FindEntry(view, InodeId(request.inode()), request.name()));
  if (!entry) return OkStatus();
  ASSIGN_OR_RETURN(v1::InodeRecord child, LoadInode(view, InodeId(entry->inode())));
  *response.mutable_child() = PeekedEntry(parts, call, std::move(child));
  return OkStatus();
}

Status PeekAtListing(const HandlerParts& parts, const PeekCall& call, const ReadView& view,
                     v1::PeekResponse& response) {
  const v1::PeekRequest& request = call.request();
  if (request.listing().cookie() >> 63 != 0) {
    return {ErrorCode::kInvalidArgument, "the directory cookie exceeds 63 bits"};
  }
  v1::ReadDirectoryRequest list;
  *list.mutable_caller() = request.caller();
  list.set_inode(request.inode());
  list.set_cookie(request.listing().cookie());
  list.set_limit(request.listing().limit());
  list.set_attributes(
      CheckAccess(response.entry().attributes(), request.caller(), kMayExecute).ok());
  ASSIGN_OR_RETURN(*response.mutable_listing(), ListDirectory(view, list, /*may_read=*/false));
  for (v1::DirectoryEntry& item : *response.mutable_listing()->mutable_entries()) {
    if (item.has_entry()) AddContentsOrHide(parts, call, *item.mutable_entry());
  }
  return OkStatus();
}

Status PeekAtXattrs(const PeekCall& call, const ReadView& view, v1::PeekResponse& response) {
  const v1::Attributes& attributes = response.entry().attributes();
  if (call.request().has_xattr_names()) {
    v1::ListXattrsRequest list;
    *list.mutable_caller() = call.request().caller();
    ASSIGN_OR_RETURN(*response.mutable_xattr_names(), ListXattrNames(view, attributes, list));
    return OkStatus();
  }
  v1::GetXattrRequest get;
  *get.mutable_caller() = call.request().caller();
  get.set_name(call.request().xattr());
  ASSIGN_OR_RETURN(*response.mutable_xattr(), ReadXattr(view, attributes, get));
  return OkStatus();
}

Status PeekAtMore(const HandlerParts& parts, const PeekCall& call, const ReadView& view,
                  v1::PeekResponse& response) {
  const v1::PeekRequest& request = call.request();
  if (request.has_name()) return PeekAtName(parts, call, view, response);
  if (request.has_listing()) return PeekAtListing(parts, call, view, response);
  if (request.has_xattr() || request.has_xattr_names()) return PeekAtXattrs(call, view, response);
  if (request.has_map()) {
    ASSIGN_OR_RETURN(*response.mutable_map(), parts.groups.FetchMap(request.map()));
  }
  return OkStatus();
}

// Tokens go only to the principal's own session. A follower may not have heard of a new one yet.
Status CheckReader(const HandlerParts& parts, const PeekCall& call, const ReadView& view) {
  const SessionId reader(call.request().reader());
  if (reader == SessionId()) return OkStatus();
  ASSIGN_OR_RETURN(const auto row, LoadRow<v1::SessionRecord>(view, schema::SessionKey(reader)));
  const v1::Export* rule = call.principal().export_rule();
  const std::optional<uint32_t> user = call.principal().uid();
  const bool is_own = row && (rule == nullptr || row->export_serial() == rule->serial()) &&
                      (!user || (row->has_user() && row->user() == *user));
  if (is_own) return OkStatus();
  return Status::Error(parts.state.Serves() ? ErrorCode::kUnknownSession : ErrorCode::kUnavailable,
                       "session {} is unknown to this metaserver", reader);
}

Result<std::optional<v1::FrozenTree>> DescribeTree(const ReadView& view, InodeId top,
                                                   bool also_thawing) {
  ASSIGN_OR_RETURN(const auto freeze, LoadRow<v1::FreezeRecord>(view, schema::FreezeKey(top)));
  if (!freeze || (freeze->thaw_id() != 0 && !also_thawing)) return std::nullopt;
  v1::FrozenTree tree;
  tree.set_top(top.value);
  tree.set_serial(freeze->serial());
  tree.set_notice_seconds(freeze->notice_seconds());
  return tree;
}

Status AddFrozenTrees(const ReadView& view, const v1::InodeRecord& inode,
                      v1::PeekResponse& response) {
  ASSIGN_OR_RETURN(const std::vector<InodeId> tops, FindFrozenTops(view, inode));
  for (const InodeId top : tops) {
    ASSIGN_OR_RETURN(auto tree, DescribeTree(view, top, /*also_thawing=*/true));
    if (tree) *response.add_trees() = *std::move(tree);
  }
  return OkStatus();
}

Status AddAge(const v1::PeekRequest& request, std::optional<BootTime> confirmed, BootTime now,
              v1::PeekResponse& response) {
  if (!request.has_max_age_ms()) return OkStatus();
  if (!confirmed) {
    return {ErrorCode::kUnavailable, "this metaserver has had no contact with a leader yet"};
  }
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(now - *confirmed);
  if (age.count() > request.max_age_ms() || age > kOldestPeek) {
    return Status::Error(ErrorCode::kUnavailable, "this metaserver may be {} ms behind",
                         age.count());
  }
  if (response.index() < request.min_index()) {
    return {ErrorCode::kUnavailable, "this metaserver lags behind one that answered earlier"};
  }
  response.set_age_ms(static_cast<uint32_t>(age.count()));
  return OkStatus();
}

Result<v1::PeekResponse> Peek(const HandlerParts& parts, const PeekCall& call) {
  const v1::PeekRequest& request = call.request();
  Freshness& freshness = parts.coordination.freshness();
  const std::optional<BootTime> confirmed = freshness.ConfirmedAt();
  const std::unique_ptr<ReadView> view = parts.state.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  RETURN_IF_ERROR(FinalOnlyOnLeader(parts.state, CheckHasTransactions(state)));
  const BootTime quiet_since = freshness.QuietSince(state.applied_index());
  const BootTime now = parts.sessions.clock().Now();
  if (!request.has_max_age_ms() && confirmed && now - *confirmed > 2 * kOldestPeek) {
    return Fail(ErrorCode::kUnavailable,
                "this metaserver has had no contact with a leader for hours");
  }
  v1::PeekResponse response;
  response.set_index(state.applied_index());
  response.set_is_leader(parts.state.Serves());
  response.set_quiet_ms(static_cast<uint64_t>((now - quiet_since) / std::chrono::milliseconds(1)));
  RETURN_IF_ERROR(AddAge(request, confirmed, now, response));
  RETURN_IF_ERROR(CheckReader(parts, call, *view));

  Result<v1::InodeRecord> inode = LoadInode(*view, InodeId(request.inode()));
  if (!inode && inode.error().code() != ErrorCode::kStaleHandle) return Fail(inode.error());
  if (!inode || inode->is_released()) return response;
  if (!request.has_max_age_ms()) {
    RETURN_IF_ERROR(AddFrozenTrees(*view, *inode, response));
    if (response.trees().empty() && !request.has_map()) return response;
  }
  *response.mutable_entry() = PeekedEntry(parts, call, *std::move(inode));
  const Status more = PeekAtMore(parts, call, *view, response);
  if (more.code() >= ErrorCode::kIoError) return Fail(more);
  if (more.ok()) return response;
  response.mutable_refusal()->set_code(static_cast<uint32_t>(more.code()));
  response.mutable_refusal()->set_message(more.message());
  return response;
}

// The hold is registered before the view is taken, so a removal either finds the holder or shows
// in the reply (rule C11). A delegate is not disturbed, and may remove the file all the same.
void HandlePeek(const HandlerParts& parts, const PeekCall& call) {
  const v1::PeekRequest& request = call.request();
  Result<v1::PeekResponse> response = Peek(parts, call);
  const bool holds =
      request.holds() && response && response->is_leader() && !response->entry().token().empty();
  if (!holds) return call.Finish(response);
  const auto again = [&parts, call] { HandlePeek(parts, call); };
  const SessionTable::OpenResult opened =
      parts.sessions.RegisterOpen(SessionId(request.reader()), InodeId(request.inode()), again);
  if (opened != SessionTable::OpenResult::kDeferred) call.Finish(Peek(parts, call));
}

// The gate lets the reply out only if this metaserver still leads after the view (rules M6, F2).
Result<v1::ConfirmResponse> Confirm(const ReadView& view, const v1::ConfirmRequest& request) {
  if (request.tops_size() > kMostPromises) {
    return Fail(ErrorCode::kTooLarge, "too many trees in one request: {} (limit {})",
                request.tops_size(), kMostPromises);
  }
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasTransactions(state));
  v1::ConfirmResponse response;
  response.set_index(state.applied_index());
  for (const uint64_t top : request.tops()) {
    ASSIGN_OR_RETURN(auto tree, DescribeTree(view, InodeId(top), /*also_thawing=*/false));
    if (tree) *response.add_promises() = *std::move(tree);
  }
  return response;
}

void HandleConfirm(const HandlerParts& parts,
                   const PendingRequest<v1::ConfirmRequest, v1::ConfirmResponse>& call) {
  call.Finish(Confirm(*parts.state.View(), call.request()));
}

}  // namespace

void RegisterPeekHandlers(RequestPipeline& pipeline) {
  pipeline.Serve(v1::METADATA_PEEK, Effect::kQuery, HandlePeek);
  pipeline.Serve(v1::METADATA_CONFIRM, Effect::kQuery, HandleConfirm);
}

}  // namespace cairn
