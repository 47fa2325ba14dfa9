#include "tests/simulation/chunks/short_members.h"

#include <algorithm>

namespace cairn::simulation::chunks {
namespace {

constexpr uint64_t kShortMembersStream = 0x5407;
constexpr Time kHealthyWithin = 30s;
constexpr Time kHealthyFor = 3s;  // A member that failed a write is reported within this time.
constexpr Time kHealthLookEvery = 50ms;
constexpr Time kPlannedRestartAt = 1200ms;

}  // namespace

ChunkPlan PlanShortage(const shortage::Case& chosen) {
  ChunkPlan plan;
  // No copy moves in an odd seed, and no chunk vanishes in one that is not a multiple of three.
  plan.seed = (6 * chosen.seed) + (chosen.seed % 2 == 0 ? 5 : 1);
  Random random(plan.seed, kShortMembersStream);
  plan.shortage = chosen;
  plan.length = 3s;
  plan.groups = 2;
  plan.min_active = random.Between(1, 2);
  plan.think_time = 100ms;
  plan.writes = 550;
  plan.fills = 200;
  plan.syncs = 150;
  plan.truncates = 50;
  plan.removals = 15;
  plan.disk_latency = random.Between(20us, 3ms);
  plan.max_delay = random.Between(50us, 5ms);
  plan.scrub = 4s;
  return plan;
}

ShortMembers::ShortMembers(ChunkWorld& world, FileTruth& truth, MapKeeper& keeper,
                           ChunkRules::Machines& machines, ChunkRules& rules)
    : world_(world),
      truth_(truth),
      keeper_(keeper),
      machines_(machines),
      rules_(rules),
      episode_(world.plan.shortage.value(), [&world] { return world.now(); }),
      random_(world.plan.seed, kShortMembersStream + 1) {
  const shortage::Case& chosen = episode_.chosen();
  for (size_t i = 0; i < machines_.size(); ++i) {
    if (!chosen.everywhere && i != chosen.seed % machines_.size()) continue;
    ChunkMachine& machine = *machines_[i];
    machine.disk().MakeShort(episode_, [this, &machine] {
      world_.scheduler.After(random_.Between(Time(0), Time(5ms)),
                             [this, &machine] { Close(machine); });
    });
  }
}

// The restart brings the calls of a recovery, peering and a backfill into the run.
void ShortMembers::Start() {
  Look();
  world_.scheduler.After(kPlannedRestartAt, [this] {
    if (episode_.has_begun()) return;
    ChunkMachine& machine = *machines_[random_.Below(machines_.size())];
    machine.Kill(true);
    OpenAfter(machine, 200ms);
  });
}

void ShortMembers::Close(ChunkMachine& machine) {
  machine.Kill(true);
  shortage::ShortDisk& disk = *machine.disk().short_disk();
  if (disk.cache_lost()) {
    machine.LoseCache(random_);
    rules_.PowerLost();
  }
  OpenAfter(machine, disk.NextRest());
}

void ShortMembers::OpenAfter(ChunkMachine& machine, Time rest) {
  world_.scheduler.After(rest, [this, &machine] {
    if (has_ended_) return;
    if (!machine.Reap()) return OpenAfter(machine, kHealthLookEvery);
    machine.Start();
  });
}

bool ShortMembers::IsHealthy() const {
  const auto is_paused = [](const auto& machine) {
    const shortage::ShortDisk* disk = machine->disk().short_disk();
    return disk != nullptr && disk->has_ended();
  };
  const auto has_three = [this](const auto& entry) {
    const v1::PlacementGroup& group = entry.second;
    return IsActivated(group) && group.activated_size() == 3 && keeper_.IsQuiet(entry.first);
  };
  return rules_.IsWhole() && std::none_of(machines_.begin(), machines_.end(), is_paused) &&
         std::all_of(keeper_.groups().begin(), keeper_.groups().end(), has_three);
}

void ShortMembers::Look() {
  if (has_ended_) return;
  world_.scheduler.After(kHealthLookEvery, [this] { Look(); });
  shortage::Outcome& outcome = episode_.outcome();
  if (outcome.violation) return world_.violations.Add("shortage", *outcome.violation);
  const bool is_healthy = IsHealthy();
  if (is_healthy && episode_.has_passed()) return;
  troubled_at_ = world_.now();
  writes_when_troubled_ = truth_.writes();
  if (is_healthy || !episode_.has_begun()) return;
  outcome.recovery = world_.now() - episode_.passed_at();
  if (outcome.recovery < kHealthyWithin) return;
  std::string text = "not healthy 30 s after the error;";
  for (const auto& [id, group] : keeper_.groups()) text += " " + ToString(group);
  world_.violations.Add("progress", std::move(text));
}

bool ShortMembers::HasRecovered() const {
  return world_.now() >= troubled_at_ + kHealthyFor && truth_.writes() > writes_when_troubled_;
}

shortage::Outcome ShortMembers::End() {
  has_ended_ = true;
  return episode_.outcome();
}

}  // namespace cairn::simulation::chunks
