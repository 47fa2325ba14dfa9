#include "metaserver/api/metadata/token_grants.h"

#include <fcntl.h>

#include <optional>

#include "common/logging.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"
#include "rpc/chunk_token.h"

namespace cairn {
namespace {

// A listing has a token for each file, and one with very many layers is long.
constexpr size_t kLongestUnaskedToken = 1024;

}  // namespace

// The rights that the file lends may have changed since the open was checked.
Result<v1::EntryResponse> TokenGrants::WithToken(const Principal& principal, SessionId session,
                                                 uint32_t flags, Result<v1::EntryResponse> entry) {
  if (!entry || !entry->has_file()) return entry;
  const InodeId inode(entry->attributes().inode());
  RETURN_IF_ERROR(authorizer_.CheckLends(principal, inode, flags & O_ACCMODE));
  if ((TokenRights(flags) & kTokenWrite) != 0) sessions_.NoteOpenForWriting(session, inode);
  entry->set_token(issuer_.Issue(session, inode, TokenRights(flags), entry->file()));
  return entry;
}

void TokenGrants::AddReadToken(const Principal& principal, SessionId session,
                               const v1::Caller& reader, v1::EntryResponse& entry) {
  const v1::Attributes& attributes = entry.attributes();
  const bool opens = !principal.is_local_user() && entry.lease() != v1::LEASE_NONE &&
                     entry.file().has_layout() && attributes.links() > 0;
  if (!opens || !CheckAccess(attributes, reader, kMayRead).ok()) return;
  entry.set_token(issuer_.Issue(session, InodeId(attributes.inode()), kTokenRead, entry.file()));
  if (entry.token().size() > kLongestUnaskedToken) entry.clear_token();
}

void TokenGrants::AddSyncToken(SessionId session, v1::EntryResponse& entry) {
  const InodeId inode(entry.attributes().inode());
  if (entry.has_file()) entry.set_token(issuer_.Issue(session, inode, kTokenSync, entry.file()));
}

// The token stands for the checks of an open. They are not repeated, because what was opened keeps
// its rights.
Status TokenGrants::RegisterOpened(const Principal& principal, const v1::CloseRequest& request) {
  if (request.opened().empty()) return OkStatus();
  if (principal.is_local_user()) {
    return Status::Error(ErrorCode::kPermission, "user {} may not open files under a lease",
                         principal.user().uid());
  }
  if (request.opened_size() > kMostTokens) {
    return Status::Error(ErrorCode::kTooLarge,
                         "too many opened files in one request: {} (limit {})",
                         request.opened_size(), kMostTokens);
  }
  const SessionId session(request.session());
  size_t refused = 0;
  for (const v1::OpenedFile& file : request.opened()) {
    const std::optional<v1::TokenClaims> claims = issuer_.ClaimsOf(file.token(), session);
    const bool proven = claims && claims->inode() == file.inode() && claims->rights() != kTokenSync;
    if (!proven || !sessions_.RegisterReported(session, InodeId(file.inode()))) ++refused;
  }
  // An error would make the mount repeat the request, and hold up its closes.
  if (refused > 0) LOG_WARN("open files not registered session={} count={}", session, refused);
  return OkStatus();
}

// What was opened keeps its rights until it is closed, whatever becomes of the mode bits.
bool TokenGrants::MayRenew(const Principal& principal, SessionId session,
                           const v1::TokenClaims& claims) const {
  const InodeId inode(claims.inode());
  if (!sessions_.MayHold(session, inode)) return false;
  return (claims.rights() & kTokenWrite) == 0 ||
         (!sessions_.IsOnlyReported(session, inode) &&
          authorizer_.CheckLends(principal, inode, O_WRONLY).ok());
}

std::string TokenGrants::Renew(const ReadView& view, const Principal& principal, SessionId session,
                               const std::string& token) {
  const std::optional<v1::TokenClaims> claims = issuer_.ClaimsOf(token, session);
  if (!claims || !MayRenew(principal, session, *claims)) return {};
  const InodeId inode(claims->inode());
  const Result<v1::InodeRecord> file = LoadInode(view, inode);
  if (!file) return {};
  return issuer_.Issue(session, inode, claims->rights(), file->file());
}

void TokenGrants::RefreshWriteToken(const Principal& principal, SessionId session,
                                    const std::string& token, v1::EntryResponse& entry) {
  const v1::FileMap& file = entry.file();
  if (file.write_era() == 0) return;
  const InodeId inode(entry.attributes().inode());
  const std::optional<v1::TokenClaims> claims = issuer_.ClaimsOf(token, session);
  if (!claims || claims->inode() != inode.value || (claims->rights() & kTokenWrite) == 0) return;
  const bool is_current = claims->era() == file.write_era() &&
                          claims->generation() == file.generation() &&
                          (!claims->has_top() || claims->top() != 0);
  if (!is_current && MayRenew(principal, session, *claims)) {
    entry.set_token(issuer_.Issue(session, inode, claims->rights(), file));
  }
}

std::string TokenGrants::IssueDeferred(const ReadView& view, const Principal& principal,
                                       SessionId session, InodeId inode) {
  const Result<v1::InodeRecord> file = LoadRegularFile(view, inode);
  if (!file || !authorizer_.HasDeferredRights(principal, session, inode)) return {};
  if (!authorizer_.CheckLends(principal, inode, O_RDWR).ok()) return {};
  return issuer_.Issue(session, inode, TokenRights(O_RDWR), file->file());
}

}  // namespace cairn
