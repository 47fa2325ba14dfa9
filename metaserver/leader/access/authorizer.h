// Decides what a principal may ask of the Metadata service, and what it may see of the replies.
// Decision 0016 has the rules for exports.
#pragma once

#include <optional>
#include <string_view>
#include <type_traits>
#include <vector>

#include "metaserver/leader/access/export_scope.h"
#include "metaserver/leader/access/principal.h"
#include "metaserver/leader/access/request_scope.h"
#include "metaserver/leader/access/token_issuer.h"
#include "metaserver/leader/sessions/session_table.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// The files that a session holds open, of those that it claims when it is opened again.
struct ClaimedFiles {
  std::vector<InodeId> held;
  std::vector<InodeId> unnamed;  // These are held only if their orphan rows say so.
};

// Thread-safe.
class Authorizer {
 public:
  Authorizer(ReplicatedState& state, SessionTable& sessions, TokenIssuer& tokens)
      : state_(state), sessions_(sessions), tokens_(tokens) {}

  // Returns who asks, and takes out of the request what that principal is not believed.
  // kAccessDenied: it has no export, or cannot reach an inode. kPermission: it names a caller that
  // it may not speak for. kReadOnly: its export is. kUnknownSession: the session is another's.
  // kStaleHandle: an inode has no name.
  template <typename Request>
  Result<Principal> Authorize(const PeerIdentity& peer, Effect effect, Request& request);

  // Returns the reply without what the principal may not see, or nullopt if it may see all.
  std::optional<v1::EntryResponse> Filter(const Principal& principal, const RequestScope& scope,
                                          const v1::EntryResponse& entry);
  std::optional<v1::ReadDirectoryResponse> Filter(const Principal& principal,
                                                  const RequestScope& scope,
                                                  const v1::ReadDirectoryResponse& listing);

  // Ties a session that is being opened to the principal. Returns kNotFound if the directory of its
  // export was removed.
  Status BindSession(const PeerIdentity& peer, const Principal& principal,
                     v1::OpenSessionCommand& open) const;
  // A confined peer may lie, so it does not hold what it could not have opened.
  Result<ClaimedFiles> Believe(const Principal& principal, std::vector<InodeId> claimed) const;

  // Returns whether a path leads the principal to the inode.
  Result<bool> Reaches(const ReadView& view, const Principal& principal,
                       const v1::InodeRecord& inode) const;
  // Returns whether the principal could give itself every right to the file. Only such files are
  // delegated to a confined mount, so nothing that it does with them needs a check of mode bits.
  Result<bool> Controls(const ReadView& view, const Principal& principal,
                        const v1::InodeRecord& file) const;
  // Returns whether a session that has no token of the file may read and write it. That is so if it
  // has opened the file under a delegation.
  bool HasDeferredRights(const Principal& principal, SessionId session, InodeId inode) const;

  // Returns kPermission unless the session has opened the file for writing.
  Status CheckWriter(const Principal& principal, SessionId session, InodeId inode,
                     std::string_view token) const;
  // Returns kPermission unless a confined session may read the bytes of the file.
  Status CheckReader(const Principal& principal, SessionId session, InodeId inode,
                     std::string_view token) const;
  // Returns kPermission if an ordinary user would write a program that runs with another's rights.
  // Chunkservers take such bytes, and no commit needs to follow that would end the rights.
  Status CheckLends(const Principal& principal, InodeId inode, uint32_t flags) const;

 private:
  Result<Principal> Identify(const PeerIdentity& peer, Effect effect, SessionId session) const;
  Status CheckSharedHostsVersion() const;
  Result<bool> IsSessionOfExport(const v1::Export& rule, SessionId session) const;
  Status CheckScope(const Principal& principal, const RequestScope& scope) const;
  Status CheckScopeOfUser(const Principal& user, const RequestScope& scope) const;
  Status CheckScopeOfExport(const Principal& client, const RequestScope& scope) const;
  Status CheckInside(const ReadView& view, const v1::Export& rule, SessionId session,
                     const v1::InodeRecord& inode) const;
  bool Holds(SessionId session, InodeId inode) const;
  bool ProvesWriting(std::string_view token, SessionId session, InodeId inode) const;
  void NoteLink(const ReadView& view, const v1::Export& rule, const v1::Attributes& found,
                InodeId directory);

  // These are for confined principals, and for what only one kind of request has.
  static Status Restrict(const Principal&, google::protobuf::Message&) { return OkStatus(); }
  static Status Restrict(const Principal& principal, v1::CreateRequest& request);
  static Status Restrict(const Principal& principal, v1::OpenRequest& request);
  Status Restrict(const Principal& principal, v1::SetAttributesRequest& request) const;
  static Status Restrict(const Principal& principal, v1::CloneFileRequest& request);
  Status Restrict(const Principal& principal, v1::CommitChangesRequest& request) const;
  Status Restrict(const Principal& principal, v1::CommitWriteRequest& request) const;
  Status Restrict(const Principal& principal, v1::RenameRequest& request) const;
  Status Restrict(const Principal& principal, v1::ReadDirectoryRequest& request) const;
  Status Restrict(const Principal& principal, v1::CommitAccessTimesRequest& request) const;

  ReplicatedState& state_;
  SessionTable& sessions_;
  TokenIssuer& tokens_;
  LinkCache links_;
};

template <typename Request>
Result<Principal> Authorizer::Authorize(const PeerIdentity& peer, Effect effect, Request& request) {
  ASSIGN_OR_RETURN(Principal principal, Identify(peer, effect, SessionIn(request)));
  if constexpr (requires { request.caller(); }) {
    if (request.caller().is_unprivileged()) RETURN_IF_ERROR(CheckSharedHostsVersion());
  }
  if (!principal.is_confined()) return principal;
  if constexpr (requires { request.clear_session(); }) {
    // A query with another export's session is answered as if it had none.
    if (effect == Effect::kQuery && principal.export_rule() != nullptr) {
      ASSIGN_OR_RETURN(const bool is_own,
                       IsSessionOfExport(*principal.export_rule(), SessionIn(request)));
      if (!is_own) request.clear_session();
    }
  }
  RETURN_IF_ERROR(CheckScope(principal, ScopeOf(request, effect)));
  if constexpr (requires { request.is_deferred(); }) {
    // The mount has checked this open, and the mode may forbid it by now.
    if (request.is_deferred() && (request.flags() & O_TRUNC) == 0 &&
        HasDeferredRights(principal, SessionIn(request), InodeId(request.inode()))) {
      request.clear_caller();
      return principal;
    }
  }
  if constexpr (requires { request.caller(); }) {
    // The caller of this one counts only for a token, which an ordinary user does not get.
    bool may_lack_caller = std::is_same_v<Request, v1::GetAttributesRequest>;
    if constexpr (std::is_same_v<Request, v1::PeekRequest>) may_lack_caller = !NeedsCaller(request);
    Status adopted = principal.Adopt(*request.mutable_caller());
    if (!adopted.ok() && !may_lack_caller) return Fail(std::move(adopted));
  }
  RETURN_IF_ERROR(Restrict(principal, request));
  return principal;
}

}  // namespace cairn
