// Lets everybody in who is not shut out: for tests of what stands behind the gate. A token that is
// a serialized TokenClaims names its layers and its era.
#pragma once

#include "chunkserver/service/access_gate.h"

namespace cairn {

class OpenGate final : public AccessGate {
 public:
  explicit OpenGate(FenceList& fences) : fences_(fences) {}

  Result<TokenPermit> Admit(const v1::ChunkAddress& chunk, std::string_view token,
                            uint32_t) override {
    v1::TokenClaims claims;
    if (!claims.ParseFromArray(token.data(), static_cast<int>(token.size()))) claims.Clear();
    const SessionId session(chunk.session());
    SessionUsePtr use = fences_.UseOf(session);
    if (use->Enter()) return TokenPermit{SessionTicket(std::move(use)), LayerAccessOf(claims)};
    return Fail(ErrorCode::kFenced, "session {} is shut out", session);
  }

 private:
  FenceList& fences_;
};

}  // namespace cairn
