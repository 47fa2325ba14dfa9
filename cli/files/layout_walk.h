// Walks a tree at the leader to plan, order and await the moves of its files between pools.
#pragma once

#include <cstdint>
#include <limits>
#include <set>
#include <string>

#include "cli/connection/admin_client.h"
#include "cli/files/layout_plan.h"
#include "cli/output/interruption.h"
#include "cli/output/output.h"
#include "cli/output/progress_report.h"
#include "common/clock.h"

namespace cairn {

Result<v1::LayoutStatus> FetchLayoutStatus(AdminClient& client, Duration patience = kChangeTime);

// Decides when to stop waiting for moves that cannot finish. Pure.
class MoveStallDetector {
 public:
  static constexpr Duration kPatience = std::chrono::seconds(60);

  // Fails if files are stuck and the tree has made no progress for kPatience.
  Status Check(const LayoutPlan& plan, BootTime now);

 private:
  uint64_t bytes_left_ = std::numeric_limits<uint64_t>::max();
  uint64_t files_left_ = std::numeric_limits<uint64_t>::max();
  BootTime last_progress_;
};

// All calls repeat a page after a transient error, and return kCancelled after Ctrl-C. Confined to
// one thread.
class LayoutWalker {
 public:
  // REQUIRES: the references outlive it.
  LayoutWalker(AdminClient& client, uint64_t inode, bool is_recursive,
               const Interruption& interruption, const Console& console, bool json);

  // Changes nothing.
  Result<LayoutPlan> FetchPlan();
  Status OrderMoves();
  // Returns the last walk, when no file has data to move or former copies to remove.
  Result<v1::ApplyLayoutResponse> AwaitMoves(Deadline deadline);

 private:
  enum class Purpose { kPlan, kOrder, kAwait };

  Result<v1::ApplyLayoutResponse> FetchPage(const v1::ApplyLayoutRequest& request,
                                            Deadline deadline);
  Result<v1::ApplyLayoutResponse> Walk(Purpose purpose, Deadline deadline);
  Result<LayoutPlan> WalkAndFetchStatus(Purpose purpose, Deadline deadline);
  void ReportObstacles(const v1::LayoutStatus& status);

  AdminClient& client_;
  const uint64_t inode_;
  const bool is_recursive_;
  const Interruption& interruption_;
  const Console& console_;
  const bool json_;
  const SystemClock clock_;
  ProgressReport report_;
  std::set<std::string> obstacles_;  // Those of the last report.
};

}  // namespace cairn
