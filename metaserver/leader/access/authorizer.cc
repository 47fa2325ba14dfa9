#include "metaserver/leader/access/authorizer.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/logging.h"
#include "metaserver/machine/apply/required_version.h"
#include "metaserver/machine/rows/reach.h"
#include "namespace/operations/parents.h"
#include "namespace/operations/queries.h"
#include "namespace/rows/rows.h"
#include "permissions/confinement.h"
#include "rpc/chunk_token.h"

namespace cairn {
namespace {

Status SessionOfOtherExport(SessionId session) {
  return Status::Error(ErrorCode::kUnknownSession, "session {} does not belong to this export",
                       session);
}

// After a change of leader a session first says what it has open.
Status OpenFilesNotKnown(SessionId session) {
  return Status::Error(ErrorCode::kUnavailable, "session {} has not reported its open files yet",
                       session);
}

bool SomeCallerMayOpen(const v1::Export& rule, const v1::Attributes& attributes) {
  return SomeCallerMay(rule, attributes, kMayRead) || SomeCallerMay(rule, attributes, kMayWrite) ||
         SomeCallerMay(rule, attributes, kMayExecute);
}

// A kernel opens a program without the right to read it. An ordinary user would see its bytes.
uint32_t FlagsFor(const Principal& principal, uint32_t flags) {
  return principal.is_local_user() ? flags & ~kOpenToExecute : flags;
}

}  // namespace

// ---- Who asks ----

Result<Principal> Authorizer::Identify(const PeerIdentity& peer, Effect effect,
                                       SessionId session) const {
  if (peer.role != v1::ROLE_CLIENT) return Principal(peer);
  Result<std::optional<v1::Export>> rule = FindExport(*state_.View(), peer.name);
  if (rule) return Principal(peer, *std::move(rule));
  if (effect == Effect::kOpensSession) {
    LOG_WARN("mount refused peer={} reason={}", peer.address, rule.error());
  } else if (effect != Effect::kQuery && rule.error().code() == ErrorCode::kAccessDenied) {
    // A mount that has lost its export is told that its session is gone, so that it drops its
    // caches. It hears the reason when it opens the next one.
    return Fail(SessionOfOtherExport(session));
  }
  return Fail(rule.error());
}

// A member of release 0.3 would apply the command with the rights of root.
Status Authorizer::CheckSharedHostsVersion() const {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*state_.View()));
  if (state.cluster_version() >= kSharedHostsClusterVersion) return OkStatus();
  return {ErrorCode::kNotSupported, "this needs cluster version 4: run 'cairn upgrade finalize'"};
}

Result<bool> Authorizer::IsSessionOfExport(const v1::Export& rule, SessionId session) const {
  ASSIGN_OR_RETURN(const auto row,
                   LoadRow<v1::SessionRecord>(*state_.View(), schema::SessionKey(session)));
  return row && row->export_serial() == rule.serial();
}

Status Authorizer::BindSession(const PeerIdentity& peer, const Principal& principal,
                               v1::OpenSessionCommand& open) const {
  if (principal.is_local_user()) open.set_user(principal.user().uid());
  if (peer.role != v1::ROLE_CLIENT) return OkStatus();
  const std::unique_ptr<ReadView> view = state_.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  if (state.cluster_version() >= kExportsVersion) open.set_certificate(peer.name);
  const v1::Export* rule = principal.export_rule();
  if (rule == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const auto directory, view->Get(schema::InodeKey(InodeId(rule->inode()))));
  if (!directory) {
    return Status::Error(
        ErrorCode::kNotFound,
        "directory {} of export \"{}\" was removed; recreate it and run 'cairn export set'",
        rule->path(), rule->name());
  }
  open.set_export_serial(rule->serial());
  // The same mount gets another session under another export. An empty id stays invalid.
  if (!open.client_id().empty()) {
    open.set_client_id(fmt::format("{}@{}", open.client_id(), rule->serial()));
  }
  return OkStatus();
}

Result<ClaimedFiles> Authorizer::Believe(const Principal& principal,
                                         std::vector<InodeId> claimed) const {
  if (!principal.is_confined()) return ClaimedFiles{std::move(claimed), {}};
  std::ranges::sort(claimed);
  claimed.erase(std::unique(claimed.begin(), claimed.end()), claimed.end());
  const std::unique_ptr<ReadView> view = state_.View();
  const v1::Export* rule = principal.export_rule();
  Reach reach(*view, rule != nullptr ? v1::Caller() : principal.user());
  ClaimedFiles files;
  for (const InodeId inode : claimed) {
    ASSIGN_OR_RETURN(const auto record, FindInodeRow(*view, inode));
    if (!record) continue;
    const v1::Attributes& attributes = record->attributes();
    const bool may_open = rule != nullptr
                              ? IsRegularFile(*record) && SomeCallerMayOpen(*rule, attributes)
                              : reach.MayOpen(attributes);
    if (!may_open) continue;
    if (attributes.links() == 0) files.unnamed.push_back(inode);
    ASSIGN_OR_RETURN(const bool reaches, rule != nullptr ? IsInExport(*view, *rule, links_, *record)
                                                         : reach.Contains(*record));
    if (reaches) files.held.push_back(inode);
  }
  return files;
}

// ---- The inodes that a request names ----

Status Authorizer::CheckScope(const Principal& principal, const RequestScope& scope) const {
  return principal.is_local_user() ? CheckScopeOfUser(principal, scope)
                                   : CheckScopeOfExport(principal, scope);
}

Result<bool> Authorizer::Reaches(const ReadView& view, const Principal& principal,
                                 const v1::InodeRecord& inode) const {
  if (principal.is_local_user()) return Reach(view, principal.user()).Contains(inode);
  const v1::Export* rule = principal.export_rule();
  return rule == nullptr ? true : IsInExport(view, *rule, links_, inode);
}

bool Authorizer::Holds(SessionId session, InodeId inode) const {
  return sessions_.IsReclaimed(session) && sessions_.MayHold(session, inode);
}

// Inode numbers can be guessed, so a user gets only at what a path leads to, or what it holds open.
Status Authorizer::CheckScopeOfUser(const Principal& user, const RequestScope& scope) const {
  std::vector<InodeId> inodes = scope.directories;
  if (scope.inode) inodes.insert(inodes.begin(), *scope.inode);
  if (inodes.empty()) return OkStatus();
  const bool is_own = scope.session == SessionId() || sessions_.Touch(scope.session, user.uid());
  const SessionId session = is_own ? scope.session : SessionId();
  if (session != SessionId() && !sessions_.IsReclaimed(session)) return OpenFilesNotKnown(session);
  const std::unique_ptr<ReadView> view = state_.View();
  Reach reach(*view, user.user());
  for (const InodeId inode : inodes) {
    ASSIGN_OR_RETURN(const auto record, FindInodeRow(*view, inode));
    if (!record || sessions_.MayHold(session, inode)) continue;  // The handler says it is gone.
    ASSIGN_OR_RETURN(const bool reached, reach.Contains(*record));
    if (reached) continue;
    // The session that has ended may have had it open.
    if (!is_own) return Status::Error(ErrorCode::kUnknownSession, "session {}", scope.session);
    if (record->attributes().links() == 0) {
      return Status::Error(ErrorCode::kStaleHandle, "inode {} was removed", inode);
    }
    return Status::Error(ErrorCode::kAccessDenied, "user {} has no permission to reach inode {}",
                         user.user().uid(), inode);
  }
  return OkStatus();
}

// An inode that does not exist is refused here and not left to the handler: it could be made
// outside the export before the handler's command is applied.
Status Authorizer::CheckScopeOfExport(const Principal& client, const RequestScope& scope) const {
  const v1::Export& rule = *client.export_rule();
  if (scope.needs_session) {
    ASSIGN_OR_RETURN(const bool is_own, IsSessionOfExport(rule, scope.session));
    if (!is_own) return SessionOfOtherExport(scope.session);
  }
  if (scope.writes && rule.read_only()) {
    return Status::Error(ErrorCode::kReadOnly, "the export of \"{}\" is read-only", rule.name());
  }
  const std::unique_ptr<ReadView> view = state_.View();
  for (const InodeId directory : scope.directories) {
    ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadDirectory(*view, directory));
    RETURN_IF_ERROR(CheckInside(*view, rule, scope.session, record));
  }
  if (!scope.inode) return OkStatus();
  const InodeId inode = *scope.inode;
  if (scope.write_token) {
    // The token proves an open for writing, which the export has allowed.
    if (ProvesWriting(*scope.write_token, scope.session, inode)) return OkStatus();
    if (HasDeferredRights(client, scope.session, inode)) return OkStatus();
    if (!sessions_.IsReclaimed(scope.session)) return OpenFilesNotKnown(scope.session);
    return Status::Error(ErrorCode::kAccessDenied, "session {} has not opened inode {} for writing",
                         scope.session, inode);
  }
  if (scope.reads_past) {
    ASSIGN_OR_RETURN(const auto row, view->Get(schema::InodeKey(inode)));
    if (!row) return OkStatus();
  }
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(*view, inode));
  const bool exceeds_report = scope.writes && sessions_.IsOnlyReported(scope.session, inode);
  if (!Holds(scope.session, inode) || exceeds_report) {
    RETURN_IF_ERROR(CheckInside(*view, rule, scope.session, record));
  }
  const uint32_t rights = scope.vouched_rights;
  if (rights == 0 || SomeCallerMay(rule, record.attributes(), rights)) return OkStatus();
  return Status::Error(ErrorCode::kAccessDenied,
                       "inode {} is not accessible to users of export \"{}\"", inode, rule.name());
}

Status Authorizer::CheckInside(const ReadView& view, const v1::Export& rule, SessionId session,
                               const v1::InodeRecord& inode) const {
  ASSIGN_OR_RETURN(const bool inside, IsInExport(view, rule, links_, inode));
  if (inside) return OkStatus();
  if (session != SessionId() && !sessions_.IsReclaimed(session)) return OpenFilesNotKnown(session);
  const uint64_t id = inode.attributes().inode();
  if (inode.attributes().links() == 0 || !ListsAllParents(inode)) {
    return Status::Error(ErrorCode::kStaleHandle, "inode {} must be looked up again", id);
  }
  return Status::Error(ErrorCode::kAccessDenied,
                       "inode {} is not reachable from {}, the export of \"{}\"", id, rule.path(),
                       rule.name());
}

// ---- Writers ----

bool Authorizer::ProvesWriting(std::string_view token, SessionId session, InodeId inode) const {
  const std::optional<v1::TokenClaims> claims = tokens_.ClaimsOf(token, session);
  return claims && claims->inode() == inode.value && (claims->rights() & kTokenWrite) != 0;
}

Result<bool> Authorizer::Controls(const ReadView& view, const Principal& principal,
                                  const v1::InodeRecord& file) const {
  const v1::Attributes& attributes = file.attributes();
  if (!principal.ActsAs(attributes.uid())) return false;
  const bool may_lend = (attributes.mode() & (S_ISUID | S_ISGID)) != 0 || attributes.xattrs() > 0;
  if (!principal.is_local_user() || !may_lend) return true;
  ASSIGN_OR_RETURN(const bool lends,
                   LendsRights(view, InodeId(attributes.inode()), principal.user()));
  return !lends;
}

// A new leader does not know how a file was opened, but its owner could open it again anyway.
bool Authorizer::HasDeferredRights(const Principal& principal, SessionId session,
                                   InodeId inode) const {
  if (!principal.is_confined() || sessions_.IsOpenUnderDelegation(session, inode)) return true;
  if (!sessions_.IsReclaimedFile(session, inode)) return false;
  const std::unique_ptr<ReadView> view = state_.View();
  const Result<v1::InodeRecord> file = LoadInode(*view, inode);
  return file && Controls(*view, principal, *file).value_or(false);
}

Status Authorizer::CheckWriter(const Principal& principal, SessionId session, InodeId inode,
                               std::string_view token) const {
  if (!principal.is_local_user()) return OkStatus();
  if (ProvesWriting(token, session, inode) && sessions_.MayHold(session, inode)) return OkStatus();
  if (HasDeferredRights(principal, session, inode)) return OkStatus();
  return Status::Error(ErrorCode::kPermission, "session {} has not opened inode {} for writing",
                       session, inode);
}

Status Authorizer::CheckReader(const Principal& principal, SessionId session, InodeId inode,
                               std::string_view token) const {
  if (HasDeferredRights(principal, session, inode)) return OkStatus();
  const std::optional<v1::TokenClaims> claims = tokens_.ClaimsOf(token, session);
  if (claims && claims->inode() == inode.value && (claims->rights() & kTokenRead) != 0) {
    if (sessions_.MayHold(session, inode)) return OkStatus();
    // An export's mount reports only later what it has opened under its lease.
    const std::unique_ptr<ReadView> view = state_.View();
    ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(*view, inode));
    ASSIGN_OR_RETURN(const bool reaches, Reaches(*view, principal, file));
    if (reaches && principal.May(file.attributes(), kMayRead)) return OkStatus();
  }
  return Status::Error(ErrorCode::kPermission, "session {} has not opened inode {} for reading",
                       session, inode);
}

// A truncation ends the rights itself.
Status Authorizer::CheckLends(const Principal& principal, InodeId inode, uint32_t flags) const {
  const bool is_harmless = (flags & O_ACCMODE) == O_RDONLY || (flags & O_TRUNC) != 0;
  if (!principal.is_local_user() || is_harmless) return OkStatus();
  ASSIGN_OR_RETURN(const bool lends, LendsRights(*state_.View(), inode, principal.user()));
  if (!lends) return OkStatus();
  return Status::Error(ErrorCode::kPermission,
                       "inode {} has set-ID bits or capabilities, and a mount of user {} is not "
                       "trusted to clear them",
                       inode, principal.user().uid());
}

// ---- What only one kind of request has ----

Status Authorizer::Restrict(const Principal& principal, v1::CreateRequest& request) {
  request.set_flags(FlagsFor(principal, request.flags()));
  return OkStatus();
}

Status Authorizer::Restrict(const Principal& principal, v1::OpenRequest& request) {
  request.set_flags(FlagsFor(principal, request.flags()));
  return OkStatus();
}

Status Authorizer::Restrict(const Principal& principal, v1::SetAttributesRequest& request) const {
  if (principal.is_local_user() || request.has_mark_incomplete()) request.set_by_open_handle(false);
  const std::string& token = request.mark_incomplete().token();
  if (token.empty()) return OkStatus();
  // Before cluster version 4 the mark would be ignored, and the other fields applied.
  RETURN_IF_ERROR(CheckSharedHostsVersion());
  if (request.has_size() || !ProvesWriting(token, SessionIn(request), InodeId(request.inode())))
    return {ErrorCode::kPermission, "the session has not written this file"};
  request.set_by_open_handle(true);
  return OkStatus();
}

Status Authorizer::Restrict(const Principal& principal, v1::CloneFileRequest& request) {
  if (!KeepsSetId(principal.confinement())) request.set_clear_set_id(true);
  return OkStatus();
}

// BatchCheck looks at the commands inside.
Status Authorizer::Restrict(const Principal& principal, v1::CommitChangesRequest&) const {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*state_.View()));
  const bool is_read_only = principal.confinement().export_rule().read_only();
  if (state.cluster_version() >= kWideDelegationsClusterVersion && !is_read_only) return OkStatus();
  return Status(ErrorCode::kPermission, "this mount is not eligible for delegations");
}

Status Authorizer::Restrict(const Principal& principal, v1::CommitWriteRequest& request) const {
  if (!TellsOnlyOfReading(request)) {
    if (!KeepsSetId(principal.confinement())) request.set_clear_set_id(true);
    return OkStatus();
  }
  if (!principal.is_local_user()) return OkStatus();
  // It may have closed the file since it read it.
  ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(*state_.View(), InodeId(request.inode())));
  return CheckAccess(file.attributes(), principal.user(), kMayRead);
}

// The reply to a retry tells of the names as they are now.
Status Authorizer::Restrict(const Principal& principal, v1::RenameRequest& request) const {
  if (!principal.is_local_user()) return OkStatus();
  const std::unique_ptr<ReadView> view = state_.View();
  for (const uint64_t directory : {request.parent(), request.new_parent()}) {
    ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadDirectory(*view, InodeId(directory)));
    RETURN_IF_ERROR(CheckAccess(record.attributes(), request.caller(), kMayExecute));
  }
  return OkStatus();
}

// Without the right to search the directory, stat(2) would not tell the attributes either.
Status Authorizer::Restrict(const Principal& principal, v1::ReadDirectoryRequest& request) const {
  if (principal.is_local_user()) request.set_by_open_handle(false);
  if (!request.attributes()) return OkStatus();
  const Result<v1::InodeRecord> directory = LoadInode(*state_.View(), InodeId(request.inode()));
  request.set_attributes(directory && principal.May(directory->attributes(), kMayExecute));
  return OkStatus();
}

// One inode that is out of reach by now must not cost the others their access times.
Status Authorizer::Restrict(const Principal& principal,
                            v1::CommitAccessTimesRequest& request) const {
  if (request.accesses_size() > kMaxAccessTimes) return OkStatus();  // The handler refuses it.
  const SessionId session(request.id().session());
  const std::unique_ptr<ReadView> view = state_.View();
  const v1::Export* rule = principal.export_rule();
  Reach reach(*view, rule != nullptr ? v1::Caller() : principal.user());
  const auto is_refused = [&](const v1::CommitAccessTimesRequest::Access& access) {
    const Result<v1::InodeRecord> record = LoadInode(*view, InodeId(access.inode()));
    if (!record || (rule == nullptr && !principal.May(record->attributes(), kMayRead))) return true;
    if (Holds(session, InodeId(access.inode()))) return false;
    return !(rule != nullptr ? IsInExport(*view, *rule, links_, *record) : reach.Contains(*record))
                .value_or(false);
  };
  auto& accesses = *request.mutable_accesses();
  accesses.erase(std::remove_if(accesses.begin(), accesses.end(), is_refused), accesses.end());
  return OkStatus();
}

// ---- Replies ----

void Authorizer::NoteLink(const ReadView& view, const v1::Export& rule, const v1::Attributes& found,
                          InodeId directory) {
  if (found.inode() == 0 || S_ISDIR(found.mode())) return;
  const InodeId inode(found.inode());
  const Result<v1::InodeRecord> record = LoadInode(view, inode);
  if (record && !ListsAllParents(*record)) links_.Add(rule, inode, directory);
}

// The contents of a small file travel with its attributes.
std::optional<v1::EntryResponse> Authorizer::Filter(const Principal& principal,
                                                    const RequestScope& scope,
                                                    const v1::EntryResponse& entry) {
  const v1::Export* rule = principal.export_rule();
  if (rule != nullptr && !scope.directories.empty()) {
    NoteLink(*state_.View(), *rule, entry.attributes(), scope.directories.front());
  }
  const InodeId inode(entry.attributes().inode());
  const bool may_see = scope.write_token || !entry.token().empty() ||
                       principal.May(entry.attributes(), kMayRead) ||
                       (rule != nullptr && Holds(scope.session, inode));
  return may_see ? std::nullopt : std::optional(WithoutContents(entry));
}

// A listing has no contents of files, so it stays as it is.
std::optional<v1::ReadDirectoryResponse> Authorizer::Filter(
    const Principal& principal, const RequestScope& scope,
    const v1::ReadDirectoryResponse& listing) {
  if (principal.export_rule() == nullptr) return std::nullopt;
  const std::unique_ptr<ReadView> view = state_.View();
  for (const v1::DirectoryEntry& item : listing.entries()) {
    NoteLink(*view, *principal.export_rule(), item.entry().attributes(), *scope.inode);
  }
  return std::nullopt;
}

}  // namespace cairn
