// One read of a chunk. It asks the best copy, and the next one if that fails or is late.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/chunk.pb.h"
#include "client/chunks/read_balancer.h"
#include "client/route.h"
#include "rpc/channel.h"
#include "rpc/channel_pool.h"

namespace cairn::client {

ReadRange RangeOf(const v1::ReadChunkRequest& request);

// The first answer wins. Only the primary repairs and knows the cause of a failure, so the result
// of a read that fails is its error, unless another copy says that the map is old. Thread-safe.
class HedgedRead : public std::enable_shared_from_this<HedgedRead> {
 public:
  using Done = std::function<void(const Result<RawReply>&)>;

  // `copies` are ranked, and one of them is the primary. Each fails after `timeout` without
  // progress, or after the time that was left of the deadline when it was asked.
  HedgedRead(ChannelPool& channels, std::shared_ptr<ReadBalancer> balancer,
             const std::vector<Copy>& copies, v1::ReadChunkRequest request, Duration timeout,
             Deadline deadline);

  // Reads on this thread, so that a timely answer wakes no other.
  Result<RawReply> Run();
  // Instead of Run: asks the first copy and returns. `done` runs once, and must not block.
  void Start(Done done);
  // Waits for the result, and meanwhile asks further copies when the others are late. A read for
  // which nobody waits is never late, and none is after the deadline.
  Result<RawReply> Await(Deadline deadline);

 private:
  struct Attempt {
    Copy copy;
    std::weak_ptr<Channel> channel;  // A callback must not keep the thread alive that runs it.
    ReadBalancer::Call call{};
    enum class State { kUnasked, kPending, kEnded } state = State::kUnasked;

    bool is_unasked() const { return state == State::kUnasked; }
    bool is_pending() const { return state == State::kPending; }
  };

  // Marks the next copy as asked and returns it, or nothing if all have been.
  std::optional<size_t> BeginNext(bool prefer_primary) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // The result stays valid without the lock.
  const v1::ReadChunkRequest& RequestFor(const Copy& copy) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns for how long at least one of the pending calls is not late.
  Duration Patience() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void Send(size_t attempt);
  Channel::Callback CallbackOf(size_t attempt);
  void OnReply(size_t attempt, Result<RawReply> reply);
  // Sets the result, or returns the copy to ask instead, or leaves the read to a pending call.
  std::optional<size_t> OnFailure(const Copy& copy, const Status& status)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::shared_ptr<ReadBalancer> balancer_;
  const v1::ReadChunkRequest request_;
  const Duration timeout_;
  const Deadline deadline_;
  const bool is_coded_;

  mutable absl::Mutex mu_;
  std::vector<Attempt> attempts_ ABSL_GUARDED_BY(mu_);
  std::optional<v1::ReadChunkRequest> decoding_request_ ABSL_GUARDED_BY(mu_);
  bool is_hedged_ ABSL_GUARDED_BY(mu_) = false;
  Done done_ ABSL_GUARDED_BY(mu_);
  Status primary_error_ ABSL_GUARDED_BY(mu_);
  std::optional<Result<RawReply>> result_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
