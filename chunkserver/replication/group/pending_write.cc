#include "chunkserver/replication/group/pending_write.h"

namespace cairn {

PendingWrite::PendingWrite(OrderedWrite ordered, const std::vector<WriteTarget>& targets)
    : ordered_(std::move(ordered)),
      syncing_here_(ordered_.sync != v1::ReplicateRequest::SYNC_NONE) {
  for (const WriteTarget& target : targets) {
    progress_.AddTarget(target.server);
    if (target.counted_by) counted_.emplace(target.server, *target.counted_by);
  }
}

bool PendingWrite::AddCall(const WriteCall& call) {
  {
    absl::MutexLock lock(&mu_);
    if (outcome_ == Outcome::kAbandoned) return false;
    calls_.push_back(call);
    if (outcome_ == Outcome::kOpen) return true;
  }
  AnswerIfDue();
  return true;
}

std::vector<ServerId> PendingWrite::Targets() const {
  absl::MutexLock lock(&mu_);
  return progress_.Targets();
}

std::vector<ServerId> PendingWrite::FailedTargets() const {
  absl::MutexLock lock(&mu_);
  return progress_.FailedTargets();
}

bool PendingWrite::HasFailedAt(ServerId server) const {
  absl::MutexLock lock(&mu_);
  return progress_.HasFailedAt(server);
}

bool PendingWrite::IsUnconfirmedAt(ServerId server) const {
  absl::MutexLock lock(&mu_);
  return progress_.IsUnconfirmedAt(server);
}

int PendingWrite::AttemptsAt(ServerId server) const {
  absl::MutexLock lock(&mu_);
  return progress_.AttemptsAt(server);
}

void PendingWrite::NoteConfirmed(ServerId server, bool synced) {
  absl::ReleasableMutexLock lock(&mu_);
  progress_.NoteConfirmed(server, synced);
  const auto counted = counted_.extract(server);
  lock.Release();
  if (!counted.empty()) counted.mapped().SendEnded(true);
}

int PendingWrite::NoteFailed(ServerId server) {
  absl::ReleasableMutexLock lock(&mu_);
  progress_.NoteFailed(server);
  const int attempts = progress_.AttemptsAt(server);
  const auto counted = counted_.extract(server);
  lock.Release();
  if (!counted.empty()) counted.mapped().SendEnded(false);
  return attempts;
}

void PendingWrite::NoteRelayed(ServerId server) {
  absl::MutexLock lock(&mu_);
  progress_.NoteRelayed(server);
}

bool PendingWrite::IsRelayedTo(ServerId server) const {
  absl::MutexLock lock(&mu_);
  return progress_.IsRelayedTo(server);
}

bool PendingWrite::BeginResend(ServerId server) {
  absl::MutexLock lock(&mu_);
  return outcome_ == Outcome::kOpen && progress_.BeginResend(server);
}

std::vector<ServerId> PendingWrite::RequireTrim(uint64_t generation, ServerId source) {
  absl::MutexLock lock(&mu_);
  return progress_.RequireTrim(generation, source);
}

bool PendingWrite::IsTrimSufficient(uint64_t generation) const {
  absl::MutexLock lock(&mu_);
  return progress_.IsTrimSufficient(generation);
}

std::optional<WriteProgress::Verdict> PendingWrite::Judge(const std::vector<ServerId>& required) {
  absl::MutexLock lock(&mu_);
  if (outcome_ != Outcome::kOpen) return std::nullopt;
  return progress_.Judge(required);
}

void PendingWrite::Withdraw() {
  absl::ReleasableMutexLock lock(&mu_);
  outcome_ = Outcome::kAbandoned;
  const std::map<ServerId, BackfillHandle> counted = std::exchange(counted_, {});
  lock.Release();
  for (const auto& [server, backfill] : counted) backfill.SendEnded(true);
}

bool PendingWrite::Finish(bool is_complete) {
  absl::MutexLock lock(&mu_);
  if (outcome_ != Outcome::kOpen) return false;
  outcome_ = is_complete ? Outcome::kComplete : Outcome::kAbandoned;
  return true;
}

bool PendingWrite::finished() const {
  absl::MutexLock lock(&mu_);
  return outcome_ != Outcome::kOpen;
}

void PendingWrite::Reject(const Status& status) {
  absl::ReleasableMutexLock lock(&mu_);
  const std::vector<WriteCall> calls = std::exchange(calls_, {});
  lock.Release();
  for (const WriteCall& call : calls) call.Fail(status);
}

void PendingWrite::Acknowledge(v1::WriteChunkResponse answer, bool synced_elsewhere) {
  {
    absl::MutexLock lock(&mu_);
    answer_ = std::move(answer);
    synced_elsewhere_ = synced_elsewhere;
  }
  AnswerIfDue();
}

void PendingWrite::NoteSyncedHere(bool ok) {
  {
    absl::MutexLock lock(&mu_);
    syncing_here_ = false;
    synced_here_ = ok;
  }
  AnswerIfDue();
}

void PendingWrite::AnswerIfDue() {
  absl::ReleasableMutexLock lock(&mu_);
  if (!answer_.has_value() || syncing_here_) return;
  v1::WriteChunkResponse answer = *answer_;
  const Duration service = SystemClock().Now() - began_;
  answer.set_service_us(static_cast<uint64_t>(service / std::chrono::microseconds(1)));
  answer.set_index_synced(synced_here_ && synced_elsewhere_);
  answer.set_synced(answer.index_synced() && ordered_.sync == v1::ReplicateRequest::SYNC_CHUNK);
  if (ordered_.request.has_append()) *answer.mutable_append() = ordered_.request.append();
  const std::vector<WriteCall> calls = std::exchange(calls_, {});
  lock.Release();
  for (const WriteCall& call : calls) call.Reply(answer);
}

}  // namespace cairn
