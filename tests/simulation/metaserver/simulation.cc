#include "tests/simulation/metaserver/simulation.h"

#include "cairn/v1/admin.pb.h"
#include "tests/simulation/metaserver/cluster/faults.h"
#include "tests/simulation/metaserver/final_checks.h"
#include "tests/simulation/seed_runner.h"

namespace cairn::testing {
namespace {

constexpr Duration kMixedLength = 20s;
constexpr Duration kLongestCalm = 20min;
constexpr uint64_t kAllWorkloadsEvery = 16;
constexpr uint64_t kMovesEvery = 4;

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

// All files then move to a second pool on the same disk when they have been idle for a second.
void MoveIdleFiles(World& world) {
  v1::SetServerRequest disk;
  disk.set_server(1);
  disk.set_disk_class("ssd");
  v1::SetLayoutRequest layout;
  layout.set_inode(kRootInode.value);
  layout.mutable_later()->set_disk_class("ssd");
  layout.mutable_later()->set_after_seconds(1);
  const Status classed =
      internal::StatusOf(world.Call<v1::SetServerResponse>(v1::ADMIN_SET_SERVER, disk));
  world.Expect(classed.ok(), classed.message());
  const Status set =
      internal::StatusOf(world.Call<v1::SetLayoutResponse>(v1::ADMIN_SET_LAYOUT, layout));
  world.Expect(set.ok(), set.message());
}

void RunWorkloads(World& world, uint64_t seed, const Focus& focus) {
  const bool is_mixed = focus.workload == nullptr;
  const Duration length = is_mixed ? kMixedLength : focus.length;
  world.steps_clock = !is_mixed;
  world.After(length + kLongestCalm,
              [&world] { world.Expect(false, "the clients do not finish without faults"); });
  if (is_mixed && (seed + 1) % kMovesEvery == 0) MoveIdleFiles(world);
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
