#include "chunkserver/replication/peers/writer_rates.h"

#include <algorithm>

namespace cairn {

void WriterRates::NoteWrite(const v1::WriteChunkRequest& write, BootTime now) {
  absl::MutexLock lock(&mu_);
  if (now >= next_expiry_) {
    next_expiry_ = now + kLifetime / 4;
    absl::erase_if(by_session_,
                   [now](const auto& entry) { return now - entry.second.heard > kLifetime; });
  }
  if (write.mount_rate_kib() == 0) return;
  by_session_[write.chunk().session()] = {write.mount_rate_kib(), now};
}

void WriterRates::NotePeer(ServerId server, const v1::WriterLoad& load) {
  absl::MutexLock lock(&mu_);
  peers_[server] = load;
}

v1::WriterLoad WriterRates::OwnLoad() const {
  absl::MutexLock lock(&mu_);
  v1::WriterLoad load;
  if (by_session_.size() < 2) return load;
  uint64_t sum = 0;
  for (const auto& [session, writer] : by_session_) sum += writer.rate_kib;
  const uint64_t outlier = sum / by_session_.size() / kOutlierRatio;
  uint64_t slowest = UINT32_MAX;
  for (const auto& [session, writer] : by_session_) {
    if (writer.rate_kib >= outlier) slowest = std::min<uint64_t>(slowest, writer.rate_kib);
  }
  const uint64_t cap = slowest + slowest / 4;
  for (const auto& [session, writer] : by_session_) {
    if (writer.rate_kib < outlier) continue;
    load.set_mounts(load.mounts() + 1);
    load.set_total_rate_kib(load.total_rate_kib() + std::min<uint64_t>(writer.rate_kib, cap));
  }
  return load;
}

uint32_t WriterRates::MeanWith(std::span<const ServerId> others) const {
  uint64_t lowest = UINT64_MAX;
  const auto add = [&lowest](const v1::WriterLoad& load) {
    if (load.mounts() > 0) lowest = std::min(lowest, load.total_rate_kib() / load.mounts());
  };
  add(OwnLoad());
  absl::MutexLock lock(&mu_);
  for (const ServerId server : others) {
    if (const auto peer = peers_.find(server); peer != peers_.end()) add(peer->second);
  }
  return lowest > UINT32_MAX ? 0 : static_cast<uint32_t>(lowest);
}

}  // namespace cairn
