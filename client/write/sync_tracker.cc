#include "client/write/sync_tracker.h"

#include <utility>

namespace cairn::client {

void SyncTracker::Add(uint32_t index, Epoch epoch, WritePlace place) {
  pending_.Add(index, epoch, place);
  ++acknowledgements_;
}

void SyncTracker::AddAll(const UnsyncedChunks& chunks) {
  pending_.AddAll(chunks);
  ++acknowledgements_;
}

void SyncTracker::ForgetOwnWrites() {
  pending_ = pending_.WithoutOwnWrites();
  ++acknowledgements_;
}

UnsyncedChunks SyncTracker::All() const {
  UnsyncedChunks chunks = pending_;
  chunks.AddAll(syncing_);
  return chunks;
}

UnsyncedChunks SyncTracker::Begin() {
  CAIRN_CHECK(!is_syncing());
  syncing_ = std::exchange(pending_, {});
  return syncing_;
}

void SyncTracker::End(const UnsyncedChunks& failed) {
  syncing_ = {};
  pending_.AddAll(failed);
}

void SyncTracker::OnCopySynced(uint64_t acknowledgements, const UnsyncedChunks& failed) {
  if (acknowledgements == acknowledgements_ && !is_syncing()) pending_ = failed;
}

}  // namespace cairn::client
