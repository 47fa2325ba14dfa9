#include "metaserver/leader/transactions/freeze_check.h"

#include "metaserver/machine/transactions/freeze_scope.h"

namespace cairn {
namespace {

constexpr size_t kRowLimitGrowth = 4;

}  // namespace

// The limit grows, so that the time follows the smaller of the tree and the cluster's hard links.
void FreezeCheck::Run(const v1::TransactRequest& request,
                      const std::function<void(const Status&)>& done) {
  const auto try_within = [this, request, done](size_t rows) {
    const Result<bool> is_finished = CheckFreezes(*state_.View(), request, rows);
    if (is_finished != false) done(internal::StatusOf(is_finished));
    return is_finished != false;
  };
  if (try_within(kRowsCheckedAtOnce)) return;
  const absl::MutexLock lock(&mu_);
  if (pool_ == nullptr) pool_ = std::make_unique<ThreadPool>("freeze-check");
  pool_->Submit([try_within, pool = pool_.get()] {
    size_t rows = kRowsCheckedAtOnce * kRowLimitGrowth;
    while (!try_within(rows) && pool->Pause(Duration::zero())) rows *= kRowLimitGrowth;
  });
}

void FreezeCheck::Stop() {
  absl::ReleasableMutexLock lock(&mu_);
  ThreadPool* const pool = pool_.get();
  lock.Release();
  if (pool != nullptr) pool->Stop();
}

}  // namespace cairn
