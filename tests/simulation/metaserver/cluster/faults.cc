#include "tests/simulation/metaserver/cluster/faults.h"

namespace cairn::testing {
namespace {

void CutPower(World& world, Host& host, Duration outage) {
  host.LosePower();
  world.Spawn([&world, &host, outage] {
    world.Sleep(outage);
    for (; world.IsRunning() && host.process() == nullptr; world.Sleep(100ms)) host.Start();
  });
}

void EvictSession(World& world) {
  const auto sessions = RowsOf<v1::SessionRecord>(*world.View(), schema::kSessionPrefix);
  if (sessions.empty()) return;
  const SessionId victim(sessions[world.random().Below(sessions.size())].id());
  if (victim.value == world.spared_session) return;
  world.PickLeader().Enter([&world, victim](HostProcess& process) {
    if (!process.state->Serves()) return;
    process.core->metadata.keeper().ShutOut(victim, [&world](const Status& status) {
      if (status.ok()) world.Count("evictions");
    });
  });
}

void InjectFault(World& world, Duration longest) {
  Random& random = world.random();
  Host& host = random.Chance(500) ? world.PickLeader() : world.hosts()[random.Below(3)];
  const Duration time = random.Between(100ms, longest);
  const auto note = [&](const char* fault) {
    world.Count(fault);
    world.Trace([&] {
      return fmt::format("fault: {}, host {}, {} ms", fault, &host - world.hosts().data() + 1,
                         time / 1ms);
    });
  };
  const uint64_t kind = random.Below(world.steps_clock ? 18 : 16);
  if (kind < 4) {
    note("crashes");
    CutPower(world, host, time);
  } else if (kind < 5) {
    note("crashes of all");
    for (Host& each : world.hosts()) CutPower(world, each, random.Between(100ms, time));
  } else if (kind < 9) {
    note("partitions");
    if (kind != 5) host.deaf_until = world.Now() + time;
    if (kind != 6) host.mute_until = world.Now() + time;
  } else if (kind < 10) {
    note("stalls");
    host.Pause(time);
  } else if (kind < 11) {
    note("disk outages");
    world.chunkserver().offline_until = world.Now() + time;
  } else if (kind < 16) {
    EvictSession(world);
  } else {
    note("clock steps");
    world.StepWallClock(random.Chance(500) ? 1h : -1h);
  }
}

}  // namespace

void InjectFaults(World& world, Duration length, Duration interval) {
  world.loses_messages = true;
  const BootTime end = world.Now() + length;
  for (BootTime next = world.Now() + world.random().Around(interval);
       world.IsFaulty() && world.Now() < end; world.Sleep(200ms)) {
    if (world.Now() < next) continue;
    next = world.Now() + world.random().Around(interval);
    world.AfterSteps(world.random().Below(100), [&world, interval] {
      if (world.IsFaulty()) InjectFault(world, interval * 3 / 2);
    });
  }
  world.Calm();
}

}  // namespace cairn::testing
