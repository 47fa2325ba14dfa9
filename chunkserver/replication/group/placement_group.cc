#include "chunkserver/replication/group/placement_group.h"

#include <algorithm>
#include <utility>

#include "common/await.h"

namespace cairn {
namespace {

bool HoldsCallsBack(GroupPhase phase) {
  return phase == GroupPhase::kPeering || phase == GroupPhase::kWaitingForRoom ||
         phase == GroupPhase::kActivating;
}

}  // namespace

Status NotPrimaryAnyMore(PgId group) {
  return Status::Error(ErrorCode::kStaleEpoch,
                       "this server is not the primary of placement group {}", group);
}

GroupPhase PlacementGroup::phase() const {
  absl::MutexLock lock(&mu_);
  return state_.phase();
}

bool PlacementGroup::was_active() const {
  absl::MutexLock lock(&mu_);
  return state_.was_active();
}

std::optional<Status> PlacementGroup::WaitersAnswer() const {
  if (HoldsCallsBack(state_.phase())) return std::nullopt;
  return state_.phase() == GroupPhase::kServing ? OkStatus() : NotPrimaryAnyMore(id_);
}

template <typename Change>
void PlacementGroup::ChangePhase(const Change& change) {
  absl::ReleasableMutexLock lock(&mu_);
  change(state_);
  if (waiters_.empty()) return;
  const std::optional<Status> answer = WaitersAnswer();
  if (!answer) return;
  const std::vector<Waiter> waiters = std::exchange(waiters_, {});
  lock.Release();
  for (const Waiter& waiter : waiters) waiter.next(*answer);
}

// The table is read under the lock, so a thread that is late cannot put an older row back.
Assignment PlacementGroup::FollowMap() {
  Assignment assignment;
  ChangePhase([&](GroupState& state) {
    assignment = table_.Current(id_);
    state.FollowMap(assignment);
    mu_.AssertHeld();
    if (assignment.role != OwnRole::kPrimary) failures_ = {};
  });
  return assignment;
}

void PlacementGroup::WhenServing(Deadline deadline, std::function<void(Status)> next) {
  absl::ReleasableMutexLock lock(&mu_);
  const std::optional<Status> answer = WaitersAnswer();
  if (!answer) return waiters_.push_back({deadline, std::move(next)});
  lock.Release();
  next(*answer);
}

bool PlacementGroup::ExpireWaiters() {
  absl::ReleasableMutexLock lock(&mu_);
  if (!HoldsCallsBack(state_.phase())) return false;
  std::vector<Waiter> late;
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    (waiter.deadline.Passed() ? late : waiters_).push_back(std::move(waiter));
  }
  lock.Release();
  for (const Waiter& waiter : late) {
    waiter.next(Status::Error(ErrorCode::kUnavailable,
                              "placement group {} is still comparing its replicas after a change",
                              id_));
  }
  return true;
}

std::optional<ChunkVersion> PlacementGroup::NextVersion(Epoch epoch) {
  absl::MutexLock lock(&mu_);
  return state_.NextVersion(epoch);
}

void PlacementGroup::CloseVersion(ChunkVersion version) {
  absl::MutexLock lock(&mu_);
  state_.CloseVersion(version);
}

std::optional<CommitMark> PlacementGroup::OwnMark() const {
  absl::MutexLock lock(&mu_);
  return state_.OwnMark();
}

bool PlacementGroup::AwaitOrderedWrites(Deadline deadline) {
  absl::MutexLock lock(&mu_);
  const std::optional<ChunkVersion> last = state_.LastOpenVersion();
  const auto have_ended = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    const std::optional<CommitMark> mark = state_.OwnMark();
    return !mark || !last || mark->version > *last;
  };
  return AwaitUntil(mu_, have_ended, deadline) && state_.phase() == GroupPhase::kServing;
}

std::vector<WriteTarget> PlacementGroup::ChooseTargets(const GroupRow& row, ChunkId id) {
  absl::MutexLock lock(&mu_);
  std::vector<WriteTarget> targets;
  targets.reserve(row.members.size());
  for (GroupState::Target& target : state_.ChooseTargets(row, table_.self(), id)) {
    targets.push_back({target.server, std::nullopt});
    if (target.counted_by) targets.back().counted_by.emplace(mu_, std::move(target.counted_by));
  }
  return targets;
}

RequiredMembers PlacementGroup::Required() const {
  absl::MutexLock lock(&mu_);
  const Assignment assignment = table_.Current(id_);
  return {assignment, state_.RequiredMembers(*assignment.row, table_.self())};
}

RequiredMembers PlacementGroup::RequiredForWrite(ChunkId id) {
  absl::MutexLock lock(&mu_);
  const Assignment assignment = table_.Current(id_);
  return {assignment, state_.RequiredForWrite(*assignment.row, table_.self(), id)};
}

void PlacementGroup::AddWrite(const WriteInFlight& flight) {
  absl::MutexLock lock(&mu_);
  writes_[flight.write.get()] = flight;
}

void PlacementGroup::RemoveWrite(const PendingWrite& write) {
  absl::MutexLock lock(&mu_);
  writes_.erase(&write);
}

std::vector<WriteInFlight> PlacementGroup::WritesByVersion() const {
  absl::MutexLock lock(&mu_);
  std::vector<WriteInFlight> flights;
  flights.reserve(writes_.size());
  for (const auto& [write, flight] : writes_) flights.push_back(flight);
  std::ranges::sort(flights, [](const WriteInFlight& a, const WriteInFlight& b) {
    return a.write->ordered().version < b.write->ordered().version;
  });
  return flights;
}

void PlacementGroup::TakeMark(const CommitMark& mark) {
  absl::MutexLock lock(&mu_);
  state_.TakeMark(mark);
}

void PlacementGroup::NoteStored(ChunkVersion version) {
  absl::MutexLock lock(&mu_);
  state_.NoteStored(version);
}

bool PlacementGroup::IsCommitted(Epoch epoch, ChunkVersion version) const {
  absl::MutexLock lock(&mu_);
  return state_.IsCommitted(epoch, version);
}

void PlacementGroup::NoteBorrowed(ChunkVersion version) {
  absl::MutexLock lock(&mu_);
  state_.NoteBorrowed(version);
}

bool PlacementGroup::MayShow(Epoch epoch, ChunkVersion version) const {
  absl::MutexLock lock(&mu_);
  return state_.MayShow(epoch, version);
}

bool PlacementGroup::NeedsMark() const {
  absl::MutexLock lock(&mu_);
  return state_.NeedsMark();
}

void PlacementGroup::NoteAnswer(ServerId member) {
  absl::MutexLock lock(&mu_);
  failures_.NoteAnswer(member);
}

bool PlacementGroup::NoteFailure(ServerId member, const Status& status, BootTime now) {
  absl::MutexLock lock(&mu_);
  return failures_.NoteFailure(member, status, now);
}

bool PlacementGroup::IsPastExcuse(ServerId member, BootTime now) const {
  absl::MutexLock lock(&mu_);
  return failures_.IsPastExcuse(member, now);
}

bool PlacementGroup::RequestRecovery() {
  absl::MutexLock lock(&mu_);
  return recovery_.Request();
}

void PlacementGroup::BeginRecovery() {
  absl::MutexLock lock(&mu_);
  recovery_.Begin();
}

std::optional<Duration> PlacementGroup::EndRecovery(bool ok) {
  absl::MutexLock lock(&mu_);
  return recovery_.End(ok);
}

bool PlacementGroup::SetWaitsForRoom(bool waits) {
  absl::MutexLock lock(&mu_);
  return state_.SetWaitsForRoom(waits);
}

void PlacementGroup::FinishPeering(Epoch epoch, uint64_t used_counter) {
  ChangePhase([&](GroupState& state) { state.FinishPeering(epoch, used_counter); });
}

std::optional<BackfillHandle> PlacementGroup::BeginBackfill(Epoch epoch, ServerId member) {
  absl::MutexLock lock(&mu_);
  BackfillPtr backfill = state_.BeginBackfill(epoch, member);
  if (backfill == nullptr) return std::nullopt;
  return BackfillHandle(mu_, std::move(backfill));
}

void PlacementGroup::AbandonBackfill(const BackfillHandle& backfill) {
  absl::MutexLock lock(&mu_);
  state_.AbandonBackfill(backfill.backfill_);
}

void PlacementGroup::CompareAgain(ChunkId id) {
  absl::MutexLock lock(&mu_);
  state_.CompareAgain(id);
}

bool PlacementGroup::HasRequiredBackfill(ServerId member) const {
  absl::MutexLock lock(&mu_);
  return state_.HasRequiredBackfill(member);
}

std::map<ServerId, BackfillProgress> PlacementGroup::ListProgress() const {
  absl::MutexLock lock(&mu_);
  return state_.ListProgress();
}

void PlacementGroup::AcceptBackfill(Epoch epoch) {
  absl::MutexLock lock(&mu_);
  state_.AcceptBackfill(epoch);
}

bool PlacementGroup::AcceptsBackfill(Epoch epoch) const {
  absl::MutexLock lock(&mu_);
  return state_.AcceptsBackfill(epoch);
}

bool PlacementGroup::SetDeleting(bool deleting) {
  absl::MutexLock lock(&mu_);
  return std::exchange(deleting_, deleting) != deleting;
}

}  // namespace cairn
