#include "metaserver/leader/trash/trash_purger.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/disk_room.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "metaserver/machine/trash/trash_steps.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

// Writers wait this long for a full disk that should free space by itself.
constexpr Duration kTransientShortageWait = std::chrono::seconds(15);
// A shortage on the leader's disk must last this long, because other programs may share the disk.
constexpr Duration kMetadataGrace = std::chrono::minutes(10);
constexpr Duration kFullMetadataGrace = std::chrono::minutes(1);
constexpr uint64_t kBytesOfInlineEntry = 5u << 10;
// The store gives room back only when it compacts its tables.
constexpr Duration kPauseForCompaction = std::chrono::seconds(5);
constexpr Duration kPauseBetweenTrashEvents = std::chrono::minutes(10);
constexpr Duration kEarlyPurgeIsReportedFor = std::chrono::hours(1);
// The trash's clock is set so often that it loses no time.
constexpr uint64_t kSetTrashClockAfterMs = kLongestTrashClockStepMs * 2 / 3;

bool IsTrashDue(const v1::TrashBooks& trash, uint64_t clock_ms) {
  const auto is_due = [&](const v1::TrashBooks::Queue& queue) {
    return queue.rows() > 0 && queue.first_due_ms() <= clock_ms;
  };
  return is_due(trash.small()) || is_due(trash.large());
}

// Reads no row unless the last purge has left some behind. After an error the count is too low.
uint64_t CountDueEntries(const ReadView& view, const v1::TrashBooks& trash) {
  constexpr uint64_t kMaxCounted = 1000;
  uint64_t count = 0;
  for (const bool is_large : {false, true}) {
    const v1::TrashBooks::Queue& queue = is_large ? trash.large() : trash.small();
    if (queue.rows() == 0 || queue.first_due_ms() > trash.clock_ms()) continue;
    const uint64_t limit = count + std::min<uint64_t>(queue.rows(), kMaxCounted);
    const std::string first = schema::TrashQueueKey(is_large, queue.first_due_ms(), 0);
    const std::string end = schema::TrashQueueKey(is_large, trash.clock_ms() + 1, 0);
    const auto add = [&](std::string_view key, auto) { return key < end && ++count < limit; };
    (void)view.Scan(schema::TrashQueuePrefix(is_large), first, add).ok();
  }
  return count;
}

}  // namespace

TrashPurger::TrashPurger(Parts parts, TaskScheduler& tasks)
    : parts_(std::move(parts)),
      forecast_(parts_.clock, parts_.tell_room),
      task_(tasks.EverySecond("trash-purger", TaskScope::kAlways, [this] {
        Tick();
        absl::MutexLock lock(&mu_);
        return std::exchange(purge_error_, OkStatus());
      })) {
  parts_.state.Subscribe([this](const auto& applied) { forecast_.Follow(applied); });
}

void TrashPurger::ApplyThreshold(const v1::TrashBooks& trash, SpaceShortage& shortage) {
  const double capacity = shortage.capacity_bytes;
  if (capacity <= 0) {
    threshold_ = {};
    return;
  }
  const BootTime now = parts_.clock.Now();
  if (threshold_.empty() && is_fair_) {
    const int64_t age = parts_.state.Now().seconds() - trash.live_peak().at_seconds();
    threshold_.Inherit({now + -Duration(std::chrono::seconds(std::max<int64_t>(age, 0))),
                        trash.has_live_peak() ? trash.live_peak().free() : 1});
  }
  const uint64_t trash_bytes = trash.sums().disk_bytes() + forecast_.released_bytes();
  threshold_.AddSample(now, shortage.free_bytes / capacity,
                       static_cast<double>(trash_bytes) / capacity);
  const double required = std::max(threshold_.RequiredFree(now, shortage.is_degraded) * capacity,
                                   shortage.least_free_bytes);
  const double missing =
      std::clamp(required - shortage.free_bytes, 0.0, static_cast<double>(shortage.excess_bytes));
  const double lasting = capacity_peak_.LastingPartOf(now, capacity, missing);
  shortage.excess_bytes = std::max(shortage.urgent_bytes, static_cast<uint64_t>(lasting));
}

SpaceShortage TrashPurger::MeasureShortage(const v1::TrashBooks& trash) {
  SpaceShortage shortage = parts_.state.Serves() ? parts_.shortage() : SpaceShortage();
  absl::MutexLock lock(&mu_);
  ApplyThreshold(trash, shortage);
  const BootTime now = parts_.clock.Now();
  if (shortage.transient_bytes == 0) {
    transient_since_.reset();
  } else if (!transient_since_) {
    transient_since_ = now;
  } else if (now - *transient_since_ >= kTransientShortageWait) {
    shortage.urgent_bytes += std::exchange(shortage.transient_bytes, 0);
    shortage.excess_bytes = std::max(shortage.excess_bytes, shortage.urgent_bytes);
  }
  return shortage;
}

// Writers to a full class must not wait for the trash of another one.
bool TrashPurger::CanFreeChunks(const v1::TrashBooks& trash, const SpaceShortage& shortage) const {
  const auto stays_full = [&](const ClassShortage& each) {
    return each.urgent_bytes > 0 && parts_.shares->IsExhaustedFor(each);
  };
  if (is_fair_ && std::ranges::any_of(shortage.classes, stays_full)) return false;
  const bool frees_nothing =
      is_fair_ && trash.sums().disk_bytes() == 0 && parts_.shares->IsExhausted(parts_.clock.Now());
  return trash.large().rows() > 0 && !frees_nothing;
}

void TrashPurger::Tick() {
  const std::unique_ptr<ReadView> view = parts_.state.View();
  const Result<v1::StateRecord> state = LoadState(*view);
  if (!state) return;
  is_fair_ = parts_.shares != nullptr && state->cluster_version() >= kRetainedSpaceClusterVersion;
  const v1::TrashBooks& trash = state->books().trash();
  const SpaceShortage shortage = MeasureShortage(trash);
  task_.SetBacklog(parts_.state.Serves() ? CountDueEntries(*view, trash) : 0);
  forecast_.Tick(*view, trash,
                 {.can_purge = CanFreeChunks(trash, shortage),
                  .disks_free_space = shortage.transient_bytes > 0,
                  .has_full_disk = shortage.has_full_disk()});
  if (!state->books().has_trash()) return;
  if (!parts_.state.Serves()) {
    absl::MutexLock lock(&mu_);
    metadata_short_since_.reset();
    return;
  }
  if (state->has_restore() || is_purging_) return;
  std::optional<v1::TrashCommand::Purge> purge = Plan(trash, shortage);
  if (purge && !is_purging_.exchange(true)) Propose(*std::move(purge));
}

std::string TrashPurger::FindTrouble() {
  const Result<v1::StateRecord> state = LoadState(*parts_.state.View());
  if (!state || !IsTrashInUse(state->books().trash())) return "";
  const DiskSpace room = parts_.metadata_room();
  if (room.available_bytes < MetadataReserveOf(room.total_bytes)) {
    return "the leader's disk is nearly full; if this persists, entries will be purged early";
  }
  const SpaceShortage shortage = parts_.shortage();
  if (shortage.excess_bytes > 0) return "disk space is low, so removed files may be purged early";
  absl::MutexLock lock(&mu_);
  if (last_metadata_purge_ &&
      parts_.clock.Now() - *last_metadata_purge_ <= kEarlyPurgeIsReportedFor) {
    return "the leader's disk was nearly full, and entries were purged early within the last hour";
  }
  if ((!shortage.is_low && shortage.classes.empty()) || !last_early_purge_ ||
      parts_.clock.Now() - *last_early_purge_ > kEarlyPurgeIsReportedFor) {
    return "";
  }
  return "disk space is low, and files were purged early within the last hour";
}

// A shortage counts when two ticks have seen it, because the planner needs a moment to find out
// that writes can pass a full disk by.
void TrashPurger::PlanForDisks(const SpaceShortage& shortage, v1::TrashCommand::Purge& purge) {
  const uint64_t released = forecast_.released_bytes();
  const uint64_t seen = shortage.excess_bytes;
  if (is_fair_ && seen > 0) parts_.recount();
  const uint64_t excess = std::exchange(was_short_, seen > 0) ? seen : 0;
  if (excess <= released) return;
  if (is_fair_) {
    const uint64_t urgent = std::max(shortage.urgent_bytes, released) - released;
    parts_.shares->Take(excess - released, urgent, parts_.clock.Now(), purge);
    if (purge.victims().empty()) return;
  }
  last_early_purge_ = parts_.clock.Now();
  purge.set_disk_bytes(excess - released);
  purge.set_event("disk space is low, so large files are purged from the trash early");
}

// A class gives up its own files, one command each tick, and only while the cluster as a whole
// asks for none.
void TrashPurger::PlanForClasses(const SpaceShortage& shortage, v1::TrashCommand::Purge& purge) {
  const auto is_short = [](const ClassShortage& each) { return each.excess_bytes > 0; };
  const bool has_shortage = is_fair_ && std::ranges::any_of(shortage.classes, is_short);
  if (has_shortage) parts_.recount();
  if (!std::exchange(was_class_short_, has_shortage) || !has_shortage) return;
  const uint64_t released = forecast_.released_bytes();
  for (ClassShortage each : shortage.classes) {
    if (!purge.victims().empty()) return;
    each.excess_bytes -= std::min(each.excess_bytes, released);
    each.urgent_bytes -= std::min(each.urgent_bytes, released);
    parts_.shares->Take(each, parts_.clock.Now(), purge);
    if (purge.victims().empty()) continue;
    last_early_purge_ = parts_.clock.Now();
    purge.set_event(fmt::format(
        "space on the {} disks is low, so their large files are purged from the trash early",
        each.disk_class));
  }
}

// With less than twice its reserve left, the leader drops a tenth at a time. Nearer to the reserve
// it drops all and keeps nothing more, so that removals free room. A full disk stops keeping at
// once, because entries may be large. All else waits for the grace period.
void TrashPurger::PlanForMetadata(const v1::TrashBooks& trash, v1::TrashCommand::Purge& purge) {
  const DiskSpace room = parts_.metadata_room();
  const uint64_t reserve = MetadataReserveOf(room.total_bytes);
  if (room.available_bytes >= reserve) {
    metadata_short_since_.reset();
    if (trash.is_suspended()) purge.set_suspend(false);
    return;
  }
  const BootTime now = parts_.clock.Now();
  const uint64_t entries = trash.sums().entries();
  if (!metadata_short_since_) {
    metadata_short_since_ = now;
    entries_before_shortage_ = entries;
  }
  // The trash itself must not fill the disk meanwhile.
  const bool has_grown = entries > entries_before_shortage_ + reserve / 2 / kBytesOfInlineEntry;
  const bool is_full = room.available_bytes == 0;
  const bool has_lasted =
      has_grown || now - *metadata_short_since_ >= (is_full ? kFullMetadataGrace : kMetadataGrace);
  const bool drops_all = has_lasted && room.available_bytes < reserve / 2;
  if (drops_all) {
    purge.set_entries(entries);
  } else if (has_lasted && now >= next_for_metadata_) {
    next_for_metadata_ = now + kPauseForCompaction;
    purge.set_entries(std::min<uint64_t>(entries, std::max(entries / 10, kTrashEntriesPerPurge)));
  }
  const bool is_first_purge = last_metadata_purge_ < metadata_short_since_;
  if (purge.entries() > 0) last_metadata_purge_ = now;
  if ((is_full || drops_all) && !trash.is_suspended() && IsTrashInUse(trash)) {
    purge.set_suspend(true);
    next_event_ = BootTime();
    purge.set_event(
        "the leader's disk is nearly full, so removed files bypass the trash; if this persists, "
        "the trash will be emptied");
  } else if (purge.entries() > 0) {
    if (is_first_purge) next_event_ = BootTime();  // The forecast must not hide it.
    purge.set_event(
        "the leader's disk is filling up, so the oldest entries are purged from the trash early");
  }
}

// Without it, a new leader could not tell a recent mistake from a trash that has grown by churn.
void TrashPurger::RecordLivePeak(const v1::TrashBooks& trash, v1::TrashCommand::Purge& purge) {
  constexpr double kMaxRelevantFree = 0.3;  // Half of more is above the 15 % that stay free anyway.
  constexpr int64_t kRenewAfterSeconds = 300;
  if (!is_fair_ || threshold_.empty() || !IsTrashInUse(trash)) return;
  const auto [time, free] = threshold_.Peak();
  const auto age = std::chrono::duration_cast<std::chrono::seconds>(parts_.clock.Now() - time);
  const int64_t at_seconds = parts_.state.Now().seconds() - age.count();
  const bool is_recorded = at_seconds - trash.live_peak().at_seconds() < kRenewAfterSeconds &&
                           free > trash.live_peak().free() - PurgeThreshold::kTolerance;
  if (is_recorded || free >= kMaxRelevantFree) return;
  purge.mutable_live_peak()->set_free(free);
  purge.mutable_live_peak()->set_at_seconds(at_seconds);
}

std::optional<v1::TrashCommand::Purge> TrashPurger::Plan(const v1::TrashBooks& trash,
                                                         const SpaceShortage& shortage) {
  v1::TrashCommand::Purge purge;
  absl::MutexLock lock(&mu_);
  PlanForDisks(trash.large().rows() == 0 ? SpaceShortage() : shortage, purge);
  if (trash.large().rows() > 0) PlanForClasses(shortage, purge);
  PlanForMetadata(trash, purge);
  RecordLivePeak(trash, purge);
  const bool gives_way = !purge.event().empty();
  const BootTime now = parts_.clock.Now();
  if (now < next_event_) purge.clear_event();
  if (!purge.event().empty()) next_event_ = now + kPauseBetweenTrashEvents;

  const v1::Time time = parts_.state.Now();
  const uint64_t clock_ms = ReadTrashClock(trash, time);
  // The trash's clock would stand still until the leader's had caught up with a wrong time.
  const bool went_back = static_cast<int64_t>(trash.seen_ms() / 1000) > time.seconds();
  const bool sets_clock = trash.sums().entries() > 0 &&
                          (went_back || clock_ms - trash.clock_ms() >= kSetTrashClockAfterMs);
  const bool is_needed = gives_way || purge.has_suspend() || purge.has_live_peak() || sets_clock ||
                         IsTrashDue(trash, clock_ms);
  return is_needed ? std::optional(std::move(purge)) : std::nullopt;
}

void TrashPurger::Propose(v1::TrashCommand::Purge purge) {
  v1::Command command;
  *command.mutable_trash()->mutable_purge() = purge;
  if (is_fair_) command.mutable_trash()->mutable_purge()->clear_disk_bytes();
  const auto go_on = [this, last = std::move(purge)](const Result<v1::Outcome>& outcome) {
    const Result<v1::StateRecord> state = LoadState(*parts_.state.View());
    if (!outcome || !state || outcome->purged().entries() + outcome->purged().bytes() == 0) {
      absl::MutexLock lock(&mu_);
      purge_error_ = StatusOfOutcome(outcome);
      is_purging_ = false;  // The next tick looks again.
      return;
    }
    const v1::TrashSums& purged = outcome->purged();
    v1::TrashCommand::Purge next;
    next.set_entries(last.entries() - std::min(last.entries(), purged.entries()));
    if (MetaBugIs(MetaBug::kPurgeCountUnderflows))
      next.set_entries(last.entries() - purged.entries());
    next.set_disk_bytes(last.disk_bytes() - std::min(last.disk_bytes(), purged.disk_bytes()));
    if (is_fair_) parts_.shares->Take(next.disk_bytes(), 0, parts_.clock.Now(), next);
    if (is_fair_ && next.victims().empty()) next.clear_disk_bytes();
    const v1::TrashBooks& trash = state->books().trash();
    const bool has_more = (next.entries() > 0 && trash.sums().entries() > 0) ||
                          (next.disk_bytes() > 0 && trash.large().rows() > 0) ||
                          IsTrashDue(trash, trash.clock_ms());
    has_more ? Propose(std::move(next)) : void(is_purging_ = false);
  };
  parts_.state.Propose(std::move(command), go_on);
}

}  // namespace cairn
