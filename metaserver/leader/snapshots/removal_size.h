// Tells what the removal of a snapshot would free. reclaim/removal_meter.h has the implementation.
#pragma once

#include <functional>
#include <string>

#include "cairn/v1/snapshot_records.pb.h"
#include "cairn/v1/snapshots.pb.h"
#include "common/status.h"

namespace cairn {

// Thread-safe.
class RemovalMeter {
 public:
  using Done = std::function<void(const Result<v1::RemoveSnapshotResponse>&)>;

  virtual ~RemovalMeter() = default;

  // Measures one page, and does not block. `done` runs once, on any thread. The first page has an
  // empty cursor. kInvalidArgument: no page has ended with this cursor.
  virtual void Measure(const v1::SnapshotRow& snapshot, std::string cursor, Done done) = 0;
};

}  // namespace cairn
