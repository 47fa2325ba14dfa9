#include "cli/files/pool_progress.h"

#include <algorithm>
#include <utility>

#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "common/backoff.h"

namespace cairn {
namespace {

constexpr Duration kPoolPollInterval = std::chrono::milliseconds(500);

// Returns nothing while no leader answers.
Result<std::optional<v1::PoolProgress>> FetchPoolProgress(AdminClient& client, uint32_t pool) {
  v1::GetRepairRequest request;
  request.set_with_pools(true);
  v1::GetRepairResponse response;
  const Status asked =
      client.CallLeader("GetRepair", request, response, Deadline::After(kChangeTime));
  if (!asked.ok() && !IsTransient(asked.code())) return Fail(asked);
  if (!asked.ok() || response.pools().empty()) return std::nullopt;
  for (const v1::PoolProgress& each : response.pools()) {
    if (pool == 0 || each.pool() == pool) return each;
  }
  return v1::PoolProgress();  // A removed pool has no data.
}

}  // namespace

std::string PoolProgressText(const v1::PoolProgress& progress) {
  const std::string text =
      fmt::format("pool {}: {} left to change, with {} to copy", progress.pool(),
                  CountText(progress.groups_left(), "group"), FormatBytes(progress.bytes_left()));
  return progress.stuck_groups() == 0 ? text : text + "; stalled: " + progress.stuck_reason();
}

Status AwaitPool(AdminClient& client, uint32_t pool, std::optional<uint32_t> timeout_seconds,
                 const Console& console, bool json) {
  const Deadline deadline = timeout_seconds
                                ? Deadline::After(std::chrono::seconds(*timeout_seconds))
                                : Deadline::After(std::chrono::years(10));
  const Interruption interruption;
  const SystemClock clock;
  ProgressReport report(console, clock, json);
  uint64_t total_bytes = 0;
  std::string reported_reason;
  do {
    ASSIGN_OR_RETURN(const auto progress, FetchPoolProgress(client, pool));
    if (progress && progress->groups_left() == 0) {
      report.Clear();
      return OkStatus();
    }
    if (deadline.Passed()) {
      return Status::Error(ErrorCode::kDeadlineExceeded, "{}; the change continues",
                           progress ? PoolProgressText(*progress) : "no leader is reachable");
    }
    if (!progress) continue;
    const std::string& reason = progress->stuck_reason();
    if (std::exchange(reported_reason, reason) != reason && !reason.empty() && !json) {
      report.Clear();
      console.err << "cairn: " << PoolProgressText(*progress) << "\n";
    }
    total_bytes = std::max(total_bytes, progress->bytes_left());
    report.Show({"copying", "bytes", total_bytes - progress->bytes_left(), total_bytes});
  } while (!interruption.Rest(std::min(kPoolPollInterval, deadline.Left())));
  return {ErrorCode::kCancelled, "interrupted; the change continues"};
}

}  // namespace cairn
