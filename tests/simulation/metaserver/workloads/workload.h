// What the clients of a run do, and what must hold meanwhile. README.md describes each workload.
#pragma once

#include <list>
#include <vector>

#include "tests/simulation/metaserver/workloads/client.h"

namespace cairn::testing {

// Each runs on a fiber until the faults and its clients have ended. Any of them can run together.
void RunHomes(World& world);
void RunLocks(World& world);
void RunSwaps(World& world);
void RunMounts(World& world);
void RunExpiry(World& world);
void RunQueue(World& world);
void RunFreezes(World& world);
void RunAppends(World& world);

// The clients and invariants of one workload. No fault happens before Join().
class Workload {
 public:
  explicit Workload(World& world) : world_(world) { ++world_.preparing_workloads; }

  void Prepare(const Steps& steps) {
    const auto reply = world_.Call<v1::TransactResponse>(v1::FILES_TRANSACT, TransactionOf(steps));
    world_.Expect(reply && reply->has_succeeded(), "a workload cannot create its files");
  }
  void Spawn(Action client) {
    ++running_;
    world_.Spawn([this, body = std::move(client)] {
      body();
      --running_;
    });
  }
  // Checked after each commit until Join() returns.
  void Always(Action invariant) {
    invariants_.push_back(world_.invariants.insert(world_.invariants.end(), std::move(invariant)));
  }
  void Join() {
    --world_.preparing_workloads;
    world_.fibers().Wait([this] { return running_ == 0; }, std::nullopt);
    for (const auto& invariant : invariants_) world_.invariants.erase(invariant);
  }

 private:
  World& world_;
  int running_ = 0;
  std::vector<std::list<Action>::iterator> invariants_;
};

}  // namespace cairn::testing
