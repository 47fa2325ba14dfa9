// Sessions that compete for one lock, and sometimes fall silent while they hold it.
#include "tests/simulation/metaserver/workloads/workload.h"

namespace cairn::testing {
namespace {

struct LockRivals {
  bool SetLock(Client& client, v1::LockType type) {
    v1::LockRequest request;
    *request.mutable_id() = client.NextId();
    request.set_inode(world.InodeAt("lock"));
    request.set_flock(true);
    request.set_type(type);
    request.set_owner(1);
    const auto reply = client.Call<v1::LockResponse>(v1::METADATA_LOCK, request);
    return reply && reply->granted() && world.Lives(request.id().session());
  }

  void Compete() {
    Client client(world);
    for (; world.IsFaulty(); world.Rest(2s)) {
      if (!SetLock(client, v1::LOCK_EXCLUSIVE)) continue;
      const uint64_t session = client.session();
      world.Expect(!world.Lives(std::exchange(holder, session)), "two sessions hold one lock");
      world.Count("locks");
      if (world.random().Chance(50)) {
        world.SleepUntil([&] { return !world.Lives(session); });
        if (!world.IsFaulty()) world.Count("expired sessions");
      }
      world.Rest(2s);
      if (holder == session) holder = 0;
      SetLock(client, v1::LOCK_NONE);
    }
  }

  World& world;
  uint64_t holder = 0;
};

}  // namespace

void RunLocks(World& world) {
  Workload workload(world);
  workload.Prepare({Put("lock")});
  LockRivals rivals{world};
  for (int i = 0; i < 2; ++i) workload.Spawn([&] { rivals.Compete(); });
  workload.Join();
  Client last(world);
  world.SleepUntil([&] { return rivals.SetLock(last, v1::LOCK_EXCLUSIVE); });
}

}  // namespace cairn::testing
