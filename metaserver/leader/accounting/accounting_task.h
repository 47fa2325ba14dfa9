// Counts the usage totals after an upgrade, and trims the change feed to its limit.
#pragma once

#include <optional>

#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// A leader that is at its reserve keeps only so much of the feed, so that removals free space.
inline constexpr uint64_t kLeastFeedBytes = 1u << 20;

class AccountingTask {
 public:
  AccountingTask(ReplicatedState& state, TaskScheduler& tasks)
      : state_(state),
        task_(tasks.EverySecond("accounting", TaskScope::kLeader, [this] { return Run(); })) {}

 private:
  Status Run();
  std::optional<v1::KeepBooksCommand> NextStep(const v1::StateRecord& state);

  ReplicatedState& state_;
  ScheduledTask& task_;
};

}  // namespace cairn
