// Finds out where the room went and how all quotas stand, for health, metrics and the dashboard.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/admin.pb.h"
#include "cairn/v1/files.pb.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// It reads all quotas, and at most `most_rows` sums for each of the other lists. It fails as
// CheckHasSums() does.
Result<v1::RoomUse> CountRoom(const ReadView& view, const v1::Time& now, size_t most_rows = 20'000);

// Returns the items of the quotas that are full or nearly so.
std::vector<v1::HealthItem> DiagnoseQuotas(const v1::RoomUse& room);
// Adds such items for the result of ReadQuotas(). They have no paths.
void AddCallerQuotas(const v1::GetQuotasResponse& quotas, v1::GetHealthResponse& health);
// Takes the paths of directories out of the room, of those items and of the queues.
void HideRoomPaths(v1::Overview& overview);

// Thread-safe.
class RoomCensus {
 public:
  explicit RoomCensus(ReplicatedState& state) : state_(state) {}

  // Returns the last count, or null if the sums are not kept. It counts anew when that is old, and
  // so may block, but spends only a small share of the time on that.
  std::shared_ptr<const v1::RoomUse> Get();

 private:
  ReplicatedState& state_;
  absl::Mutex mu_;
  std::shared_ptr<const v1::RoomUse> room_ ABSL_GUARDED_BY(mu_);
  Deadline expires_ ABSL_GUARDED_BY(mu_) = Deadline::After(Duration::zero());
};

}  // namespace cairn
