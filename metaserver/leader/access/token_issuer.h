// Makes tokens for chunkservers (rpc/chunk_token.h), and the keys they are sealed with.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "common/ids.h"
#include "metaserver/runtime/admission.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// What open(2) with these flags may do with the bytes of a file, as rights of a token.
uint32_t TokenRights(uint32_t open_flags);

// Thread-safe.
class TokenIssuer {
 public:
  TokenIssuer(ReplicatedState& state, AdmissionCache& admission, const Clock& clock)
      : state_(state), admission_(admission), clock_(clock) {}

  // It reads rows only if the file has layers, or files move. Empty: there is no key yet, or no
  // session, or those rows have gone.
  std::string Issue(SessionId session, InodeId inode, uint32_t rights, const v1::FileMap& file);
  // What a token says that was made here for `session`; nullopt: it was not, or its key is gone.
  // Tokens that have run out count too.
  std::optional<v1::TokenClaims> ClaimsOf(std::string_view token, SessionId session);

  // Has a new key made when the latest is an hour old, or there is none. For the leader, now and
  // then.
  void RotateIfDue();

 private:
  std::string Seal(v1::TokenClaims claims);
  bool HasMoves();
  Status AddLayers(v1::TokenClaims& claims);

  ReplicatedState& state_;
  AdmissionCache& admission_;
  const Clock& clock_;
  std::atomic<bool> rotating_{false};
};

}  // namespace cairn
