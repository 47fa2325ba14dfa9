#include "metaserver/leader/transactions/expirer.h"

#include <algorithm>

#include "common/logging.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/machine/transactions/request_check.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

using std::chrono::milliseconds;

constexpr Duration kNothingDue = std::chrono::hours(1);
// While timers can be renewed, the leader looks this often whether it has been standing still.
constexpr Duration kLookForStandstill = std::chrono::seconds(2);
constexpr Duration kShortestStandstill = std::chrono::seconds(7);
constexpr Duration kPauseAfterFailedBatch = std::chrono::seconds(1);
constexpr size_t kMostTimersSeen = 2048;
constexpr size_t kMostLanesOfKind = 16;

bool CanBeRenewed(v1::TimerKind kind) {
  return kind == v1::TIMER_TIME_TO_LIVE || kind == v1::TIMER_JOB_TIMEOUT;
}

uint64_t DueTimeIn(std::string_view timer_key) {
  return schema::KeyNumber(timer_key.substr(1 + sizeof(uint32_t)));
}

InodeId InodeOfTimer(std::string_view timer_key) {
  return InodeId(schema::KeyNumber(timer_key.substr(timer_key.size() - sizeof(uint64_t))));
}

Duration TimeUntil(uint64_t due_ms, uint64_t now_ms) {
  const auto longest = static_cast<uint64_t>(kNothingDue / milliseconds(1));
  return milliseconds(std::min(due_ms - std::min(due_ms, now_ms), longest));
}

}  // namespace

void Expirer::NoteTimer(const TimerChange& timer) {
  {
    absl::MutexLock lock(&mu_);
    if (CanBeRenewed(timer.kind) && !first_noted_) first_noted_ = clock_.Now();
    const auto known = std::ranges::find(noted_, timer.kind, &TimerChange::kind);
    if (known != noted_.end() && known->due_ms <= timer.due_ms) return;
    known == noted_.end() ? noted_.push_back(timer) : void(*known = timer);
  }
  const Duration left = TimeUntil(timer.due_ms, MillisecondsAfter(state_.Now()));
  wake_(timer.kind == v1::TIMER_THAW ? Duration::zero() : std::min(left, kLookForStandstill));
}

// Nobody could renew anything while there was no leader, or while this one stood still. A clock
// that jumps has taken the time for it away too.
void Expirer::FollowTime(Term term, uint64_t now_ms) {
  const BootTime now = clock_.Now();
  const Duration offset = milliseconds(now_ms) - now.since_boot;
  const bool has_jumped = offset - std::exchange(clock_offset_, offset) > kShortestStandstill;
  absl::MutexLock lock(&mu_);
  const std::optional<BootTime> first_noted = std::exchange(first_noted_, std::nullopt);
  const BootTime watched = last_watch_.value_or(first_noted.value_or(now));
  const bool has_stood_still = now - watched > kShortestStandstill;
  const bool is_new_term = std::exchange(term_, term) != term;
  if (is_new_term) {
    earliest_.fill(0);
    thaws_.clear();
  }
  if (is_new_term || has_jumped || has_stood_still) {
    grace_ends_ = now + timing::kSessionLife;
    grace_began_ms_ = now_ms;
  }
  for (const TimerChange& timer : std::exchange(noted_, {})) {
    uint64_t& earliest = earliest_.at(static_cast<size_t>(timer.kind));
    earliest = std::min(earliest, timer.due_ms);
  }
  std::erase_if(busy_, [&](const auto& lane) { return lane.second && *lane.second <= now; });
}

Duration Expirer::RunOnce() {
  const Term term = state_.ServingTerm();
  if (term == Term()) return kNothingDue;
  const uint64_t now_ms = MillisecondsAfter(state_.Now());
  FollowTime(term, now_ms);
  const std::unique_ptr<ReadView> view = state_.View();
  Batches batches;
  due_timers_ = 0;
  Duration pause = CollectThaws(*view, batches);
  last_watch_.reset();
  for (const v1::TimerKind kind :
       {v1::TIMER_EPHEMERAL, v1::TIMER_JOB_DELAY, v1::TIMER_JOB_TIMEOUT, v1::TIMER_TIME_TO_LIVE}) {
    pause = std::min(pause, CollectDue(*view, kind, now_ms, batches));
    if (!CanBeRenewed(kind) || earliest_.at(static_cast<size_t>(kind)) == kNoTimer) continue;
    last_watch_ = clock_.Now();
    pause = std::min(pause, kLookForStandstill);
  }
  for (auto& [lane, batch] : batches) Begin(lane, std::move(batch));
  return pause;
}

Duration Expirer::CollectDue(const ReadView& view, v1::TimerKind kind, uint64_t now_ms,
                             Batches& batches) {
  uint64_t& earliest = earliest_.at(static_cast<size_t>(kind));
  if (earliest > now_ms) return TimeUntil(earliest, now_ms);
  const bool has_grace =
      CanBeRenewed(kind) && clock_.Now() < grace_ends_ && !MetaBugIs(MetaBug::kExpiresInOutage);
  uint64_t first = kNoTimer;
  Duration pause = kNothingDue;
  size_t seen = 0;
  const auto collect = [&](std::string_view key, const v1::TimerRecord& timer) {
    const uint64_t due_ms = DueTimeIn(key);
    first = std::min(first, due_ms);
    // The end of a batch wakes the task earlier.
    pause = std::min(pause, due_ms > now_ms ? TimeUntil(due_ms, now_ms) : kPauseAfterFailedBatch);
    if (due_ms > now_ms) return false;
    if (!has_grace || timer.set_ms() > grace_began_ms_) {
      Add({kind, InodeId(timer.directory())}, key, batches);
    }
    return ++seen < kMostTimersSeen;
  };
  const std::string from = schema::TimerKey(static_cast<uint32_t>(kind), earliest, InodeId());
  const Status scanned = ScanRows<v1::TimerRecord>(
      view, schema::TimerPrefix(static_cast<uint32_t>(kind)), from, collect);
  if (!scanned.ok()) {
    LOG_WARN("cannot read expiry timers error={}", scanned);
    failed_(scanned);
    return kPauseAfterFailedBatch;
  }
  earliest = first;
  due_timers_ += seen;
  return pause;
}

// An earlier leader may have given a promise just before this one began, and its clock is not this
// one's. So each leader counts the whole notice by itself.
Duration Expirer::CollectThaws(const ReadView& view, Batches& batches) {
  uint64_t& earliest = earliest_.at(v1::TIMER_THAW);
  if (earliest == kNoTimer) return kNothingDue;
  const BootTime now = clock_.Now();
  std::map<std::string, BootTime> thaws;
  Duration pause = kNothingDue;
  const auto collect = [&](std::string_view key, std::string_view) {
    const BootTime since = thaws_.try_emplace(std::string(key), now).first->second;
    thaws.emplace(key, since);
    const auto freeze = LoadRow<v1::FreezeRecord>(view, schema::FreezeKey(InodeOfTimer(key)));
    Duration wait = kThawMargin;
    if (freeze && *freeze && !MetaBugIs(MetaBug::kThawsEarly)) {
      wait += std::chrono::seconds((*freeze)->notice_seconds());
    }
    const bool is_due = freeze && now - since >= wait;
    if (is_due) Add({v1::TIMER_THAW, InodeOfTimer(key)}, key, batches);
    pause = std::min(pause, now - since < wait ? since + wait - now : kPauseAfterFailedBatch);
  };
  const std::string prefix = schema::TimerPrefix(v1::TIMER_THAW);
  if (!VisitRawRows(view, prefix, collect).ok()) return kPauseAfterFailedBatch;
  thaws_ = std::move(thaws);
  if (thaws_.empty()) earliest = kNoTimer;
  return pause;
}

void Expirer::Add(const Lane& lane, std::string_view timer_key, Batches& batches) {
  if (!batches.contains(lane)) {
    absl::MutexLock lock(&mu_);
    const auto is_running = [&](const auto& busy) {
      return busy.first.first == lane.first && !busy.second;
    };
    if (static_cast<size_t>(std::ranges::count_if(busy_, is_running)) >= kMostLanesOfKind) return;
    if (!busy_.try_emplace(lane).second) return;
  }
  v1::TransactRequest& request = *batches[lane].mutable_request();
  if (request.steps_size() == kMostSteps) return;
  v1::Step& step = *request.add_steps();
  step.set_kind(v1::Step::EXPIRE);
  step.set_timer(lane.first);
  step.set_due_ms(DueTimeIn(timer_key));
  step.set_inode(InodeOfTimer(timer_key).value);
}

// What one leader has found due, another may have to wait for.
void Expirer::Begin(const Lane& lane, v1::TransactCommand batch) {
  batch.set_is_expiry(true);
  const auto is_wanted = [this, term = term_] { return state_.ServingTerm() == term; };
  transactor_.Run(std::move(batch), is_wanted, [this, lane](const auto& response) {
    if (!response && state_.Serves()) {
      LOG_WARN("cannot process expiry timers, retrying directory={} error={}", lane.second,
               response.error());
      failed_(response.error());
    }
    {
      absl::MutexLock lock(&mu_);
      response ? void(busy_.erase(lane))
               : void(busy_[lane] = clock_.Now() + kPauseAfterFailedBatch);
    }
    wake_(Duration::zero());
  });
}

}  // namespace cairn
