#include "chunkserver/replication/peers/writer_rates.h"

namespace cairn {

void WriterRates::NoteWrite(const v1::WriteChunkRequest& write, BootTime now) {
  absl::MutexLock lock(&mu_);
  if (now >= next_expiry_) {
    next_expiry_ = now + kLifetime / 4;
    absl::erase_if(by_session_,
                   [now](const auto& entry) { return now - entry.second.heard > kLifetime; });
    total_rate_kib_ = 0;
    for (const auto& [session, writer] : by_session_) total_rate_kib_ += writer.rate_kib;
  }
  if (write.mount_rate_kib() == 0) return;
  Writer& writer = by_session_[write.chunk().session()];
  total_rate_kib_ = total_rate_kib_ - writer.rate_kib + write.mount_rate_kib();
  writer = {write.mount_rate_kib(), now};
}

void WriterRates::NotePeer(ServerId server, const v1::WriterLoad& load) {
  absl::MutexLock lock(&mu_);
  peers_[server] = load;
}

v1::WriterLoad WriterRates::OwnLoad() const {
  absl::MutexLock lock(&mu_);
  v1::WriterLoad load;
  if (by_session_.size() < 2) return load;
  load.set_mounts(static_cast<uint32_t>(by_session_.size()));
  load.set_total_rate_kib(total_rate_kib_);
  return load;
}

uint32_t WriterRates::MeanWith(std::span<const ServerId> others) const {
  const v1::WriterLoad own = OwnLoad();
  uint64_t mounts = own.mounts();
  uint64_t total_kib = own.total_rate_kib();
  absl::MutexLock lock(&mu_);
  for (const ServerId server : others) {
    const auto peer = peers_.find(server);
    if (peer == peers_.end()) continue;
    mounts += peer->second.mounts();
    total_kib += peer->second.total_rate_kib();
  }
  return mounts == 0 ? 0 : static_cast<uint32_t>(total_kib / mounts);
}

}  // namespace cairn
