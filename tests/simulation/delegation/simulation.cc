#include "tests/simulation/delegation/simulation.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "namespace/rows/rows.h"
#include "tests/simulation/delegation/mount.h"
#include "tests/support/memory_metaserver.h"

namespace cairn::delegation_simulation {

namespace {

using namespace std::chrono_literals;

constexpr int kSteps = 3000;
constexpr int kStepsToSettle = 30000;
constexpr size_t kMounts = 3;

constexpr uint32_t kUser = 54321;

Setup ChooseSetup(uint64_t seed, uint32_t cluster_version) {
  simulation::Random random(seed, 1);
  Setup setup;
  setup.cluster_version = random.Chance(250) ? 2 : kMaxClusterVersion;
  if (cluster_version != 0) setup.cluster_version = cluster_version;
  if (setup.cluster_version == 2) return setup;
  if (random.Chance(400)) setup.user = kUser;
  if (random.Chance(500)) setup.sizes = {.most_names = 1, .hashes_per_page = 2};
  return setup;
}

class Simulation {
 public:
  Simulation(uint64_t seed, const Setup& setup)
      : world_(seed, setup),
        fault_rate_(world_.random.Between(0, 3)),
        visit_rate_(world_.random.Between(2, 40)) {
    ReplaceLeader();
    for (auto& mount : mounts_) mount = std::make_unique<Mount>(world_, ++last_mount_);
  }

  RunResult Run() {
    for (int step = 0; step < kSteps && IsSound(); ++step) {
      InjectFault();
      Step(/*may_call=*/true);
    }
    EndCut();
    // Killed mounts keep their sessions until others need their directories or they expire.
    const BootTime expired = world_.clock.Now() + timing::kSessionLife + 2s;
    for (int step = 0; IsSound() && (!AreIdle() || world_.clock.Now() < expired); ++step) {
      if (step == kStepsToSettle) world_.oracle.Violate("a call or a batch waits for ever");
      if (AreIdle()) world_.clock.Advance(100ms);
      Step(/*may_call=*/false);
    }
    world_.oracle.CheckEnd();
    if (world_.setup.cluster_version >= kBooksClusterVersion) {
      world_.oracle.CheckBooks();
    }
    return {.violation = world_.oracle.violation(),
            .local_changes = world_.oracle.local_changes(),
            .lost_changes = world_.oracle.lost_changes(),
            .leaders = term_,
            .refusals = world_.oracle.refusals(),
            .state_hash = LoadState(*leader_->state().View()).value().state_hash()};
  }

 private:
  struct Eviction {
    SessionId session;
    BootTime time;
  };

  bool IsSound() const { return world_.oracle.violation().empty(); }
  bool AreIdle() const { return std::ranges::all_of(mounts_, &Mount::is_idle); }

  // Time passes faster while a cut lasts or the busy mount's call has not moved for long.
  bool IsWaiting() const { return cut_until_ || mounts_[busy_]->is_stuck(); }

  void Step(bool may_call) {
    world_.clock.Advance(world_.random.Between(0ms, IsWaiting() ? 40ms : 6ms));
    if (eviction_ && world_.clock.Now() >= eviction_->time) {
      leader_->service().keeper().ShutOut(eviction_->session, [](const Status&) {});
      eviction_.reset();
    }
    if (cut_until_ && world_.clock.Now() >= *cut_until_) EndCut();
    // One mount works for a while, and the others look in now and then.
    if (world_.random.Chance(4)) busy_ = world_.random.Below(kMounts);
    for (size_t i = 0; i < kMounts; ++i) {
      mounts_[i]->Step(may_call && world_.random.Chance(i == busy_ ? 700 : visit_rate_));
    }
    world_.network.Step(leader_->dispatcher());
    leader_->Tick();
    if (world_.random.Chance(600)) {
      leader_->log().Release();
      leader_->log().Hold();
    }
    world_.oracle.FollowLog(entries_);
  }

  void InjectFault() {
    simulation::Random& random = world_.random;
    if (random.Chance(4 * fault_rate_)) world_.network.LoseOne();
    if (!cut_until_ && mounts_[busy_]->has_queued_changes() && random.Chance(2 * fault_rate_)) {
      Suspend(*mounts_[busy_]);
    }
    const bool leader_fails = random.Chance(fault_rate_);
    if (leader_fails) ReplaceLeader();
    // A mount often shares the leader's machine, and so its fate.
    if (!random.Chance(leader_fails ? 1000 : fault_rate_) || !random.Chance(300)) return;
    std::unique_ptr<Mount>& victim = mounts_[random.Chance(700) ? busy_ : random.Below(kMounts)];
    if (random.Chance(500)) {
      victim = std::make_unique<Mount>(world_, ++last_mount_);
    } else if (!cut_until_) {
      BeginCut(*victim, random.Between(500ms, 14s));
    }
  }

  // The mount sleeps through the end of its session. That comes as soon as its leases have run out,
  // which leaves most of the run for what follows.
  void Suspend(const Mount& mount) {
    BeginCut(mount, timing::kMountLease + 3s);
    eviction_ = Eviction{mount.session(), world_.clock.Now() + timing::kMountLease + 1s};
  }

  void BeginCut(const Mount& mount, Duration time) {
    cut_off_ = mount.id();
    cut_until_ = world_.clock.Now() + time;
    world_.network.SetCutOff(cut_off_, true);
  }

  void EndCut() {
    world_.network.SetCutOff(cut_off_, false);
    cut_until_.reset();
    eviction_.reset();
  }

  // What the old leader has proposed and not committed is lost, and so are its replies.
  void ReplaceLeader() {
    leader_.reset();
    world_.network.OnLeaderLost();
    const NewCluster cluster{.version = world_.setup.cluster_version,
                             .root_owner = world_.setup.user};
    leader_ = std::make_unique<testing::MemoryMetaserver>(entries_, world_.clock, Term(++term_),
                                                          nullptr, cluster);
    leader_->log().Hold();
    world_.oracle.FollowLog(entries_);
  }

  World world_;
  const int fault_rate_;  // These two are in thousandths per step.
  const int visit_rate_;
  std::vector<LogEntry> entries_;
  uint64_t term_ = 0;
  std::unique_ptr<testing::MemoryMetaserver> leader_;
  std::array<std::unique_ptr<Mount>, kMounts> mounts_;
  int last_mount_ = 0;
  size_t busy_ = 0;
  int cut_off_ = 0;
  std::optional<BootTime> cut_until_;
  std::optional<Eviction> eviction_;
};

}  // namespace

RunResult Run(uint64_t seed, uint32_t cluster_version) {
  spdlog::set_level(spdlog::level::off);
  return Simulation(seed, ChooseSetup(seed, cluster_version)).Run();
}

}  // namespace cairn::delegation_simulation
