// The changes that the mount has answered and the metaservers have not committed yet.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "cairn/v1/metadata.pb.h"
#include "common/clock.h"

namespace cairn::client {

// Changes are numbered from 1 and leave in that order, one batch at a time (rule L11).
// Thread-compatible.
class ChangeQueue {
 public:
  // A batch ends with the change that takes it to this size, or to a smaller `max_bytes`.
  static constexpr size_t kBatchBytes = 1u << 20;

  // Returns the number of the change.
  uint64_t Add(v1::QueuedChange change, BootTime now);
  // Adds fields to the command of a change. Returns false if it has been sent.
  bool Amend(uint64_t number, const std::string& fields);

  // Copies the oldest changes into `request`, up to the one numbered `last`, and returns the number
  // of the newest one there. REQUIRES: no batch is in flight.
  uint64_t BeginBatch(uint64_t last, v1::CommitChangesRequest& request,
                      size_t max_bytes = kBatchBytes);
  void FinishBatch();
  // Empties the queue and returns its changes. They count as committed, so that nobody waits.
  std::vector<v1::QueuedChange> Abandon();

  bool empty() const { return entries_.empty(); }
  uint64_t newest() const { return committed_ + entries_.size(); }
  uint64_t committed() const { return committed_; }
  size_t bytes() const { return bytes_; }
  // REQUIRES: the queue is not empty.
  BootTime oldest_time() const { return entries_.front().added; }

 private:
  struct Entry {
    v1::QueuedChange change;
    size_t bytes = 0;
    BootTime added;
  };

  std::deque<Entry> entries_;
  size_t in_flight_ = 0;  // So many of the oldest entries are in the batch.
  size_t bytes_ = 0;
  uint64_t committed_ = 0;
};

}  // namespace cairn::client
