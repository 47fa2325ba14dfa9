// The clones that are under way. A mount resends one that takes long, and only the first try may
// decide it: a later one could say that nothing was cloned, and the first then clone all the same.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "common/status.h"

namespace cairn {

// Thread-safe.
class CloneTries {
 public:
  using Done = std::function<void(const Result<v1::EntryResponse>&)>;

  // Returns true for the first try, which has to call Finish().
  bool Join(const v1::RequestId& id, Done done) {
    absl::MutexLock lock(&mu_);
    std::vector<Done>& tries = tries_[{id.session(), id.sequence()}];
    tries.push_back(std::move(done));
    return tries.size() == 1;
  }
  void Finish(const v1::RequestId& id, const Result<v1::EntryResponse>& result) {
    absl::ReleasableMutexLock lock(&mu_);
    const auto ended = tries_.extract({id.session(), id.sequence()});
    lock.Release();
    for (const Done& done : ended.mapped()) done(result);
  }

 private:
  absl::Mutex mu_;
  std::map<std::pair<uint64_t, uint64_t>, std::vector<Done>> tries_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
