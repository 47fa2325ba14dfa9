#include "metaserver/reports/health/task_health.h"

#include "common/printable.h"

namespace cairn {

std::vector<v1::HealthItem> DiagnoseTasks(const std::vector<TaskStatus>& tasks, BootTime now) {
  const auto minutes_since = [now](BootTime time) {
    return (now - time) / std::chrono::minutes(1);
  };
  std::vector<v1::HealthItem> items;
  for (const TaskStatus& task : tasks) {
    // A task that is no longer retried is no longer needed.
    const bool keeps_failing = task.failing_since && now - *task.last_end < kTaskStuckAfter &&
                               *task.last_end - *task.failing_since >= kTaskStuckAfter;
    std::string text;
    if (task.last_progress && now - *task.last_progress >= kTaskStuckAfter) {
      text = fmt::format("no progress for {} min", minutes_since(*task.last_progress));
    } else if (keeps_failing) {
      text = fmt::format("failing for {} min: {}", minutes_since(*task.failing_since),
                         Printable(task.last_error.message()));
    }
    if (!text.empty())
      items.push_back(MakeHealthItem(HealthCode::kTaskStuck, "task " + task.name, text));
  }
  return items;
}

void AddTaskMetrics(const std::vector<TaskStatus>& tasks, BootTime now, Scrape& scrape) {
  const auto in_seconds = [](Duration time) { return std::chrono::duration<double>(time).count(); };
  for (const TaskStatus& task : tasks) {
    const MetricLabels labels{{"task", task.name}};
    scrape.AddGauge("cairn_task_backlog", "Pending work that the task found in its last run.",
                    static_cast<double>(task.backlog), labels);
    scrape.AddGauge("cairn_task_failing", "Whether the task's last run failed.",
                    task.last_error.ok() ? 0 : 1, labels);
    scrape.AddCounter("cairn_task_errors_total", "Failed runs of the task.",
                      static_cast<double>(task.errors), labels);
    if (!task.last_end) continue;
    scrape.AddGauge("cairn_task_last_run_age_seconds", "Time since the task's last run ended.",
                    in_seconds(std::max(now - *task.last_end, Duration::zero())), labels);
    scrape.AddGauge("cairn_task_last_run_duration_seconds", "Duration of the task's last run.",
                    in_seconds(task.last_duration), labels);
  }
}

}  // namespace cairn
