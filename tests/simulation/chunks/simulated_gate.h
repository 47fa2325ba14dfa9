// The real gate, with what can be done wrong around it.
#pragma once

#include <string_view>

#include "chunkserver/service/token_gate.h"
#include "tests/simulation/chunks/chunk_bug.h"

namespace cairn::simulation::chunks {

class SimulatedGate final : public AccessGate {
 public:
  explicit SimulatedGate(TokenGate& gate) : gate_(gate) {}

  Result<TokenPermit> Admit(const v1::ChunkAddress& chunk, std::string_view token,
                            uint32_t rights) override {
    Result<TokenPermit> permit = gate_.Admit(chunk, token, rights);
    const bool is_fenced = !permit.has_value() && permit.error().code() == ErrorCode::kFenced;
    if (is_fenced && ChunkBugIs(ChunkBug::kFenceIgnored)) return TokenPermit();
    if (permit && ChunkBugIs(ChunkBug::kTicketDropped)) permit->ticket = SessionTicket();
    return permit;
  }

 private:
  TokenGate& gate_;
};

}  // namespace cairn::simulation::chunks
