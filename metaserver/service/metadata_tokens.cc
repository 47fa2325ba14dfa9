#include <fcntl.h>

#include <utility>

#include "common/logging.h"
#include "metaserver/service/metadata_service.h"
#include "namespace/rows/rows.h"
#include "permissions/access.h"
#include "rpc/chunk_token.h"

namespace cairn {

namespace {
constexpr int kMostTokens = 1000;
}

// The right to the bytes was checked by the open that `entry` answers; what they would run with may
// have changed since.
Result<v1::EntryResponse> MetadataService::WithToken(const PeerIdentity& peer,
                                                     Result<v1::EntryResponse> entry,
                                                     SessionId session, uint32_t flags) {
  if (!entry || !entry->has_file()) return entry;
  const InodeId inode(entry->attributes().inode());
  RETURN_IF_ERROR(CheckLends(peer, inode, flags & O_ACCMODE));
  if ((TokenRights(flags) & kTokenWrite) != 0) sessions_.NoteOpenForWriting(session, inode);
  entry->set_token(tokens_.Issue(session, inode, TokenRights(flags), entry->file().generation()));
  return entry;
}

void MetadataService::AddReadToken(const PeerIdentity& peer, SessionId session,
                                   const v1::Caller& reader, v1::EntryResponse& entry) {
  const v1::Attributes& attributes = entry.attributes();
  const bool opens = IsTrusted(peer) && entry.lease() != v1::LEASE_NONE &&
                     entry.file().has_layout() && attributes.links() > 0;
  if (!opens || !cairn::CheckAccess(attributes, reader, kMayRead).ok()) return;
  entry.set_token(
      tokens_.Issue(session, InodeId(attributes.inode()), kTokenRead, entry.file().generation()));
}

// The token stands for the checks of an open. They are not repeated, because what was opened keeps
// its rights.
Status MetadataService::RegisterOpened(const PeerIdentity& peer, const v1::CloseRequest& request) {
  if (request.opened().empty()) return OkStatus();
  if (!IsTrusted(peer)) {
    return Status::Error(ErrorCode::kPermission, "user {} opens nothing under lease", peer.uid);
  }
  if (request.opened_size() > kMostTokens) {
    return Status::Error(ErrorCode::kTooLarge, "{} opened files, at most {}", request.opened_size(),
                         kMostTokens);
  }
  const SessionId session(request.session());
  size_t refused = 0;
  for (const v1::OpenedFile& file : request.opened()) {
    const std::optional<v1::TokenClaims> claims = tokens_.ClaimsOf(file.token(), session);
    const bool proven = claims && claims->inode() == file.inode();
    if (!proven || !sessions_.RegisterReported(session, InodeId(file.inode()))) ++refused;
  }
  // An error would make the mount repeat the request, and hold up its closes.
  if (refused > 0) LOG_WARN("open files not registered session={} count={}", session, refused);
  return OkStatus();
}

// The same rights once more, to the file as it is now. Empty: the session does not hold it open.
std::string MetadataService::RenewedToken(const PeerIdentity& peer, const std::string& token,
                                          SessionId session, const ReadView& view) {
  const std::optional<v1::TokenClaims> claims = tokens_.ClaimsOf(token, session);
  if (!claims || !sessions_.MayHold(session, InodeId(claims->inode()))) return {};
  const Result<v1::InodeRecord> inode = LoadInode(view, InodeId(claims->inode()));
  if (!inode) return {};
  const bool writes = (claims->rights() & kTokenWrite) != 0;
  if (writes && sessions_.IsOnlyReported(session, InodeId(claims->inode()))) return {};
  if (writes && !CheckLends(peer, InodeId(claims->inode()), O_WRONLY).ok()) return {};
  return tokens_.Issue(session, InodeId(claims->inode()), claims->rights(),
                       inode->file().generation());
}

// What was opened keeps its rights until it is closed, whatever becomes of the mode bits.
void MetadataService::RenewTokens(Call<v1::RenewTokensRequest, v1::RenewTokensResponse> call) {
  const v1::RenewTokensRequest& request = call.request();
  if (request.tokens_size() > kMostTokens) {
    return call.Fail(Status::Error(ErrorCode::kTooLarge, "{} tokens, at most {}",
                                   request.tokens_size(), kMostTokens));
  }
  const SessionId session(request.session());
  if (Status status = Hear(call.peer(), session); !status.ok()) return call.Fail(status);
  v1::RenewTokensResponse response;
  const std::unique_ptr<ReadView> view = state_.View();
  for (const std::string& token : request.tokens()) {
    response.add_tokens(RenewedToken(call.peer(), token, session, *view));
  }
  call.Reply(response);
}

}  // namespace cairn
