#include "metaserver/leader/disks/member_monitor.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/logging.h"
#include "metaserver/leader/disks/damaged_disks.h"
#include "metaserver/leader/disks/move_monitor.h"
#include "metaserver/placement/plan_members.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(100);
constexpr Duration kIdleLookEvery = timing::kChunkHeartbeat;
// A look costs in proportion to the disks, so one that is asked for waits for a multiple of that.
constexpr int kWakeRestFactor = 20;
constexpr Duration kIdleAfter = std::chrono::seconds(5);

// A plan of members depends on these.
auto EssenceOf(const ServerView& view) {
  return std::tuple(view.presence, view.incarnation, std::string_view(view.boot_id),
                    view.damaged_in, view.stays_away, view.hung, view.slow, view.ailing());
}

}  // namespace

MemberMonitor::MemberMonitor(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
                             TaskScheduler& tasks, std::function<void()> on_settled)
    : state_(state),
      maps_(maps),
      registry_(registry),
      clock_(tasks.clock()),
      on_settled_(std::move(on_settled)),
      task_(tasks.Add("member-monitor", {.scope = TaskScope::kAnyLeader, .retry = kLookEvery},
                      [this] { return Run(); })) {}

Result<Duration> MemberMonitor::Run() {
  RETURN_IF_ERROR(Tick());
  return IsIdle() ? kIdleLookEvery : kLookEvery;
}

void MemberMonitor::Wake() {
  task_.RunWithin(std::min(kLookEvery, kWakeRestFactor * viewing_took_.load()));
}

bool MemberMonitor::IsIdle() const {
  return clock_.Now() >= busy_until_;
}

std::vector<PgId> MemberMonitor::FindDoubtfulGroups(const MapSnapshot& map,
                                                    const Views& views) const {
  std::vector<PgId> groups;
  if (settled_term_ == Term()) {
    for (const auto& [id, group] : map.groups) groups.push_back(id);
    return groups;
  }
  map.groups.VisitNewer(settled_version_, PgId(), [&](PgId id, const v1::PlacementGroup&) {
    groups.push_back(id);
    return true;
  });
  for (const auto& [server, view] : views) {
    const auto before = settled_views_.find(server);
    if (before != settled_views_.end() && EssenceOf(before->second) == EssenceOf(view)) continue;
    std::ranges::copy(map.GroupsOfDisk(server), std::back_inserter(groups));
  }
  std::ranges::sort(groups);
  groups.erase(std::unique(groups.begin(), groups.end()), groups.end());
  return groups;
}

Status MemberMonitor::Tick() {
  const Term term = state_.ServingTerm();
  if (term == Term()) return OkStatus();  // the leader watches
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  registry_.NoteLook(IsIdle() ? kIdleLookEvery - kLookEvery : Duration::zero());
  if (term != settled_term_ || map->restoring) settled_term_ = Term();
  if (map->restoring || !map->newer_disk.empty()) return OkStatus();
  const BootTime began = clock_.Now();
  Views views;
  views.reserve(map->servers.size());
  bool awaits_server = false;
  for (const auto& [id, record] : map->servers) {
    const ServerView& view = views[id] = registry_.View(record);
    awaits_server = awaits_server || view.presence == ServerView::Presence::kQuiet;
  }
  viewing_took_ = clock_.Now() - began;
  const std::vector<PgId> groups = FindDoubtfulGroups(*map, views);
  const bool has_changed = !groups.empty() || map->version != settled_version_;
  if (awaits_server || has_changed) busy_until_ = clock_.Now() + kIdleAfter;
  if (has_changed) {
    ASSIGN_OR_RETURN(const bool moved, TickMembers(term, *map, views, groups));
    if (moved) return OkStatus();
    RETURN_IF_ERROR(ProposeNotes(term, PlanDamageEnds(*map)));
  }
  ReleaseGone(views);
  settled_term_ = term;
  settled_version_ = map->version;
  settled_views_ = std::move(views);
  if (on_settled_) on_settled_();
  return OkStatus();
}

Result<bool> MemberMonitor::TickMembers(Term term, const MapSnapshot& map, const Views& views,
                                        const std::vector<PgId>& groups) {
  const ServerViews view_of = [&](ServerId server) {
    const auto found = views.find(server);
    return found == views.end() ? ServerView() : found->second;
  };
  std::vector<v1::PlacementGroup> updates;
  examined_groups_ += groups.size();
  for (const PgId id : groups) {
    if (std::optional<v1::PlacementGroup> next = PlanMembers(map.groups.at(id), view_of)) {
      updates.push_back(*std::move(next));
    }
  }
  task_.SetBacklog(updates.size());
  if (updates.empty()) return false;
  if (CondemnRemoved(map, views, updates)) {
    RETURN_IF_ERROR(ProposeNotes(term, PlanDamagedSources(updates, view_of)));
    RETURN_IF_ERROR(ProposeGroups(state_, term, std::move(updates)));
  }
  Wake();  // look again: conflicts are planned anew
  return true;
}

Status MemberMonitor::ProposeNotes(Term term, std::vector<v1::Command> notes) {
  for (v1::Command& note : notes) {
    note.set_only_in_term(term.value);
    RETURN_IF_ERROR(StatusOfOutcome(state_.ProposeAndWait(std::move(note))));
  }
  return OkStatus();
}

bool MemberMonitor::CondemnRemoved(const MapSnapshot& map, const Views& views,
                                   const std::vector<v1::PlacementGroup>& updates) {
  std::set<ServerId> removed;
  for (const v1::PlacementGroup& update : updates) {
    for (const v1::Member& member : map.FindGroup(PgId(update.id()))->members()) {
      if (member.state() != v1::MEMBER_SYNCING) removed.insert(ServerId(member.server()));
    }
  }
  for (const ServerId server : removed) {
    const auto view = views.find(server);
    const bool gone = view != views.end() && view->second.presence == ServerView::Presence::kGone;
    if (gone && !registry_.Condemn(*map.FindServer(server))) return false;
  }
  return true;
}

// It is out of every group that can do without it, and its lease has run out.
void MemberMonitor::ReleaseGone(const Views& views) {
  for (const auto& [server, view] : views) {
    const bool gone = view.presence == ServerView::Presence::kGone;
    if (gone && registry_.IsShunned(server)) registry_.ReleaseShunned(server);
  }
}

}  // namespace cairn
