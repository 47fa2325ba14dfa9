// The health and the metrics of background tasks. Pure.
#pragma once

#include <vector>

#include "health/item.h"
#include "metaserver/runtime/task_scheduler.h"
#include "monitoring/metrics.h"

namespace cairn {

// A task is reported when it has made no progress, or has only failed, for this long.
inline constexpr Duration kTaskStuckAfter = std::chrono::minutes(5);

std::vector<v1::HealthItem> DiagnoseTasks(const std::vector<TaskStatus>& tasks, BootTime now);
void AddTaskMetrics(const std::vector<TaskStatus>& tasks, BootTime now, Scrape& scrape);

}  // namespace cairn
