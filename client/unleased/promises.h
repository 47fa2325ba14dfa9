// Keeps the leader's promises that frozen trees stay as they are (rule F2).
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "client/metadata/session.h"
#include "common/thread_pool.h"

namespace cairn::client {

// What was read while the tree was frozen with this serial is true until that time.
struct Promise {
  uint64_t serial = 0;
  std::atomic<BootTime> until{};
};
using PromisePtr = std::shared_ptr<Promise>;

// A promise is renewed while anything refers to it, and is given up as soon as its tree begins to
// thaw. Thread-safe. The pool must stop before this is destroyed.
class Promises {
 public:
  // `on_end` runs in the pool after promises have ended.
  Promises(LeaderChannel& leader, ThreadPool& pool, std::function<void()> on_end)
      : leader_(leader), pool_(pool), on_end_(std::move(on_end)) {}

  // Returns a valid promise for one of the trees, or null. It asks the leader if it has none.
  PromisePtr Find(const google::protobuf::RepeatedPtrField<v1::FrozenTree>& trees);
  bool any() const { return any_; }

 private:
  PromisePtr FindKept(const google::protobuf::RepeatedPtrField<v1::FrozenTree>& trees);
  void Confirm(const v1::ConfirmRequest& request);
  void Renew();
  void ScheduleRenewal() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  struct Kept {
    PromisePtr promise;
    BootTime renew_at;
  };

  LeaderChannel& leader_;
  ThreadPool& pool_;
  const std::function<void()> on_end_;
  std::atomic<bool> any_{false};
  absl::Mutex mu_;
  absl::flat_hash_map<uint64_t, Kept> kept_ ABSL_GUARDED_BY(mu_);  // The key is the tree's top.
  bool has_ended_ ABSL_GUARDED_BY(mu_) = false;                    // `on_end_` is yet to run.
  bool is_scheduled_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
