#include "rpc/keep_alive.h"

#include <utility>

namespace cairn {

bool KeepAliveList::Add(std::weak_ptr<CallerTimeout> call) {
  absl::MutexLock lock(&mu_);
  calls_.push_back(std::move(call));
  return calls_.size() == 1;
}

KeepAliveList::Due KeepAliveList::Poll(BootTime now) {
  Due due;
  // Released after the lock, because the last reference to a call may send its response.
  std::vector<std::shared_ptr<CallerTimeout>> live;
  absl::MutexLock lock(&mu_);
  for (const std::weak_ptr<CallerTimeout>& listed : calls_) {
    if (auto call = listed.lock()) live.push_back(std::move(call));
  }
  calls_.assign(live.begin(), live.end());
  due.poll_again = !calls_.empty();
  for (const std::shared_ptr<CallerTimeout>& call : live) {
    if (now - call->restarted.load() < call->timeout * 2 / 3) continue;
    call->restarted = now;
    due.request_ids.push_back(call->request_id);
  }
  return due;
}

}  // namespace cairn
