// Tracks the names that the kernel may use without a lookup (decision 0020).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"
#include "fuse_client/name_timeouts.h"
#include "fuse_client/thread_activity.h"

namespace cairn::fuse {

// The monotonic clock as of the kernel's last tick, which is what its timeouts count.
class TickClock final : public Clock {
 public:
  BootTime Now() const override;
  WallTime WallNow() const override { return SystemClock().WallNow(); }
  static Duration Tick();
};

// A grant is a lookup reply with a timeout. The timeout starts when the calling thread takes the
// reply, which a preempted thread does late. Until the thread is seen to have gone on, its grant
// neither times out nor can be expired. This class never calls the kernel. Thread-safe.
class KernelNames {
 public:
  static constexpr size_t kMaxGrants = 1U << 16;
  // A thread that shows no sign of life for this long is assumed to have taken its reply.
  static constexpr Duration kMaxTakeTime = std::chrono::seconds(1);

  struct Name {
    InodeId directory;
    uint64_t node = 0;  // The kernel's id of the directory.
    std::string text;
    friend bool operator==(const Name&, const Name&) = default;
  };
  struct Grant {
    Name name;
    InodeId child;
    bool is_directory = false;
    Duration timeout{};
    uint32_t thread = 0;  // 0 once the reply is taken.
    BootTime ends{};      // Set when the reply is taken.
    bool is_revoked = false;

    // A long grant is covered by the child's lease as well as the directory's.
    bool is_long() const { return timeout > NameTimeouts::kShort; }
  };
  struct Ticket {
    uint64_t number = 0;
    Duration timeout{};
  };
  using Numbers = absl::InlinedVector<uint64_t, 2>;
  struct Rename {
    Name from;
    Name to;
    bool exchanges = false;
    Numbers originals{};  // Obsolete if the kernel applies the rename.
    Numbers copies{};     // Obsolete if it does not.
  };
  using Observe = std::function<ThreadActivity(uint32_t thread)>;

  KernelNames(const Clock& clock, Duration tick, Observe observe)
      : clock_(clock), tick_(tick), observe_(std::move(observe)) {}

  // Nothing is granted before this is called.
  void Enable() { enabled_ = true; }
  bool IsEnabled() const { return enabled_; }
  BootTime Now() const { return clock_.Now(); }
  // Nothing is granted during a pause, so that the kernel soon has no name left to use.
  void SetPaused(bool is_paused);
  bool HasGrants();

  // See NameTimeouts.
  void AllowLongTimeouts();
  void OnChange(InodeId directory);
  void OnStall(InodeId directory);

  // Announces a reply to `thread` that lets the kernel keep a name. The caller checks the lease
  // only afterwards, so that a recall either fails that check or finds the grant. Returns nullopt
  // if the name must not be kept.
  std::optional<Ticket> BeginGrant(uint32_t thread, Name name, const NameTimeouts::Found& found);
  // Does the same for each file of a listing, unless its name is granted already. EndGrant() takes
  // the first number. REQUIRES: OnRequest() was called for the listing.
  std::optional<Ticket> BeginListedGrant(uint32_t thread, Name name, InodeId child, BootTime began);
  // Returns the directory of a grant for this file that may not have been taken yet.
  std::optional<InodeId> FindUntakenGrant(InodeId file);
  // The reply is written. `granted` tells whether it had a timeout.
  void EndGrant(uint32_t thread, uint64_t number, bool granted);
  // A thread that sends a request and waits for it has taken its previous reply.
  void OnRequest(uint32_t thread);

  // The kernel moves a name with its timeout. Copies the grants that `rename` does not list yet to
  // their new name, and returns all its copies.
  std::vector<Grant> Follow(Rename& rename);
  Numbers Find(const Name& name);
  // The kernel has removed or expired these names.
  void Drop(const Numbers& numbers);

  // Revokes what the inode's lease has covered, or all grants for 0. Returns their directories.
  std::vector<InodeId> Revoke(InodeId inode);
  // Does the same for the names of everything but directories.
  std::vector<InodeId> RevokeFiles();
  // Revokes the names in the directory, and returns whether there are any.
  bool RevokeIn(InodeId directory);

  // Returns whether the kernel may have a revoked name in the directory. An untaken reply with the
  // directory's own name counts too, because its timeout would follow the directory to a new name.
  bool HasRevoked(InodeId directory);
  // Finds out which of those replies have been taken. It may block.
  void ObserveThreads(InodeId directory) ABSL_LOCKS_EXCLUDED(mu_);
  // Returns the revoked names in the directory whose replies have been taken.
  std::vector<std::pair<uint64_t, Name>> ListExpirable(InodeId directory);
  // Returns early when the directory's last revoked grant is dropped.
  void AwaitDropped(InodeId directory, Duration timeout);

 private:
  struct Reply {
    Numbers grants;                         // The first is the original, the others its copies.
    std::optional<BootTime> assumed_taken;  // Set when the reply is written.
    std::optional<Duration> run_time;       // Of the thread, when it was first observed.
  };
  using ByThread = absl::flat_hash_map<uint32_t, Reply>;
  using Index = absl::btree_set<std::pair<uint64_t, uint64_t>>;  // Key and grant number.

  static Numbers NumbersAt(const Index& index, uint64_t key);
  static std::optional<uint64_t> FirstAt(const Index& index, uint64_t key);
  uint64_t Add(Grant grant) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Erase(uint64_t number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool EraseIfEnded(uint64_t number, BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Numbers FindLocked(const Name& name) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Numbers ListAll() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  std::vector<InodeId> RevokeIf(const Numbers& numbers, absl::FunctionRef<bool(const Grant&)> test)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void MarkRevoked(uint64_t number, Grant& grant) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void MarkTaken(ByThread::iterator reply, BootTime time) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Sweep(BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  const Duration tick_;
  const Observe observe_;

  std::atomic<bool> enabled_{false};
  absl::Mutex mu_;
  bool is_paused_ ABSL_GUARDED_BY(mu_) = false;
  NameTimeouts timeouts_ ABSL_GUARDED_BY(mu_);
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_map<uint64_t, Grant> grants_ ABSL_GUARDED_BY(mu_);
  Index by_lease_ ABSL_GUARDED_BY(mu_);
  Index by_name_hash_ ABSL_GUARDED_BY(mu_);
  Index revoked_ ABSL_GUARDED_BY(mu_);  // By the directories for which HasRevoked() counts them.
  ByThread untaken_ ABSL_GUARDED_BY(mu_);
  BootTime swept_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
