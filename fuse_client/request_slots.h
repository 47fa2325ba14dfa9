// Keeps the requests in flight in shared memory, so that none is left unanswered after a crash
// (decision 0073). The kernel itself copies the start of each request into a slot.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/crash_state.pb.h"
#include "common/clock.h"
#include "rpc/record_store.h"

namespace cairn::fuse {

// A request that an earlier process has read.
struct InheritedRequest {
  std::string message;     // It may be only the start.
  uint32_t suspicion = 0;  // It grows with each crash in which the request is in flight.
};

// Thread-safe. Under its lock it takes only that of RecordStore.
class RequestSlots {
 public:
  // Without records it only reads.
  explicit RequestSlots(RecordStore* records) : records_(records) {}

  // Works like read(2). A request that gets no reply is not kept.
  ssize_t Read(int descriptor, void* buffer, size_t size);
  void Add(const InheritedRequest& request);
  // Keeps all of a request that only reads or waits.
  void KeepWhole(uint64_t request, std::string_view message);
  // To be called after the reply was written.
  void OnAnswered(uint64_t request);

  struct Contents {
    std::vector<InheritedRequest> requests;  // The oldest comes first. Some may have been answered.
    BootTime last_reply;
  };
  static Contents Parse(const v1::CrashState& state);

 private:
  struct Slot;
  class Loan;

  Slot* Take();

  RecordStore* const records_;
  absl::Mutex mu_;
  std::vector<Slot*> free_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint64_t, Slot*> used_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
