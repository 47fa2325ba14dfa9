#include "chunkserver/replication/write/era_sync.h"

#include "chunkserver/replication/core/seeded_bug.h"
#include "common/logging.h"

namespace cairn {

void EraSync::Hear(const v1::HeartbeatResponse& answer) {
  parts_.eras.TakeMoveEra(answer.move_era());
  parts_.eras.Take(answer.era());
  if (synced_ > answer.era()) synced_ = 0;  // The cluster was restored.
  const uint64_t era = answer.sync_era();
  if (era <= synced_ || parts_.eras.Passed() < era || is_flushing_.exchange(true)) return;
  parts_.workers.disk.Submit([this, era] { Flush(era); });
}

void EraSync::AddTo(v1::HeartbeatRequest& vitals) {
  vitals.set_passed_era(parts_.eras.Passed());
  vitals.set_synced_era(synced_);
}

void EraSync::Flush(uint64_t era) {
  const Status flushed =
      ReplicationBugIs(ReplicationBug::kEraNotFlushed) ? OkStatus() : parts_.disk.store().SyncAll();
  parts_.disk.StopIfFailed(flushed);
  if (flushed.ok()) synced_ = era;
  is_flushing_ = false;
  if (flushed.ok()) return parts_.table.WantRefresh();
  LOG_WARN("cannot flush the disk for a snapshot epoch era={} reason={}", era, flushed);
}

}  // namespace cairn
