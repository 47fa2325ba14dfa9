#include "metaserver/leader/disks/move_monitor.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/logging.h"
#include "metaserver/placement/plan_groups.h"
#include "metaserver/placement/plan_shunning.h"
#include "metaserver/placement/plan_slow_members.h"
#include "metaserver/placement/pool_progress.h"
#include "metaserver/placement/rebalance_progress.h"
#include "metaserver/runtime/map_pages.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

constexpr size_t kMaxUpdatesPerCommand = 1000;
// The rest after a plan lasts at least this long, and this many times as long as the plan took.
struct Rest {
  Duration least;
  int factor;
};
constexpr Rest kRestBeforeChange = {std::chrono::milliseconds(200), 2};
constexpr Rest kRestBeforeProgress = {std::chrono::seconds(1), 4};
constexpr Rest kRestBeforeSizes = {std::chrono::seconds(5), 20};
// A round of moves outlasts a pause, such as one for a late heartbeat.
constexpr Duration kRoundLingers = std::chrono::seconds(5);

std::string MembersText(const v1::PlacementGroup& group) {
  std::string text;
  for (const v1::Member& member : group.members()) {
    if (!text.empty()) text += ',';
    text += std::to_string(member.server());
    if (member.state() == v1::MEMBER_SYNCING) text += "(syncing)";
    if (member.state() == v1::MEMBER_LEAVING) text += "(leaving)";
    if (member.rebuilds()) text += "(rebuilding)";
    if (member.passed_by()) text += "(bypassed)";
  }
  return text;
}

}  // namespace

// In another term a server that is to be removed may have been given a lease (C1).
Status ProposeGroups(ReplicatedState& state, Term term, std::vector<v1::PlacementGroup> updates) {
  for (size_t first = 0; first < updates.size(); first += kMaxUpdatesPerCommand) {
    const size_t end = std::min(updates.size(), first + kMaxUpdatesPerCommand);
    v1::Command command;
    command.set_only_in_term(term.value);
    for (size_t i = first; i < end; ++i) {
      LOG_DEBUG("placement group updated pg={} epoch={} members={}", updates[i].id(),
                updates[i].epoch(), MembersText(updates[i]));
      *command.mutable_update_groups()->add_groups() = std::move(updates[i]);
    }
    const Result<v1::Outcome> outcome = state.ProposeAndWait(std::move(command));
    RETURN_IF_ERROR(StatusOfOutcome(outcome));
    LOG_INFO("placement groups updated count={} conflicts={}", end - first,
             outcome->conflicts_size());
  }
  return OkStatus();
}

// Consider() also repeats a plan that has failed.
MoveMonitor::MoveMonitor(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
                         TaskScheduler& tasks)
    : state_(state),
      maps_(maps),
      registry_(registry),
      clock_(tasks.clock()),
      task_(tasks.Add("move-monitor", {.scope = TaskScope::kOnDemand, .retry = kUntilWoken},
                      [this]() -> Result<Duration> {
                        RETURN_IF_ERROR(Tick());
                        return kUntilWoken;
                      })) {}

void MoveMonitor::Consider() {
  if (FindOccasion()) task_.Wake();
}

std::optional<MoveMonitor::Occasion> MoveMonitor::FindOccasion() const {
  absl::MutexLock lock(&mu_);
  const auto has_rested = [&, since = clock_.Now() - planned_at_, took = plan_took_](Rest rest) {
    return since >= std::max(rest.least, rest.factor * took);
  };
  const Term term = state_.ServingTerm();
  const Result<std::shared_ptr<const MapSnapshot>> map = maps_.Get();
  if (term == Term() || !map.has_value() || !has_rested(kRestBeforeChange)) return std::nullopt;
  if ((*map)->restoring || !(*map)->newer_disk.empty()) return std::nullopt;
  const ShapeDigest digest = DigestShape(**map, registry_, clock_.WallNow());
  const bool is_due = term != settled_term_ || digest.standing != settled_.standing ||
                      (is_filling_ && has_rested(kRestBeforeProgress)) ||
                      (digest.sizes != settled_.sizes && has_rested(kRestBeforeSizes));
  return is_due ? std::optional(Occasion{term, *map, digest}) : std::nullopt;
}

Status MoveMonitor::Tick() {
  const std::optional<Occasion> occasion = FindOccasion();
  if (!occasion) return OkStatus();
  ++plan_count_;
  const Result<bool> is_settled = Plan(*occasion);
  absl::MutexLock lock(&mu_);
  planned_at_ = clock_.Now();
  settled_term_ = is_settled.value_or(false) ? occasion->term : Term();
  settled_ = occasion->digest;
  return internal::StatusOf(is_settled);
}

Result<bool> MoveMonitor::Plan(const Occasion& occasion) {
  const BootTime began = clock_.Now();
  const MapSnapshot& map = *occasion.map;
  ClusterShape shape = LookAtShape(map, registry_, clock_.WallNow());
  if (std::exchange(sizes_term_, occasion.term) != occasion.term) sizes_.clear();
  KeepSizes(shape);
  shape.was_balancing = began < round_until_;
  for (const ServerId server : PlanShunning(shape))
    registry_.Shun(server, "its disk is unresponsive");
  std::vector<v1::PlacementGroup> updates = PlanMoves(shape, PolicyOf(map));
  task_.SetBacklog(updates.size());
  TellProgress(EstimateRebalance(shape, PolicyOf(map), updates));
  if (map.cluster_version >= kLargeMapClusterVersion) {
    registry_.SetRoomElsewhere(FindDisksWithRoomElsewhere(shape, PolicyOf(map)));
  }
  sizes_ = std::move(shape.sizes);
  {
    absl::MutexLock lock(&mu_);
    plan_took_ = clock_.Now() - began;
  }
  const bool moves_nothing = updates.empty();
  RETURN_IF_ERROR(ProposeGroups(state_, occasion.term, std::move(updates)));
  ASSIGN_OR_RETURN(const bool knows_classes, RecordDetectedClasses(map));
  ASSIGN_OR_RETURN(const bool has_minimums, RaiseMinActive(shape));
  if (!moves_nothing || !knows_classes || !has_minimums) return false;
  return PlanGenerations(occasion.term, map, shape);
}

// The first detection stays, so that no change of a kernel or a controller moves data. A large
// cluster that was just upgraded needs several plans, which keeps repairs from waiting.
Result<bool> MoveMonitor::RecordDetectedClasses(const MapSnapshot& map) {
  constexpr int kMaxClassesPerPlan = 100;
  if (map.cluster_version < kDiskClassesClusterVersion) return true;
  int recorded = 0;
  for (const auto& [id, record] : map.servers) {
    if (!record.disk_class().empty()) continue;
    std::string detected;
    registry_.ReadCounters(id, [&](const ServerCounters& told) { detected = told.detected_class; });
    if (detected.empty()) continue;
    v1::Command command;
    command.mutable_set_server()->set_server(id.value);
    command.mutable_set_server()->set_disk_class(detected);
    command.mutable_set_server()->set_is_detected(true);
    RETURN_IF_ERROR(state_.ProposeAndWait(std::move(command)));
    LOG_INFO("disk class detected disk={} class={}", id, detected);
    if (++recorded == kMaxClassesPerPlan) break;
  }
  return recorded == 0;
}

Result<bool> MoveMonitor::RaiseMinActive(const ClusterShape& shape) {
  for (const auto& [id, pool] : *shape.pools) {
    if (!pool.has_next_min_active() || !HasAllCopies(shape, pool)) continue;
    v1::Command command;
    command.mutable_set_pool()->set_pool(id.value);
    command.mutable_set_pool()->set_reached_copies(pool.copies());
    RETURN_IF_ERROR(StatusOfOutcome(state_.ProposeAndWait(std::move(command))));
    LOG_INFO("pool has all its copies pool={} min_active={}", id, pool.next_min_active());
    return false;
  }
  return true;
}

// Between two primaries nobody tells a group's size for a moment.
void MoveMonitor::KeepSizes(ClusterShape& shape) {
  if (shape.sizes.size() >= shape.groups->size()) return;
  shape.sizes.insert(sizes_.begin(), sizes_.end());
}

void MoveMonitor::TellProgress(v1::Rebalance rebalance) {
  const BootTime now = clock_.Now();
  BytesBySource left;
  for (const v1::Rebalance::Disk& disk : rebalance.disks()) {
    if (disk.bytes_left() > 0) left[ServerId(disk.disk())] = disk.bytes_left();
  }
  if (!left.empty()) round_until_ = now + kRoundLingers;
  if (rebalance.disks().empty()) {
    forecast_.Forget();
  } else if (now >= next_forecast_) {
    next_forecast_ = now + kRestBeforeProgress.least;
    forecast_.Note(now, left);
  }
  rebalance.set_bytes_per_second(forecast_.bytes_per_second());
  rebalance.set_seconds_left(forecast_.seconds_left());
  {
    absl::MutexLock lock(&mu_);
    is_filling_ = !rebalance.disks().empty();
  }
  registry_.SetRebalance(std::move(rebalance));
}

// The groups of the new generation are made when the first file asks for them.
Result<bool> MoveMonitor::PlanGenerations(Term term, const MapSnapshot& map,
                                          const ClusterShape& shape) {
  for (const auto& [id, pool] : map.pools) {
    const auto is_usable = [&disk_class = pool.disk_class()](const auto& entry) {
      return !entry.second.draining && IsOfClass(entry.second, disk_class) &&
             entry.second.view.presence == ServerView::Presence::kAlive;
    };
    const auto targets = static_cast<uint32_t>(std::ranges::count_if(shape.targets, is_usable));
    if (!IsOutgrown(pool, targets)) continue;
    // New files are better off in the old groups than without any.
    const auto all_disks = static_cast<uint32_t>(map.servers.size());
    const uint32_t room_needed =
        static_cast<uint32_t>(map.pools.size()) * GroupCountFor(pool.copies(), all_disks);
    if (!CheckRoomForGroups(map, room_needed, pool.copies()).ok()) continue;
    v1::Command command;
    command.set_only_in_term(term.value);
    command.mutable_set_pool()->set_pool(id.value);
    command.mutable_set_pool()->set_end_generation(pool.generation());
    RETURN_IF_ERROR(StatusOfOutcome(state_.ProposeAndWait(std::move(command))));
    LOG_INFO("placement groups added for new files pool={} groups={} servers={}", id,
             pool.group_count(), targets);
    return false;
  }
  return true;
}

}  // namespace cairn
