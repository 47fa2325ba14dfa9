#include "client/chunks/joined_read.h"

#include <algorithm>
#include <utility>

namespace cairn::client {

Payload Concatenate(const std::vector<Payload>& pieces) {
  if (pieces.size() == 1) return pieces.front();
  size_t size = 0;
  for (const Payload& piece : pieces) size += piece.size();
  Payload all = Payload::Allocate(size);
  auto to = all.writable().begin();
  for (const Payload& piece : pieces) to = std::ranges::copy(piece.bytes(), to).out;
  return all;
}

void JoinedRead::Add(size_t piece, std::optional<UnverifiedBlocks> blocks) {
  absl::ReleasableMutexLock lock(&mu_);
  if (done_ == nullptr) return;
  const bool has_failed = !blocks;
  if (!has_failed) pieces_[piece] = *std::move(blocks);
  if (!has_failed && --missing_ > 0) return;
  const Done done = std::exchange(done_, nullptr);
  const std::vector<UnverifiedBlocks> pieces = std::move(pieces_);
  lock.Release();
  if (has_failed) return done(std::nullopt);

  UnverifiedBlocks all;
  std::vector<Payload> bytes;
  for (const UnverifiedBlocks& each : pieces) {
    bytes.push_back(each.bytes);
    all.crcs.insert(all.crcs.end(), each.crcs.begin(), each.crcs.end());
  }
  all.bytes = Concatenate(bytes);
  done(std::move(all));
}

}  // namespace cairn::client
