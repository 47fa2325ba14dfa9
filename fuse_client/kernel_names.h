// Tracks the names that the kernel may use without a lookup (decision 0020).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"
#include "fuse_client/thread_activity.h"

namespace cairn::fuse {

// The monotonic clock as of the kernel's last tick, which is what its timeouts count.
class TickClock final : public Clock {
 public:
  BootTime Now() const override;
  WallTime WallNow() const override { return SystemClock().WallNow(); }
  static Duration Tick();
};

// The kernel cannot be told safely to drop a name, so a name is granted for a short time and then
// waited out. That time begins when the calling thread takes the reply, which a preempted thread
// does late. A grant therefore lasts until its thread is seen to have gone on. Thread-safe.
class KernelNames {
 public:
  static constexpr Duration kTimeout = std::chrono::milliseconds(10);
  // A thread that shows no sign of life for this long is assumed to have taken its reply.
  static constexpr Duration kMaxTakeTime = std::chrono::seconds(1);
  // After a recall had to wait, the names of that directory are not granted for this long.
  static constexpr Duration kPause = std::chrono::seconds(10);

  struct Name {
    InodeId directory;
    std::string text;
    friend bool operator==(const Name&, const Name&) = default;
  };
  using Observe = std::function<ThreadActivity(uint32_t thread)>;

  KernelNames(const Clock& clock, Duration tick, Observe observe)
      : clock_(clock), tick_(tick), observe_(std::move(observe)) {}

  // Nothing is granted before this is called.
  void Enable() { enabled_ = true; }
  bool IsEnabled() const { return enabled_; }

  // Announces a reply to `thread` that lets the kernel keep a name. The caller checks the lease
  // only afterwards, so that a recall either fails that check or finds the grant. Returns a number
  // for EndGrant(), or nullopt if the name must not be kept.
  std::optional<uint64_t> BeginGrant(uint32_t thread, Name name, InodeId child);
  // The reply is written. `granted` tells whether it had a timeout.
  void EndGrant(uint32_t thread, uint64_t number, bool granted);
  // A thread that sends a request and waits for it has taken its previous reply.
  void OnRequest(uint32_t thread);

  // A rename is about to be answered, and the kernel keeps the timeout of a name that it moves.
  // Returns the inode if `from` is granted. The grant then covers `to` as well.
  std::optional<InodeId> OnRename(const Name& from, const Name& to);

  // Returns whether the kernel has no name of the directory left, or of any directory for 0.
  // Otherwise it pauses further grants there. It does not block.
  bool Recall(InodeId directory);
  // Does the same after a look at the threads that may not have taken their replies. It may block.
  bool Poll(InodeId directory);

 private:
  struct Grant {
    uint64_t number = 0;
    std::vector<Name> names;
    InodeId child;
    bool written = false;
    BootTime ends;  // Until the reply is taken, this is when it is assumed to be.
    std::optional<Duration> run_time;  // The thread had run this long when it was first observed.

    bool IsIn(InodeId directory) const;
  };
  using ByThread = absl::flat_hash_map<uint32_t, Grant>;

  void MarkTaken(ByThread::iterator untaken, BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Expire(BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ObserveThreads(InodeId directory) ABSL_LOCKS_EXCLUDED(mu_);
  bool IsPaused(InodeId directory, BootTime now) const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  const Duration tick_;
  const Observe observe_;

  std::atomic<bool> enabled_{false};
  absl::Mutex mu_;
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  ByThread untaken_ ABSL_GUARDED_BY(mu_);
  std::deque<Grant> taken_ ABSL_GUARDED_BY(mu_);  // The one that ends first comes first.
  absl::flat_hash_map<InodeId, BootTime> pauses_ ABSL_GUARDED_BY(mu_);  // 0 stands for all.
  BootTime swept_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
