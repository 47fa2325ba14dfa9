// The real Metadata service on a store and a log in memory.
#pragma once

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "metaserver/api/metadata/metadata_service.h"
#include "tests/metaserver/store/memory_store.h"
#include "tests/support/memory_log.h"
#include "tests/support/new_cluster.h"

namespace cairn::testing {

// One life of a leader. It founds the cluster if `entries` is empty, and replays them otherwise.
class MemoryMetaserver final : private ClusterSpace, private PlacementGroups {
 public:
  MemoryMetaserver(std::vector<LogEntry>& entries, const Clock& clock, Term term,
                   std::unique_ptr<DiskReserve> reserve = nullptr, const NewCluster& cluster = {})
      : tasks_(clock),
        state_(Open(entries, clock, std::move(reserve))),
        sessions_(clock),
        admission_(*state_),
        tokens_(*state_, admission_, clock),
        notices_(clock),
        leases_(clock, notices_),
        service_(*state_, sessions_, notices_, leases_, *this, *this, tokens_, tasks_) {
    state_->OnAdmissionChange(
        [this](bool shown) { shown ? admission_.EndChange() : admission_.BeginChange(); });
    service_.keeper().OnLeadership(term);
    service_.Register(dispatcher_);
    if (state_->IsBorn()) return;
    CAIRN_CHECK(state_->ProposeAndWait(FoundingOf(cluster)).value().code() == 0);
  }
  // Changes that are held back end first, because they refer to the other parts.
  ~MemoryMetaserver() override {
    (void)state_->Stop().ok();
    log_->Release();
  }

  // There are no chunkservers, so every fence has passed at once.
  void Tick() {
    service_.keeper().TendLeases(UINT64_MAX);
    service_.keeper().ExpireSilentSessions();
  }

  const Dispatcher& dispatcher() const { return dispatcher_; }
  MemoryLog& log() { return *log_; }
  MetadataService& service() { return service_; }
  ReplicatedState& state() { return *state_; }
  LeaseTable& leases() { return leases_; }
  const SessionTable& sessions() const { return sessions_; }
  void set_near_full(bool near_full) { near_full_ = near_full; }

 private:
  std::unique_ptr<ReplicatedState> Open(std::vector<LogEntry>& entries, const Clock& clock,
                                        std::unique_ptr<DiskReserve> reserve) {
    const OpenLog open_log = [&](StateMachine& machine,
                                 LeadershipObserver&) -> Result<std::unique_ptr<ReplicatedLog>> {
      auto log = std::make_unique<MemoryLog>(entries, machine);
      log_ = log.get();
      return log;
    };
    return OpenReplicatedState(MakeMemoryHome(), open_log, clock, std::move(reserve)).value();
  }
  Result<Space> CurrentSpace() const override { return Space{1u << 30, 1u << 30}; }
  bool NearFull() const override { return near_full_; }
  void Ensure(PoolId, std::function<void(Status)> done) override { done(OkStatus()); }
  Result<v1::ClusterMap> FetchMap(const v1::FetchMapRequest&) const override {
    return v1::ClusterMap();
  }

  std::atomic<bool> near_full_{false};
  MemoryLog* log_ = nullptr;
  TaskScheduler tasks_;
  const std::unique_ptr<ReplicatedState> state_;
  SessionTable sessions_;
  AdmissionCache admission_;
  TokenIssuer tokens_;
  Notices notices_;
  LeaseTable leases_;
  MetadataService service_;
  Dispatcher dispatcher_;
};

}  // namespace cairn::testing
