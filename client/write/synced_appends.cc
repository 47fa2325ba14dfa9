#include "client/write/synced_appends.h"

#include <algorithm>

namespace cairn::client {

bool SyncedAppends::IsLoneAppend() const {
  const WriteBuffer& buffer = contents_.buffer();
  const uint64_t stored_end = std::max(contents_.attributes().size(), contents_.commits().end());
  return buffer.segments() == 1 && buffer.Touches(stored_end, stored_end + 1) &&
         contents_.OnlyOverwrites(buffer.end());
}

bool SyncedAppends::CarriesRecord(const Segment& frame) const {
  return frame.last_write == recording_write_ && IsLoneAppend();
}

void SyncedAppends::OnFrameStored(const Segment& frame, const WriteAck& ack) {
  if (ack.append_time) record_ = {frame.last_write, ack.generation, frame.end(), *ack.append_time};
}

bool SyncedAppends::WouldRecover(uint64_t size_bytes) const {
  const uint64_t committed = contents_.attributes().size();
  if (!is_announced_ || committed == 0 || size_bytes <= committed) return false;
  const uint32_t index = contents_.ChunkOf(committed - 1);
  return index == contents_.ChunkOf(size_bytes - 1) && contents_.committed_chunks().Contains(index);
}

std::optional<SyncedAppends::Record> SyncedAppends::Recoverable() const {
  const bool counts = record_ && record_->generation == contents_.map().generation() &&
                      WouldRecover(record_->size_bytes);
  return counts ? record_ : std::nullopt;
}

void SyncedAppends::OnSynced(uint64_t write) {
  const std::optional<Record> record = Recoverable();
  if (record && record->write == write) durable_write_ = write;
}

void SyncedAppends::OnCommitBegun(uint64_t newest, v1::CommitWriteRequest& request) {
  request.set_defers_appends(record_ && !is_announced_ && !request.last());
  request.set_is_recoverable(IsDurable(newest) && !request.has_lost_writes());
  if (request.last()) is_announced_ = false;  // It may take effect even if its reply is lost.
}

void SyncedAppends::OnCommitAccepted(const v1::CommitWriteRequest& request) {
  is_announced_ |= request.defers_appends();
  if (request.last()) record_.reset();
}

}  // namespace cairn::client
