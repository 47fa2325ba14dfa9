// A run in which the files of the log are short of something, on member 1 or on all members.
#include <algorithm>

#include "tests/simulation/simulation.h"

namespace cairn::simulation {
namespace {

constexpr Time kLeaderCrashesAt = 2500ms;
constexpr Time kShortageBeginsBefore = 5s;
constexpr Time kGroupHealthyWithin = 30s;
constexpr Time kGroupLookEvery = 100ms;

}  // namespace

// Segments are small and little is kept or cached, so that all kinds of calls come soon.
Plan PlanShortage(const shortage::Case& chosen) {
  Random random(chosen.seed, kPlanStream);
  Plan plan;
  plan.seed = chosen.seed;
  plan.shortage = chosen;
  plan.clients = 2;
  plan.think_time = 200ms;
  plan.max_delay = random.Between(0ms, 3ms);
  plan.disk_latency = random.Between(100us, 3ms);
  plan.torn_writes = 500;
  plan.segment_bytes = static_cast<size_t>(random.Between(512, 2048));
  plan.sync_state_every = static_cast<uint64_t>(random.Between(1, 8));
  plan.keep_entries = chosen.seed % 2 == 0 ? 2 : 12;
  plan.snapshot_piece_bytes = 4096;
  plan.core.max_cached_bytes = 256;
  return plan;
}

bool Simulation::IsHealthy() {
  const Machine* leader = NewestLeader();
  if (leader == nullptr) return false;
  return std::all_of(machines_.begin(), machines_.end(), [&](const auto& entry) {
    const Machine& machine = *entry.second;
    return machine.running() && !machine.is_being_refilled() &&
           machine.state().applied().index == world_.log_rules.committed() &&
           machine.state().hash() == leader->state().hash();
  });
}

// The group has recovered when it has acknowledged a new change and all members have applied it.
bool Simulation::OutlastShortage() {
  episode_->StopCounting();
  const auto step = [this] { return RunUntil(world_.scheduler.now() + kGroupLookEvery); };
  while (!episode_->has_passed() && step()) {
  }
  const Time calm_since = world_.scheduler.now();
  const Time passed_at = episode_->has_begun() ? episode_->passed_at() : calm_since;
  while (world_.scheduler.now() < passed_at + kGroupHealthyWithin) {
    if (!step()) return false;
    if (world_.client_rules.newest_acknowledged() >= calm_since && IsHealthy()) return true;
  }
  std::string what = "not healthy 30 s after the error";
  for (const ServerId id : Ids()) what += "\n  " + Find(id)->Describe();
  world_.violations.Add("progress", what);
  return false;
}

shortage::Outcome Simulation::RunShortage() {
  for (const auto& [id, machine] : machines_) machine->Start();
  for (const auto& client : clients_) client->Start();
  // This brings the calls of a recovery, an election and a catch-up into the run.
  world_.scheduler.After(kLeaderCrashesAt, [this] {
    Machine* leader = NewestLeader();
    if (leader == nullptr || episode_->has_begun()) return;
    leader->Crash();
    world_.scheduler.After(1500ms, [leader] { leader->Start(); });
  });
  // A start checks what the disk has promised, and after a power cut no cache can stand in for it.
  if (RunUntil(kShortageBeginsBefore) && OutlastShortage()) {
    for (const auto& [id, machine] : machines_) machine->LosePower();
    for (const auto& [id, machine] : machines_) machine->Start();
  }
  if (const std::optional<Violation>& found = world_.violations.first()) {
    episode_->NoteViolation(fmt::format("{}: {}", found->rule, found->what));
  }
  return episode_->outcome();
}

}  // namespace cairn::simulation
