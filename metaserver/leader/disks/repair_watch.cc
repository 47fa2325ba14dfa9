#include "metaserver/leader/disks/repair_watch.h"

#include "common/logging.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// A look costs in proportion to the groups. Looks take no more than one part in so many of the
// time.
constexpr int kRestFactor = 5;

}  // namespace

Status RepairWatch::LoadTracker(Term term) {
  if (tracked_in_ == term) return OkStatus();
  ASSIGN_OR_RETURN(const auto record,
                   LoadRow<v1::RepairRecord>(*state_.View(), schema::RepairKey()));
  tracker_.Load(record);
  tracked_in_ = term;
  whole_at_.reset();
  return OkStatus();
}

Status RepairWatch::Tick() {
  const Term term = state_.ServingTerm();
  if (term == Term()) return OkStatus();  // the leader watches
  RETURN_IF_ERROR(LoadTracker(term));
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  const WallTime wall = clock_.WallNow();
  const BootTime began = clock_.Now();
  const uint64_t digest = DigestShape(*map, registry_, wall).standing;
  if (whole_at_ == digest || began < next_look_) return OkStatus();
  RepairLook look = LookAtRepair(LookAtShape(*map, registry_, wall));
  task_.SetBacklog(look.groups_left);
  whole_at_ = look.groups_left == 0 ? std::optional(digest) : std::nullopt;
  next_look_ = began + kRestFactor * (clock_.Now() - began);
  // A catch-up is counted before the map shows it, so this has all that the map shows as done.
  look.copied = registry_.copy_tally().Take();
  std::optional<v1::NoteRepairCommand> note = tracker_.Next(look, clock_.Now(), wall);
  if (!note.has_value()) return OkStatus();
  if (map->cluster_version < kFaultRecordsClusterVersion) {
    note->mutable_repair()->clear_copied_bytes();
  }
  for (const v1::EventRecord& event : note->events()) {
    LOG_INFO("event code={} subject=\"{}\" text=\"{}\"", event.code(), event.subject(),
             event.text());
  }
  v1::Command command;
  *command.mutable_note_repair() = *std::move(note);
  command.set_only_in_term(term.value);
  const Status recorded = StatusOfOutcome(state_.ProposeAndWait(std::move(command)));
  // The tracker is ahead of the record: it begins again from that.
  if (!recorded.ok()) tracked_in_ = Term();
  return recorded;
}

}  // namespace cairn
