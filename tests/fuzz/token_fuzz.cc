// Tokens as clients show them to a chunkserver.
#include "chunkserver/service/token_gate.h"
#include "rpc/chunk_token.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

constexpr std::string_view kSecret = "0123456789abcdef0123456789abcdef";

v1::HeartbeatResponse KeysAndTime() {
  v1::HeartbeatResponse answer;
  answer.mutable_time()->set_seconds(1000);
  v1::TokenKey& key = *answer.add_token_keys();
  key.set_id(1);
  key.set_secret(std::string(kSecret));
  return answer;
}

bool IsAdmitted(const v1::TokenClaims& claims, std::string_view token, uint32_t rights) {
  ManualClock clock;
  FenceList fences;
  GroupTable table(clock);
  TokenGate gate(fences, table, clock);
  gate.Hear(KeysAndTime());
  v1::ChunkAddress chunk;
  chunk.set_session(claims.session());
  chunk.set_inode(claims.inode());
  chunk.set_generation(claims.generation());
  const bool admitted = gate.Admit(chunk, token, rights).has_value();
  // What it remembers of a token decides as the token did.
  CAIRN_CHECK(gate.Admit(chunk, token, rights).has_value() == admitted);
  return admitted;
}

}  // namespace

CAIRN_FUZZ_TARGET(token, std::string_view bytes) {
  const std::optional<UncheckedToken> token = UncheckedToken::Parse(bytes);
  if (token.has_value()) {
    const bool sealed = token->IsSealedWith(kSecret);
    CAIRN_CHECK(sealed || !IsAdmitted(token->claims(), bytes, kTokenRead));
  }
  // The same bytes as claims that a metaserver has sealed.
  v1::TokenClaims claims;
  if (!claims.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  claims.DiscardUnknownFields();
  const std::string sealed = SealToken(claims, kSecret);
  if (sealed.size() > kMaxTokenBytes) return;
  const bool good = claims.key() == 1 && claims.expires() > 1000;
  CAIRN_CHECK(IsAdmitted(claims, sealed, kTokenRead) == (good && (claims.rights() & 1) != 0));
  CAIRN_CHECK(IsAdmitted(claims, sealed, kTokenWrite) == (good && (claims.rights() & 2) != 0));
}

}  // namespace cairn
