#include "metaserver/leader/transactions/freshness.h"

#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr Duration kAskWhileRead = std::chrono::milliseconds(200);
constexpr Duration kAskWhileUnread = std::chrono::seconds(10);
constexpr Duration kCountsAsRead = std::chrono::minutes(1);
constexpr size_t kMostWordsAhead = 64;

}  // namespace

Result<uint64_t> ConfirmOwnIndex(ReplicatedState& state) {
  const Term term = state.ServingTerm();
  ASSIGN_OR_RETURN(const v1::StateRecord record, LoadState(*state.View()));
  if (term != Term() && state.LeaseHolds(term)) return record.applied_index();
  return Fail(ErrorCode::kNotLeader, "this metaserver cannot confirm that it is the leader");
}

std::optional<BootTime> Freshness::ConfirmedAt() {
  {
    absl::MutexLock lock(&mu_);
    used_ = clock_.Now();
  }
  return Refresh(kAskWhileRead);
}

void Freshness::Tick() {
  absl::ReleasableMutexLock lock(&mu_);
  const bool is_read = used_ != BootTime() && clock_.Now() - used_ < kCountsAsRead;
  const bool is_known = confirmed_.has_value();
  lock.Release();
  Refresh(is_read || !is_known ? kAskWhileRead : kAskWhileUnread);
}

std::optional<BootTime> Freshness::Refresh(Duration pause) {
  const Result<v1::StateRecord> state = LoadState(*state_.View());
  if (!state || !state->books().has_names()) return std::nullopt;
  QuietSince(state->applied_index());
  const BootTime now = clock_.Now();
  absl::ReleasableMutexLock asking(&mu_);
  const bool asks = !is_asking_ && now - asked_ >= pause;
  if (asks) {
    is_asking_ = true;
    asked_ = now;
  }
  asking.Release();
  const auto take = [this, now](const Result<uint64_t>& index) {
    absl::MutexLock lock(&mu_);
    is_asking_ = false;
    if (index && ahead_.size() < kMostWordsAhead) ahead_.push_back({now, *index});
  };
  if (asks) ask_leader_ ? ask_leader_(take) : take(ConfirmOwnIndex(state_));

  // A leader has answered itself by now, and may have gone further than the view above.
  const uint64_t applied =
      asks ? LoadState(*state_.View()).value_or(*state).applied_index() : state->applied_index();
  absl::MutexLock lock(&mu_);
  for (; !ahead_.empty(); ahead_.pop_front()) {
    const bool is_reached =
        ahead_.front().index <= applied || MetaBugIs(MetaBug::kAgeFromLeadersWord);
    if (!is_reached) break;
    confirmed_ = ahead_.front().asked;
  }
  return confirmed_;
}

BootTime Freshness::QuietSince(uint64_t index) {
  absl::MutexLock lock(&mu_);
  if (index > newest_index_) {
    if (newest_index_ == 0 || !MetaBugIs(MetaBug::kAlwaysQuiet)) {
      newest_seen_ = clock_.Now();
    }
    newest_index_ = index;
  }
  return newest_seen_;
}

}  // namespace cairn
