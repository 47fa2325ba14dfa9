// Gives sessions the tokens for the bytes of their open files.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <string>

#include "metaserver/leader/access/authorizer.h"

namespace cairn {

// One request renews or reports at most so many.
inline constexpr int kMostTokens = 1000;

// Thread-safe.
class TokenGrants {
 public:
  TokenGrants(SessionTable& sessions, const Authorizer& authorizer, TokenIssuer& issuer)
      : sessions_(sessions), authorizer_(authorizer), issuer_(issuer) {}

  // Adds the token of an open with `flags`. REQUIRES: that open was allowed.
  Result<v1::EntryResponse> WithToken(const Principal& principal, SessionId session, uint32_t flags,
                                      Result<v1::EntryResponse> entry);
  // Adds a token with which the session may open the file under its lease (decision 0037), if
  // `reader` may read it and the entry has all that an open needs.
  void AddReadToken(const Principal& principal, SessionId session, const v1::Caller& reader,
                    v1::EntryResponse& entry);
  // Adds a token that can only sync the file. Moving a file needs no right to open it.
  void AddSyncToken(SessionId session, v1::EntryResponse& entry);
  // Adds a token in place of the writer's `token`, if that cannot write the file as it is now.
  void RefreshWriteToken(const Principal& principal, SessionId session, const std::string& token,
                         v1::EntryResponse& entry);
  // Registers the files that the session has opened with such tokens.
  Status RegisterOpened(const Principal& principal, const v1::CloseRequest& request);

  // These two return an empty token if the session cannot have one.

  // Returns the same rights once more, to the file as it is now.
  std::string Renew(const ReadView& view, const Principal& principal, SessionId session,
                    const std::string& token);
  // Returns a token to read the file. REQUIRES: the session is the principal's, and that may.
  std::string IssueForReading(SessionId session, const v1::EntryResponse& file) {
    return issuer_.Issue(session, InodeId(file.attributes().inode()), TokenRights(O_RDONLY),
                         file.file());
  }
  // Returns the token of a file that the session has opened under a delegation.
  std::string IssueDeferred(const ReadView& view, const Principal& principal, SessionId session,
                            InodeId inode);

 private:
  bool MayRenew(const Principal& principal, SessionId session, const v1::TokenClaims& claims) const;

  SessionTable& sessions_;
  const Authorizer& authorizer_;
  TokenIssuer& issuer_;
};

}  // namespace cairn
