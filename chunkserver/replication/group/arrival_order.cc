#include "chunkserver/replication/group/arrival_order.h"

#include <algorithm>
#include <utility>

#include "common/await.h"

namespace cairn {

ArrivalOrder::Ticket::Ticket(std::shared_ptr<ArrivalOrder> order, std::optional<ChunkId> chunk)
    : order_(std::move(order)) {
  absl::MutexLock lock(&order_->mu_);
  number_ = ++order_->arrivals_;
  order_->under_way_.emplace(number_, chunk);
}

ArrivalOrder::Ticket::~Ticket() {
  absl::MutexLock lock(&order_->mu_);
  order_->under_way_.erase(number_);
}

bool ArrivalOrder::Ticket::WaitForEarlier(Deadline deadline) const {
  absl::MutexLock lock(&order_->mu_);
  const auto is_first = [this]() ABSL_SHARED_LOCKS_REQUIRED(order_->mu_) {
    const auto own = order_->under_way_.find(number_);
    return std::none_of(order_->under_way_.begin(), own, [&](const auto& earlier) {
      return !own->second || !earlier.second || own->second == earlier.second;
    });
  };
  return AwaitUntil(order_->mu_, absl::Condition(&is_first), deadline);
}

Status WaitForEarlier(const Arrival& arrival, Deadline deadline) {
  if (arrival == nullptr || arrival->WaitForEarlier(deadline)) return OkStatus();
  return {ErrorCode::kBusy, "earlier requests for this placement group are still in progress"};
}

}  // namespace cairn
