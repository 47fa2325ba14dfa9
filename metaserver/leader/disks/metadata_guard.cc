#include "metaserver/leader/disks/metadata_guard.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/leader/disks/stamp_check.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"

namespace cairn {

void MetadataGuard::SetNewerDisk(std::string disk) {
  if (!disk.empty() && newer_disk_.empty()) LOG_ERROR("{}", OutdatedMetadataText(disk));
  // With many newer disks the name stays the same, so that it is committed only once.
  if (disk.empty() || newer_disk_.empty()) newer_disk_ = std::move(disk);
  newer_disk_heard_ = clock_.Now();
  outdated_ = !newer_disk_.empty();
  if (outdated_) was_outdated_ = true;
}

void MetadataGuard::BeginTerm() {
  NoteLeader();
  // If the row cannot be read, this metaserver hands over.
  const Result<v1::StateRecord> row = LoadState(*state_.View());
  absl::MutexLock lock(&mu_);
  if (row.has_value()) SetNewerDisk(row->newer_disk());
}

void MetadataGuard::NoteLeader() {
  absl::MutexLock lock(&mu_);
  if (!first_leader_seen_) first_leader_seen_ = clock_.Now();
}

void MetadataGuard::NoteMatchingDisk(ServerId disk) {
  absl::MutexLock lock(&mu_);
  matching_.insert(disk);
  any_matching_ = true;
}

void MetadataGuard::NoteNewerDisk(Term term, std::string disk) {
  state_.ConfirmLeadership(term, [this, disk = std::move(disk)](bool leads) {
    absl::MutexLock lock(&mu_);
    if (leads) SetNewerDisk(disk);
  });
}

Status MetadataGuard::CheckCurrent() const {
  if (!outdated_) return OkStatus();
  absl::MutexLock lock(&mu_);
  if (newer_disk_.empty()) return OkStatus();
  return Status(ErrorCode::kUnavailable, OutdatedMetadataText(newer_disk_));
}

bool MetadataGuard::HasHeardEnough() {
  if (first_leader_seen_ && clock_.Now() - *first_leader_seen_ > timing::kMemberRemoved) {
    return true;
  }
  const Result<std::shared_ptr<const MapSnapshot>> map = maps_.Get();
  if (!map.has_value()) return false;
  const auto stamped = static_cast<size_t>(std::ranges::count_if(
      (*map)->servers, [](const auto& entry) { return entry.second.has_stamp(); }));
  return stamped == 0 || 2 * matching_.size() > stamped;
}

Status MetadataGuard::CheckHasDisks() {
  if (!member_unseen_ || any_matching_) return OkStatus();
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  const auto is_stamped = [](const auto& entry) { return entry.second.has_stamp(); };
  if (std::ranges::none_of(map->servers, is_stamped)) return OkStatus();
  return Status(ErrorCode::kUnavailable,
                "the metaservers are waiting for a chunkserver or for their missing member, "
                "because the cluster may have been rebuilt without them");
}

Status MetadataGuard::CheckServesMounts() {
  RETURN_IF_ERROR(CheckCurrent());
  RETURN_IF_ERROR(CheckHasDisks());
  if (heard_enough_) return OkStatus();
  absl::MutexLock lock(&mu_);
  heard_enough_ = heard_enough_ || HasHeardEnough();
  if (heard_enough_) return OkStatus();
  return Status(ErrorCode::kUnavailable,
                "the metaservers have just started and are waiting for the disks");
}

bool MetadataGuard::IsConfirmed(const v1::PlacementGroup& group, const MapSnapshot& map) const {
  absl::MutexLock lock(&mu_);
  if (was_outdated_) return false;
  bool stamped = false;
  for (const auto* members : {&group.members(), &group.activated()}) {
    for (const v1::Member& member : *members) {
      const ServerId disk(member.server());
      const v1::ServerRecord* row = map.FindServer(disk);
      if (member.state() != v1::MEMBER_ACTIVE || row == nullptr) continue;
      if (matching_.contains(disk)) return true;
      stamped = stamped || row->has_stamp();
    }
  }
  return !stamped;
}

Status MetadataGuard::Tick() {
  const Term term = state_.ServingTerm();
  if (term == Term()) return OkStatus();
  std::string disk;
  {
    absl::MutexLock lock(&mu_);
    if (!newer_disk_.empty() && clock_.Now() - newer_disk_heard_ > kNewerDiskMemory) {
      LOG_WARN("no disk reports newer metadata any longer, resuming service");
      // No heartbeat was taken, so the disks get time to return. Until now they had to count as
      // gone, or no fence would have passed and no backup could have been saved.
      registry_.RenewPatience();
      SetNewerDisk("");
    }
    disk = newer_disk_;
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  if (disk == map->newer_disk || map->cluster_version < kFaultRecordsClusterVersion) {
    return OkStatus();
  }
  v1::Command command;
  command.set_only_in_term(term.value);
  command.mutable_note_fault()->set_newer_disk(disk);
  return StatusOfOutcome(state_.ProposeAndWait(std::move(command)));
}

}  // namespace cairn
