// Limits how much unwritten data a whole mount may buffer: by memory, and by what it can drain in a
// few seconds (decision 0053).
#pragma once

#include <cstdint>
#include <functional>
#include <list>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"

namespace cairn::client {

// Writers are served in order, except that small writes pass a large one until they have had as
// many bytes. An unused budget accepts a request of any size. Thread-safe. Its lock is a leaf.
class WriteBudget {
 public:
  // `drain_limit` returns how many bytes would drain in time. It may take only leaf locks.
  WriteBudget(uint64_t memory_bytes, std::function<uint64_t()> drain_limit)
      : memory_bytes_(memory_bytes), drain_limit_(std::move(drain_limit)) {}

  // A write's place in the queue, which it keeps between waits. Confined to one thread.
  class Request {
   public:
    Request(WriteBudget& budget, uint64_t bytes);
    ~Request();
    Request(const Request&) = delete;
    Request& operator=(const Request&) = delete;

    // Acquires the bytes. Returns false if the deadline passes first.
    bool Await(Deadline deadline);

   private:
    friend class WriteBudget;
    WriteBudget& budget_;
    const uint64_t bytes_;
    uint64_t overtaken_bytes_ = 0;  // Guarded by the budget's lock.
  };

  // Returns false if the write would have to wait.
  bool TryAcquire(uint64_t bytes);
  // Ignores the drain limit and the queue.
  bool TryAcquireMemory(uint64_t bytes) { return TryAcquireUpTo(bytes, memory_bytes_); }
  // Does the same, and may exceed the memory limit by a quarter.
  bool TryOverdraw(uint64_t bytes) {
    return TryAcquireUpTo(bytes, memory_bytes_ + memory_bytes_ / 4);
  }
  void Release(uint64_t bytes);

  uint64_t used() const;
  // Returns whether half of the memory is used.
  bool Tight() const { return used() > memory_bytes_ / 2; }

 private:
  bool TryAcquireUpTo(uint64_t bytes, uint64_t limit);
  void FollowTarget(uint64_t target, uint64_t released_bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool MayTake(uint64_t bytes, const Request* request) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void Take(uint64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const uint64_t memory_bytes_;
  const std::function<uint64_t()> drain_limit_;
  mutable absl::Mutex mu_;
  uint64_t used_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t limit_ ABSL_GUARDED_BY(mu_) = 0;
  std::list<Request*> waiting_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
