// Repeats a scan of many rows on the leader, as its own task. It scans only after the state has
// changed, and for a small share of the time.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/leader/reclaim/fold_round.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {

// Everything must outlive the scans.
struct ScanParts {
  ReplicatedState& state;
  MapCache& maps;
  MergeCall fold;
  const Clock& clock;
};

// Thread-safe.
class PacedScan {
 public:
  // A pass that fails is repeated even if nothing changes. kBusy does not count as an error.
  PacedScan(ReplicatedState& state, TaskScheduler& tasks, std::string name,
            std::function<Status()> pass);

  // Begins a pass if one is due. Does not block.
  void Tick(const v1::StateRecord& state);
  // The next pass is urgent, and may take a quarter of the time.
  void Hurry();
  // For the pass: this time was spent waiting, and earns no rest.
  void NoteWait(Duration time) { waited_ += time; }
  // For the pass, which must call it regularly and end if it returns false.
  bool IsWanted() const {
    task_.NoteProgress();
    return !tasks_.is_stopping() && state_.Serves();
  }

  template <typename Row>
  using Page = std::vector<std::pair<std::string, Row>>;
  // Calls `visit(view, page)` for all rows from `from` on. Each page has a new view.
  template <typename Row, typename Visit>
  Status ForEachPage(std::string_view prefix, std::string from, const Visit& visit) const {
    while (IsWanted()) {
      const std::unique_ptr<ReadView> view = state_.View();
      Page<Row> page;
      RETURN_IF_ERROR(ScanRows<Row>(*view, prefix, from, [&](std::string_view key, Row row) {
        page.emplace_back(key, std::move(row));
        return page.size() < kRowsPerPage;
      }));
      RETURN_IF_ERROR(visit(*view, page));
      if (page.size() < kRowsPerPage) return OkStatus();
      from = page.back().first + '\0';
    }
    return {ErrorCode::kNotLeader, "this metaserver is no longer the leader"};
  }

 private:
  static constexpr size_t kRowsPerPage = 1000;

  Result<Duration> Run(const std::function<Status()>& pass);
  void WakeAfterRest(Duration shortest, int factor) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ReplicatedState& state_;
  const Clock& clock_;
  const TaskScheduler& tasks_;
  Duration waited_{};  // Confined to the task.

  absl::Mutex mu_;
  bool is_running_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t latest_index_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t scanned_index_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime ended_ ABSL_GUARDED_BY(mu_);
  Duration last_took_ ABSL_GUARDED_BY(mu_){};
  Duration worked_ ABSL_GUARDED_BY(mu_){};
  ScheduledTask& task_;
};

}  // namespace cairn
