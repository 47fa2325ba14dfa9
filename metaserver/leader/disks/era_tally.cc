#include "metaserver/leader/disks/era_tally.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "metaserver/leader/disks/fence_watch.h"

namespace cairn {
namespace {

bool IsAwaitedForEras(const MapSnapshot& map, ServerId server, const ServerView& view) {
  if (view.presence == ServerView::Presence::kGone) return false;
  return view.hung ? MayServeAnyGroup(map, server) : !map.GroupsOfDisk(server).empty();
}

}  // namespace

bool EraTally::Note(const v1::HeartbeatRequest& request) {
  if (request.passed_era() == 0) return false;
  Report& report = reports_[ServerId(request.server())];
  // Heartbeats may overtake each other, and all three numbers of one start only rise.
  const Report heard{request.incarnation(), request.passed_era(), request.synced_era()};
  const auto order = [](const Report& r) { return std::tie(r.incarnation, r.passed, r.synced); };
  if (order(heard) <= order(report)) return false;
  report = heard;
  return true;
}

EraTally::Report EraTally::ReportOf(uint32_t server, uint64_t incarnation) const {
  const auto found = reports_.find(ServerId(server));
  const bool counts = found != reports_.end() && found->second.incarnation == incarnation;
  return counts ? found->second : Report();
}

std::map<PgId, std::string> EraTally::FindUnsyncedGroups(const MapSnapshot& map, uint64_t era,
                                                         size_t most) const {
  std::map<PgId, std::string> unsynced;
  for (const auto& [id, group] : map.groups) {
    if (group.lost() || group.members().empty() || group.holds_parts()) continue;
    // The disks that answer have flushed by now, so such a member is away.
    const auto is_missed = [&](const v1::Member& member) {
      return member.state() == v1::MEMBER_ACTIVE &&
             ReportOf(member.server(), member.incarnation()).synced < era;
    };
    const auto missed = std::ranges::find_if(group.members(), is_missed);
    const bool is_waiting = missed != group.members().end();
    if (!is_waiting && IsActivated(group) && PrimaryOf(group) != nullptr) continue;
    unsynced[id] = fmt::format(
        "placement group {} is unavailable{}: see 'cairn health'", id,
        is_waiting ? fmt::format(" while its disk {} is unresponsive", missed->server()) : "");
    if (unsynced.size() == most) break;
  }
  return unsynced;
}

EraProgress EraTally::Advance(EraProgress progress, uint64_t era, uint64_t sync_era,
                              const MapSnapshot& map, const ServerRegistry& registry) const {
  progress.late.clear();
  progress.obstacle.clear();
  if (progress.passed >= era && progress.synced >= sync_era) return progress;
  std::vector<std::pair<ServerId, Report>> awaited;
  uint64_t passed = era;
  for (const auto& [id, record] : map.servers) {
    if (!IsAwaitedForEras(map, id, registry.View(record))) continue;
    const Report& report =
        awaited.emplace_back(id, ReportOf(id.value, record.incarnation())).second;
    passed = std::min(passed, report.passed);
  }
  progress.passed = std::max(progress.passed, passed);
  if (progress.passed >= progress.next_flush) {
    progress.flush = std::max(progress.flush, progress.next_flush);
    progress.next_flush = sync_era;
  }
  if (progress.passed >= sync_era) progress.flush = std::max(progress.flush, sync_era);
  uint64_t synced = progress.flush;
  for (const auto& [id, report] : awaited) {
    synced = std::min(synced, report.synced);
    const bool has_passed = report.passed >= era || progress.passed >= era;
    if (has_passed && report.synced >= progress.flush) continue;
    progress.late.push_back(id);
    if (!progress.obstacle.empty()) continue;
    progress.obstacle =
        fmt::format("disk {} has not {}", id,
                    has_passed ? "flushed" : "confirmed that its earlier writes are complete");
  }
  progress.flushed = std::max(progress.flushed, synced);
  if (synced <= progress.synced) return progress;
  const auto unsynced = FindUnsyncedGroups(map, synced, 1);
  if (unsynced.empty()) progress.synced = synced;
  // The oldest era has the longest waiters. A disk that is late may only just have got the newest.
  if (!unsynced.empty()) progress.obstacle = unsynced.begin()->second;
  return progress;
}

uint64_t EraTally::NoteLosses(const MapSnapshot& map) {
  if (map.version <= losses_noted_at_) return last_loss_;
  for (const auto& [id, group] : map.groups) {
    if (group.power_lost_epoch() == 0) continue;
    if (std::exchange(lost_epochs_[id], group.power_lost_epoch()) != group.power_lost_epoch()) {
      losses_[id] = group.changed_at();
      last_loss_ = std::max(last_loss_, group.changed_at());
    }
  }
  losses_noted_at_ = map.version;
  return last_loss_;
}

}  // namespace cairn
