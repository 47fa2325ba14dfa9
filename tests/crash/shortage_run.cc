#include "tests/crash/shortage_run.h"

#include "common/hash.h"
#include "tests/crash/replaced_thread.h"
#include "tests/crash/workload.h"

namespace cairn::crash {
namespace {

constexpr int kCountedSteps = 40;
constexpr int kStepsAfterShortage = 6;
constexpr int kStepsPerAside = 8;
constexpr Duration kShortStepTime = std::chrono::milliseconds(500);

// Few chunks get many changes, which is where a call that fails can do harm.
Plan PlanOfShortage(const shortage::Case& chosen) {
  Plan plan = DrawPlan(chosen.seed);
  plan.chunks_per_file = chosen.seed % 8 == 0 ? 12 : 1 + static_cast<uint32_t>(chosen.seed % 2);
  plan.journal_from_step %= kCountedSteps;
  plan.trace = chosen.trace;
  return plan;
}

class ShortageRun {
 public:
  explicit ShortageRun(const shortage::Case& chosen)
      : episode_(chosen, [this] { return machine().clock().Now().since_boot; }),
        work_(PlanOfShortage(chosen), CrashBug::kNone) {
    BeginThreadTurns(MixBits(chosen.seed));
    machine().MakeShort(episode_);
  }

  shortage::Outcome Run() {
    Status status = MeetShortage();
    if (status.ok()) status = GoOn();
    if (!status.ok()) episode_.NoteViolation(status.message());
    return episode_.outcome();
  }

 private:
  StoreMachine& machine() { return work_.machine(); }

  Status MeetShortage() {
    RETURN_IF_ERROR(Recover(work_.Start()));
    while (steps_ < kCountedSteps && !episode_.has_begun()) RETURN_IF_ERROR(Step());
    if (!episode_.has_begun()) RETURN_IF_ERROR(Recover(work_.Finish()));
    episode_.StopCounting();
    while (!episode_.has_passed()) RETURN_IF_ERROR(Step());
    return OkStatus();
  }

  // A power cut shows whether the store has only believed that something was on disk.
  Status GoOn() {
    for (int step = 0; step < kStepsAfterShortage; ++step) RETURN_IF_ERROR(Step());
    if (episode_.random()() % 2 == 0) {
      work_.LosePower(episode_.random());
      RETURN_IF_ERROR(work_.Start());
      RETURN_IF_ERROR(Verdict());
      RETURN_IF_ERROR(work_.CheckAfterPowerCut());
      RETURN_IF_ERROR(Recover(work_.SettleSuspects()));
    }
    return Recover(work_.Finish());
  }

  Status Step() {
    machine().clock().Advance(kShortStepTime);
    return Recover(++steps_ % kStepsPerAside == 0 ? work_.PutAside() : work_.Step());
  }

  // `step` is the result of the work that a shortage may have cut short.
  Status Recover(const Status& step) {
    RETURN_IF_ERROR(step);
    while (work_.was_cut()) {
      RETURN_IF_ERROR(machine().is_paused() ? OpenAgain() : work_.CheckAfterRefusal());
      machine().clock().Advance(kShortStepTime);
      RETURN_IF_ERROR(work_.SettleSuspects());
    }
    return OkStatus();
  }

  Status OpenAgain() {
    bool cache_lost = false;
    for (bool has_passed = false; machine().is_paused();) {
      RETURN_IF_ERROR(Verdict());
      if (has_passed) return {ErrorCode::kInternal, "the store does not open after the shortage"};
      machine().Abandon();
      cache_lost = cache_lost || machine().short_disk().cache_lost();
      machine().clock().Advance(machine().short_disk().NextRest());
      has_passed = episode_.has_passed();
      RETURN_IF_ERROR(work_.Start());
    }
    return work_.CheckAfterPause(cache_lost);
  }

  Status Verdict() {
    const std::optional<std::string>& violation = episode_.outcome().violation;
    return violation ? Status(ErrorCode::kInternal, *violation) : OkStatus();
  }

  shortage::Episode episode_;
  Workload work_;
  int steps_ = 0;
};

}  // namespace

shortage::Outcome RunStoreShortage(const shortage::Case& chosen) {
  return ShortageRun(chosen).Run();
}

}  // namespace cairn::crash
