#include "metaserver/reports/health/timeline.h"

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "common/disk_room.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/machine/rows/add_event.h"
#include "metaserver/reports/health/ailing_health.h"
#include "metaserver/runtime/chunkserver_disks.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr char kServerDownEvent[] = "SERVER_DOWN";
constexpr char kServerUpEvent[] = "SERVER_UP";
constexpr char kServerSlowEvent[] = "SERVER_SLOW";
constexpr char kServerKeepsUpEvent[] = "SERVER_KEEPS_UP";
constexpr char kDiskFullEvent[] = "DISK_FULL";
constexpr char kDiskHasRoomEvent[] = "DISK_HAS_ROOM";
// A disk that stays nearly full must have room for so long, or it would flood the timeline.
constexpr int kTicksWithRoom = 60;
constexpr int kTicksWithoutCondition = 600;  // The same for quotas and schedules.
constexpr int kEventsPerTick = 100;  // A command takes no more; the rest follows at the next tick.

// A disk that has just gone down is no longer active, but it is still a member of its groups.
std::map<ServerId, uint64_t> BytesByMember(const MapSnapshot& map, const ServerRegistry& registry) {
  const ClusterShape shape = LookAtShape(map, registry, WallTime());  // Sizes need no time.
  std::map<ServerId, uint64_t> bytes;
  for (const auto& [id, group] : map.groups) {
    const auto size = shape.sizes.find(id);
    if (size == shape.sizes.end()) continue;
    for (const v1::Member& member : group.members()) {
      bytes[ServerId(member.server())] += size->second.bytes;
    }
  }
  return bytes;
}

std::string ServerDownText(const std::string& host, uint64_t held_bytes) {
  const std::string held = held_bytes == 0 ? "" : "; it held " + BytesText(held_bytes);
  return fmt::format("on {}: its heartbeats have stopped{}", host, held);
}

}  // namespace

void AddEventTo(v1::Command& command, const char* severity, const char* code, std::string subject,
                std::string text) {
  *command.mutable_note_repair()->add_events() =
      MakeEvent(severity, code, std::move(subject), std::move(text));
}

Status Timeline::ReplayEvents() {
  down_.clear();
  slow_.clear();
  full_.clear();
  reported_.clear();
  const auto replay = [&](std::string_view, const v1::EventRecord& event) {
    if (event.code() == kServerDownEvent) down_.insert(event.subject());
    if (event.code() == kServerUpEvent) down_.erase(event.subject());
    if (event.code() == kServerSlowEvent) slow_.insert(event.subject());
    if (event.code() == kServerKeepsUpEvent) slow_.erase(event.subject());
    if (event.code() == kDiskFullEvent) full_[event.subject()] = 0;
    if (event.code() == kDiskHasRoomEvent) full_.erase(event.subject());
  };
  return VisitRows<v1::EventRecord>(*state_.View(), schema::kEventPrefix, replay);
}

void Timeline::AddServerEvents(const MapSnapshot& map, v1::Command& command) {
  const ChunkserverDisks disks(map);
  std::optional<std::map<ServerId, uint64_t>> held;
  for (const auto& [id, record] : map.servers) {
    if (command.note_repair().events_size() == kEventsPerTick) return;
    const ServerView::Presence presence = registry_.View(record).presence;
    const std::string name = disks.NameOf(id);
    if (presence == ServerView::Presence::kGone && down_.insert(name).second) {
      if (!held) held = BytesByMember(map, registry_);
      AddEventTo(command, "warning", kServerDownEvent, name,
                 ServerDownText(record.host(), (*held)[id]));
      if ((*held)[id] > 0 && map.cluster_version >= kFaultRecordsClusterVersion) {
        command.mutable_note_repair()->mutable_events()->rbegin()->set_held_bytes((*held)[id]);
      }
    } else if (presence == ServerView::Presence::kAlive && down_.erase(name) > 0) {
      AddEventTo(command, "info", kServerUpEvent, name,
                 fmt::format("on {}: back online", record.host()));
    }
  }
}

void Timeline::AddSpeedEvents(const MapSnapshot& map, v1::Command& command) {
  if (slow_.empty() && registry_.Slow().empty()) return;
  const ChunkserverDisks disks(map);
  for (const auto& [id, record] : map.servers) {
    if (command.note_repair().events_size() == kEventsPerTick) return;
    if (registry_.View(record).presence != ServerView::Presence::kAlive) continue;
    const std::string name = disks.NameOf(id);
    const std::optional<v1::SlowFinding> finding = registry_.SlowFindingOf(id);
    if (finding && slow_.insert(name).second) {
      AddEventTo(command, "warning", kServerSlowEvent, name,
                 fmt::format("on {}: {}", record.host(), SlowFindingText(*finding)));
    } else if (!finding && slow_.erase(name) > 0) {
      AddEventTo(command, "info", kServerKeepsUpEvent, name,
                 fmt::format("on {}: no longer slow", record.host()));
    }
  }
}

void Timeline::AddRoomEvents(const MapSnapshot& map, v1::Command& command) {
  const ChunkserverDisks disks(map);
  for (const auto& [id, record] : map.servers) {
    if (command.note_repair().events_size() == kEventsPerTick) return;
    PlacementTarget disk;
    registry_.Describe(record, disk);
    const bool is_full = IsFull(disk.total_bytes, disk.available_bytes);
    if (disk.total_bytes == 0 || (!is_full && full_.empty())) continue;
    const std::string name = disks.NameOf(id);
    const auto told = full_.find(name);
    if (is_full) {
      if (!full_.insert_or_assign(name, 0).second) continue;
      AddEventTo(command, "error", kDiskFullEvent, name,
                 fmt::format("on {}: writes fail with ENOSPC unless other disks have space",
                             record.host()));
    } else if (told != full_.end() && (!IsNearFull(disk.total_bytes, disk.available_bytes) ||
                                       ++told->second >= kTicksWithRoom)) {
      full_.erase(told);
      AddEventTo(command, "info", kDiskHasRoomEvent, name,
                 fmt::format("on {}: {} are free", record.host(), BytesText(disk.available_bytes)));
    }
  }
}

void Timeline::AddConditionEvents(v1::Command& command) {
  if (!conditions_) return;
  for (auto& [condition, ticks] : reported_) ++ticks;
  std::erase_if(reported_, [](const auto& each) { return each.second > kTicksWithoutCondition; });
  for (const v1::HealthItem& item : conditions_()) {
    if (command.note_repair().events_size() == kEventsPerTick) return;
    if (!reported_.insert_or_assign({item.code(), item.subject()}, 0).second) continue;
    // The dashboard shows subjects to everybody, and paths to nobody.
    const size_t path = item.subject().find('/');
    AddEventTo(command, "warning", item.code().c_str(),
               path == std::string::npos ? item.subject() : "a directory", item.text());
    if (path == std::string::npos) continue;
    command.mutable_note_repair()->mutable_events()->rbegin()->add_paths(
        item.subject().substr(path));
  }
}

Status Timeline::Tick(ServerId self) {
  const Term term = state_.ServingTerm();
  if (term == Term() || !state_.IsBorn()) return OkStatus();
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  v1::Command command;
  command.set_only_in_term(term.value);
  if (term != announced_) {
    RETURN_IF_ERROR(ReplayEvents());
    AddEventTo(command, "info", "LEADER_ELECTED", fmt::format("metaserver {}", self),
               fmt::format("elected leader for term {}", term));
  }
  AddServerEvents(*map, command);
  AddSpeedEvents(*map, command);
  AddRoomEvents(*map, command);
  AddConditionEvents(command);
  if (!command.has_note_repair()) return OkStatus();
  Status recorded = StatusOfOutcome(state_.ProposeAndWait(std::move(command)));
  if (!recorded.ok()) {
    RETURN_IF_ERROR(ReplayEvents());
    return recorded;
  }
  announced_ = term;
  return OkStatus();
}

}  // namespace cairn
