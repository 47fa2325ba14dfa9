#include "chunkserver/replication/core/group_state.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "chunkserver/replication/core/seeded_bug.h"

namespace cairn {

GroupPhase GroupState::phase() const {
  if (role_ == OwnRole::kNone) return GroupPhase::kStray;
  if (role_ == OwnRole::kReplica) return GroupPhase::kReplica;
  if (role_ == OwnRole::kSyncing) {
    return AcceptsBackfill(epoch_) ? GroupPhase::kBackfilling : GroupPhase::kSyncing;
  }
  if (primary_->copies == Copies::kMayDiffer) return GroupPhase::kPeering;
  if (primary_->copies == Copies::kDoNotFit) return GroupPhase::kWaitingForRoom;
  return primary_->activated ? GroupPhase::kServing : GroupPhase::kActivating;
}

void GroupState::FollowMap(const Assignment& assignment) {
  const bool is_new_epoch = std::exchange(epoch_, assignment.row->epoch) != assignment.row->epoch;
  role_ = assignment.role;
  if (role_ != OwnRole::kNone) was_active_ = role_ != OwnRole::kSyncing;
  if (role_ != OwnRole::kPrimary) return primary_.reset();
  if (!primary_) primary_ = Primary();
  if (is_new_epoch) primary_->backfills.clear();
  primary_->activated = assignment.row->activated;
}

bool GroupState::SetWaitsForRoom(bool waits) {
  if (!primary_ || primary_->copies == Copies::kEqual) return false;
  const Copies copies = waits ? Copies::kDoNotFit : Copies::kMayDiffer;
  return std::exchange(primary_->copies, copies) != copies;
}

void GroupState::FinishPeering(Epoch epoch, uint64_t used_counter) {
  if (!primary_ || epoch != epoch_) return;
  primary_->copies = Copies::kEqual;
  primary_->counter = std::max(primary_->counter, used_counter);
}

std::optional<ChunkVersion> GroupState::NextVersion(Epoch epoch) {
  // A version of an older epoch would lie below a mark that may have been given out.
  if (!primary_ || phase() != GroupPhase::kServing || epoch < epoch_) return std::nullopt;
  const ChunkVersion version{epoch, ++primary_->counter};
  primary_->open_versions.insert(version);
  return version;
}

void GroupState::CloseVersion(ChunkVersion version) {
  if (primary_) primary_->open_versions.erase(version);
}

std::optional<ChunkVersion> GroupState::LastOpenVersion() const {
  if (!primary_ || primary_->open_versions.empty()) return std::nullopt;
  return *primary_->open_versions.rbegin();
}

std::optional<CommitMark> GroupState::OwnMark() const {
  if (!primary_ || phase() != GroupPhase::kServing) return std::nullopt;
  const ChunkVersion next{epoch_, primary_->counter + 1};
  const std::set<ChunkVersion>& open = primary_->open_versions;
  if (open.empty() || ReplicationBugIs(ReplicationBug::kMarkPassesOpenWrite)) {
    return CommitMark{epoch_, next};
  }
  return CommitMark{epoch_, std::min(next, *open.begin())};
}

void GroupState::TakeMark(const CommitMark& mark) {
  if (std::tie(mark.epoch, mark.version) > std::tie(mark_.epoch, mark_.version)) mark_ = mark;
}

// A mark of an earlier epoch does not count, because peering may be halfway through the chunk. A
// version without an epoch is that of half a copy.
bool GroupState::IsCommitted(Epoch epoch, ChunkVersion version) const {
  return mark_.epoch == epoch && version.epoch != Epoch() && version < mark_.version;
}

std::vector<GroupState::Target> GroupState::ChooseTargets(const GroupRow& row, ServerId self,
                                                          ChunkId id) {
  std::vector<Target> targets;
  for (const ServerId server : row.Active(self)) targets.push_back({server, nullptr});
  if (!primary_) return targets;
  for (const auto& [server, backfill] : primary_->backfills) {
    const Backfill::Forwarding forwarding = backfill->NoteWrite(id);
    if (forwarding == Backfill::Forwarding::kNone || row.IsActive(server)) continue;
    targets.push_back({server, forwarding == Backfill::Forwarding::kCounted ? backfill : nullptr});
  }
  return targets;
}

std::vector<ServerId> GroupState::RequiredMembers(const GroupRow& row, ServerId self) const {
  std::vector<ServerId> servers = row.Active(self);
  for (const ServerId server : row.Syncing()) {
    if (HasRequiredBackfill(server)) servers.push_back(server);
  }
  return servers;
}

std::vector<ServerId> GroupState::RequiredForWrite(const GroupRow& row, ServerId self, ChunkId id) {
  std::vector<ServerId> servers = row.Active(self);
  for (const ServerId server : row.Syncing()) {
    Backfill* backfill = FindBackfill(server);
    if (backfill != nullptr && backfill->MustHave(id)) servers.push_back(server);
  }
  return servers;
}

BackfillPtr GroupState::BeginBackfill(Epoch epoch, ServerId member) {
  if (!primary_ || epoch != epoch_) return nullptr;
  return primary_->backfills[member] = std::make_shared<Backfill>();
}

void GroupState::AbandonBackfill(const BackfillPtr& backfill) {
  if (!primary_) return;
  std::erase_if(primary_->backfills, [&](const auto& entry) { return entry.second == backfill; });
}

void GroupState::CompareAgain(ChunkId id) {
  if (!primary_) return;
  for (const auto& [server, backfill] : primary_->backfills) backfill->CompareAgain(id);
}

bool GroupState::HasRequiredBackfill(ServerId member) const {
  const Backfill* backfill = FindBackfill(member);
  return backfill != nullptr && backfill->required();
}

std::map<ServerId, BackfillProgress> GroupState::ListProgress() const {
  std::map<ServerId, BackfillProgress> list;
  if (!primary_) return list;
  for (const auto& [server, backfill] : primary_->backfills) {
    if (backfill->progress()) list[server] = *backfill->progress();
  }
  return list;
}

Backfill* GroupState::FindBackfill(ServerId member) const {
  if (!primary_) return nullptr;
  const auto found = primary_->backfills.find(member);
  return found == primary_->backfills.end() ? nullptr : found->second.get();
}

}  // namespace cairn
