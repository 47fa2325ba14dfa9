#include "tests/simulation/metaserver/simulation.h"

#include "tests/simulation/metaserver/cluster/faults.h"
#include "tests/simulation/metaserver/final_checks.h"
#include "tests/simulation/seed_runner.h"

namespace cairn::testing {
namespace {

constexpr Duration kMixedLength = 20s;
constexpr Duration kLongestCalm = 20min;
constexpr uint64_t kAllWorkloadsEvery = 16;

std::vector<void (*)(World&)> ChooseWorkloads(uint64_t seed, Random& random) {
  std::vector chosen{RunHomes};
  for (const auto workload : {RunLocks, RunSwaps, RunMounts, RunExpiry, RunQueue, RunFreezes}) {
    if (random.Chance(100) || seed % kAllWorkloadsEvery == 0) chosen.push_back(workload);
  }
  if (seed % kAllWorkloadsEvery == 0) chosen.push_back(RunAppends);
  return chosen;
}

void KeepSparedSessionAlive(World& world) {
  for (; world.IsFaulty(); world.Sleep(1s)) {
    if (world.spared_session == 0) continue;
    world.PickLeader().Enter([&world](HostProcess& process) {
      process.core->sessions.Touch(SessionId(world.spared_session), std::nullopt);
    });
  }
}

void RunWorkloads(World& world, uint64_t seed, const Focus& focus) {
  const bool is_mixed = focus.workload == nullptr;
  const Duration length = is_mixed ? kMixedLength : focus.length;
  world.steps_clock = !is_mixed;
  world.After(length + kLongestCalm,
              [&world] { world.Expect(false, "the clients do not finish without faults"); });
  Workload all(world);
  for (const auto workload :
       is_mixed ? ChooseWorkloads(seed, world.random()) : std::vector{focus.workload}) {
    all.Spawn([&world, workload] { workload(world); });
  }
  all.Spawn([&] { KeepSparedSessionAlive(world); });
  all.Spawn([&] {
    world.Sleep(1ms);
    world.SleepUntil([&] { return world.preparing_workloads == 0; });
    InjectFaults(world, length, is_mixed ? 3s : 10s);
  });
  all.Always([&] {
    if (is_mixed && world.commit_times().size() % 64 == 0) CheckTotals(world);
  });
  all.Join();
}

}  // namespace

Report Simulate(uint64_t seed, const Focus& focus, bool traces) {
  simulation::HushProduction();
  // The detector takes all fibers for one thread.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  World world(seed);
  world.traces = traces;
  world.Run([&] {
    RunWorkloads(world, seed, focus);
    RemoveAllAndCheck(world);
  });
  return world.report();
}

}  // namespace cairn::testing
