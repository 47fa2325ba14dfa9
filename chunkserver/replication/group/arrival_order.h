// Lets a call wait for the calls that have arrived before it, whichever threads run them. A syncing
// member needs that, because its primary does not wait for the writes that it sends (rule C6).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn {

// Each group has one. Thread-safe.
class ArrivalOrder {
 public:
  // The call counts as under way for as long as this exists.
  class Ticket {
   public:
    // A call without a chunk concerns all of them.
    Ticket(std::shared_ptr<ArrivalOrder> order, std::optional<ChunkId> chunk);
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;
    ~Ticket();

    // Waits for those that concern the same chunk. Returns false at the deadline.
    bool WaitForEarlier(Deadline deadline) const;

   private:
    const std::shared_ptr<ArrivalOrder> order_;  // A queued call may outlive its group.
    uint64_t number_ = 0;
  };

 private:
  absl::Mutex mu_;
  uint64_t arrivals_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint64_t, std::optional<ChunkId>> under_way_ ABSL_GUARDED_BY(mu_);
};

// It is null for a call whose order does not matter.
using Arrival = std::shared_ptr<const ArrivalOrder::Ticket>;

// Fails with kBusy at the deadline.
Status WaitForEarlier(const Arrival& arrival, Deadline deadline);

}  // namespace cairn
