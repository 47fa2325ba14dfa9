// Serves the administrators' requests about the change feed and the usage totals.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/monitoring.pb.h"
#include "common/thread_pool.h"
#include "metaserver/machine/usage/sum_check.h"
#include "metaserver/runtime/replicated_state.h"
#include "rpc/dispatcher.h"

namespace cairn {

// Thread-safe. It must outlive the proposals of its state.
class BooksAdmin {
 public:
  explicit BooksAdmin(ReplicatedState& state) : state_(state) {}
  ~BooksAdmin() { Stop(); }

  void Register(Dispatcher& dispatcher);
  void Stop();

 private:
  using CheckCall = Call<v1::CheckSumsRequest, v1::CheckSumsResponse>;
  using SetFeedCall = Call<v1::SetFeedRequest, v1::FeedStatus>;

  Result<v1::FeedStatus> DescribeFeed() const;
  void SetFeed(const SetFeedCall& call);
  void Check(const CheckCall& call);
  void BeginCheck() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RunCheck();

  ReplicatedState& state_;

  absl::Mutex mu_;
  bool is_stopped_ ABSL_GUARDED_BY(mu_) = false;
  v1::CheckSumsResponse progress_ ABSL_GUARDED_BY(mu_);
  std::optional<Result<WrongSums>> result_ ABSL_GUARDED_BY(mu_);
  Deadline wanted_until_ ABSL_GUARDED_BY(mu_) = Deadline::After(Duration::zero());
  std::unique_ptr<ThreadPool> checker_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
