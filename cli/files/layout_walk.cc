#include "cli/files/layout_walk.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/backoff.h"

namespace cairn {
namespace {

constexpr Duration kLayoutPagePatience = std::chrono::seconds(60);
constexpr Duration kLayoutPageRetryPause = std::chrono::milliseconds(500);
constexpr Duration kShortestWalkPause = std::chrono::seconds(1);
// The walks of a waiting command take at most a fifth of the time.
constexpr int kPausePerWalkTime = 4;

Deadline NoWalkDeadline() {
  return Deadline::After(std::chrono::years(10));
}

std::string UnsettledText(const v1::ApplyLayoutResponse& walk) {
  return fmt::format("{} left, with {} to move", CountText(walk.unsettled_files(), "file"),
                     FormatBytes(SumTransferBytes(walk)));
}

}  // namespace

Result<v1::LayoutStatus> FetchLayoutStatus(AdminClient& client, Duration patience) {
  v1::LayoutStatus status;
  RETURN_IF_ERROR(client.CallLeader("GetLayoutStatus", v1::GetLayoutStatusRequest(), status,
                                    Deadline::After(patience)));
  return status;
}

Status MoveStallDetector::Check(const LayoutPlan& plan, BootTime now) {
  const uint64_t bytes = SumTransferBytes(plan.walk);
  const uint64_t files = plan.walk.unsettled_files();
  if (bytes < bytes_left_ || files < files_left_) last_progress_ = now;
  bytes_left_ = bytes;
  files_left_ = files;
  if (plan.status.stuck_inodes().empty() || now - last_progress_ < kPatience) return OkStatus();
  return Status::Error(ErrorCode::kIoError,
                       "the move is stuck, because the data of inodes {} cannot be read ({}); see "
                       "'cairn health'",
                       fmt::join(plan.status.stuck_inodes(), ", "), UnsettledText(plan.walk));
}

LayoutWalker::LayoutWalker(AdminClient& client, uint64_t inode, bool is_recursive,
                           const Interruption& interruption, const Console& console, bool json)
    : client_(client),
      inode_(inode),
      is_recursive_(is_recursive),
      interruption_(interruption),
      console_(console),
      json_(json),
      report_(console, clock_, json) {}

Result<v1::ApplyLayoutResponse> LayoutWalker::FetchPage(const v1::ApplyLayoutRequest& request,
                                                        Deadline deadline) {
  const Deadline patience = Deadline::After(std::min(kLayoutPagePatience, deadline.Left()));
  for (Duration pause(0); !interruption_.Rest(pause); pause = kLayoutPageRetryPause) {
    v1::ApplyLayoutResponse page;
    const Status asked =
        client_.CallLeader("ApplyLayout", request, page, Deadline::After(kChangeTime), kChangeTime);
    if (asked.ok()) return page;
    if (!IsTransient(asked.code()) || patience.Passed()) return Fail(asked);
  }
  return Fail(ErrorCode::kCancelled, "interrupted");
}

Result<v1::ApplyLayoutResponse> LayoutWalker::Walk(Purpose purpose, Deadline deadline) {
  v1::ApplyLayoutRequest request;
  request.set_inode(inode_);
  request.set_is_recursive(is_recursive_);
  request.set_is_dry_run(purpose != Purpose::kOrder);
  v1::ApplyLayoutResponse sum;
  do {
    ASSIGN_OR_RETURN(const v1::ApplyLayoutResponse page, FetchPage(request, deadline));
    AddLayoutPage(page, sum);
    if (!page.has_next()) return sum;
    *request.mutable_cursor() = page.next();
    if (purpose == Purpose::kAwait) continue;
    report_.Show({purpose == Purpose::kPlan ? "examining" : "applying", "files", sum.files()});
  } while (!deadline.Passed());
  return Fail(ErrorCode::kDeadlineExceeded, "not all files were examined in time");
}

Result<LayoutPlan> LayoutWalker::WalkAndFetchStatus(Purpose purpose, Deadline deadline) {
  LayoutPlan plan;
  ASSIGN_OR_RETURN(plan.walk, Walk(purpose, deadline));
  ASSIGN_OR_RETURN(plan.status, FetchLayoutStatus(client_));
  return plan;
}

Result<LayoutPlan> LayoutWalker::FetchPlan() {
  // This makes the mounts send the changes that they have queued, which the walk would miss.
  v1::WhereRequest request;
  request.set_inode(inode_);
  v1::WhereResponse where;
  RETURN_IF_ERROR(client_.CallLeader("Where", request, where, Deadline::After(kChangeTime)));
  Result<LayoutPlan> plan = WalkAndFetchStatus(Purpose::kPlan, NoWalkDeadline());
  report_.Clear();
  return plan;
}

Status LayoutWalker::OrderMoves() {
  const Result<v1::ApplyLayoutResponse> walk = Walk(Purpose::kOrder, NoWalkDeadline());
  report_.Clear();
  if (walk) return OkStatus();
  return Status::Error(walk.error().code(),
                       "{}; the layout may not be applied to all files: run the command again",
                       walk.error().message());
}

void LayoutWalker::ReportObstacles(const v1::LayoutStatus& status) {
  std::set<std::string> now(status.obstacles().begin(), status.obstacles().end());
  if (status.is_paused()) now.insert("moves are paused; 'cairn layout resume' continues them");
  for (const std::string& obstacle : now) {
    if (obstacles_.contains(obstacle)) continue;
    report_.Clear();
    if (json_) {
      console_.err << JsonText({{"obstacle", obstacle}}) << "\n";
    } else {
      console_.err << "cairn: some moves in the cluster wait: " << WithoutControls(obstacle)
                   << "\n";
    }
  }
  obstacles_ = std::move(now);
}

Result<v1::ApplyLayoutResponse> LayoutWalker::AwaitMoves(Deadline deadline) {
  MoveStallDetector stall;
  uint64_t total_bytes = 0;
  Duration pause(0);
  std::string left;
  const absl::Cleanup clear = [this] { report_.Clear(); };
  do {
    const BootTime start = clock_.Now();
    const Result<LayoutPlan> plan = WalkAndFetchStatus(Purpose::kAwait, deadline);
    pause = std::max<Duration>(kShortestWalkPause, kPausePerWalkTime * (clock_.Now() - start));
    if (plan && plan->walk.unsettled_files() == 0) return plan->walk;
    if (!plan && plan.error().code() == ErrorCode::kCancelled) break;
    if (plan) left = UnsettledText(plan->walk);
    if (deadline.Passed()) {
      return Fail(ErrorCode::kDeadlineExceeded, "timed out: {}; the move continues",
                  left.empty() ? plan.error().message() : left);
    }
    if (!plan && !IsTransient(plan.error().code())) return Fail(plan.error());
    if (!plan) {
      pause = kShortestWalkPause;
      continue;
    }
    ReportObstacles(plan->status);
    RETURN_IF_ERROR(stall.Check(*plan, clock_.Now()));
    const uint64_t bytes_left = SumTransferBytes(plan->walk);
    total_bytes = std::max(total_bytes, bytes_left);
    report_.Show({"moving", "bytes", total_bytes - bytes_left, total_bytes});
  } while (!interruption_.Rest(std::min(pause, deadline.Left())));
  return Fail(ErrorCode::kCancelled, "interrupted; the move continues");
}

}  // namespace cairn
