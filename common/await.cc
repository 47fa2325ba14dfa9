#include "common/await.h"

namespace cairn {

bool AwaitUntil(absl::Mutex& mu, const absl::Condition& condition,
                const Deadline& deadline) ABSL_NO_THREAD_SAFETY_ANALYSIS {
  do {
    const WaitLimit limit(deadline);
    if (mu.AwaitWithTimeout(condition, limit.timeout())) return true;
  } while (!deadline.Passed());
  return false;
}

}  // namespace cairn
