// Serves the readers of the change feed, on any metaserver. It keeps nothing for a reader but the
// request that is waiting.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/files.pb.h"
#include "common/thread_pool.h"
#include "metaserver/machine/feed/feed_reader.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Thread-safe. All reading happens on its own thread, which the first reader starts.
class ChangeFeed {
 public:
  using Done = std::function<void(const Result<v1::ReadChangesResponse>&)>;
  // It tells the newest revision that the leader shows, once and within a second.
  using LeaderQuery = std::function<void(std::function<void(const Result<uint64_t>&)>)>;

  explicit ChangeFeed(ReplicatedState& state) : state_(state) {}
  ~ChangeFeed() { Stop(); }

  // A follower needs this. Set it before the first call.
  void SetLeaderQuery(LeaderQuery query) { ask_leader_ = std::move(query); }

  // Works like ReadFeed(), and waits for a change if there is none. kInvalidArgument: the revision
  // has not been reached. kUnavailable: this follower hears no leader, or is far behind it.
  void Read(v1::ReadChangesRequest request, const FeedScope& scope, Done done);
  // Views show another batch. This is cheap, and free while nobody waits.
  void NoteApplied();
  // Those who wait get kUnavailable.
  void Stop();

 private:
  struct Reader {
    v1::ReadChangesRequest request;
    FeedScope scope;
    Done done;
    Deadline wait_until;
    v1::ReadChangesResponse response;  // It is held back until the leader has confirmed it.
    Deadline give_up = Deadline::After(Duration::zero());
  };
  using ReaderPtr = std::shared_ptr<Reader>;

  // Returns false after Stop().
  bool RunAfter(Duration delay, ThreadPool::Task task);
  void Serve(const ReaderPtr& reader);
  void Park(const ReaderPtr& reader);
  void WakeConcerned();
  void WakeOverdue();
  void ServeAgain(const std::vector<ReaderPtr>& readers, uint64_t level);
  void Confirm(const ReaderPtr& reader);
  void AskLeader();
  void OnLeaderAnswer(const std::vector<ReaderPtr>& readers, const Result<uint64_t>& newest);

  ReplicatedState& state_;
  LeaderQuery ask_leader_;
  std::atomic<size_t> parked_count_{0};
  std::atomic<bool> is_wake_due_{false};

  // These are confined to the thread.
  absl::flat_hash_map<InodeId, std::vector<ReaderPtr>> parked_;
  absl::flat_hash_map<uint32_t, size_t> parked_by_user_;
  uint64_t scanned_ = 0;  // No event up to this revision concerns a reader that is parked.
  bool has_timer_ = false;
  std::vector<ReaderPtr> unconfirmed_;
  bool is_asking_ = false;
  uint64_t confirmed_ = 0;  // The leader shows this revision.

  absl::Mutex mu_;
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::unique_ptr<ThreadPool> thread_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
