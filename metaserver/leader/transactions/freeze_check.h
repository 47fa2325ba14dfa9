// Runs CheckFreezes() on the leader without blocking a request thread (decision 0061).
#pragma once

#include <functional>
#include <memory>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/transaction.pb.h"
#include "common/thread_pool.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Thread-safe.
class FreezeCheck {
 public:
  explicit FreezeCheck(ReplicatedState& state) : state_(state) {}

  // `done` runs at once for a small tree, and on another thread for a large one.
  void Run(const v1::TransactRequest& request, const std::function<void(const Status&)>& done);
  void Stop();

 private:
  ReplicatedState& state_;
  absl::Mutex mu_;
  std::unique_ptr<ThreadPool> pool_ ABSL_GUARDED_BY(mu_);  // The first large tree starts it.
};

}  // namespace cairn
