// A machine that runs the real metaserver: RaftNode with its log files, the replicated state, all
// leader tasks and the request handlers. Each of their threads is a fiber.
#pragma once

#include <memory>
#include <optional>

#include "metaserver/api/assembly/metaserver_core.h"
#include "metaserver/leader/transactions/coordination.h"
#include "raft/raft_node.h"
#include "tests/common/forgetful_files.h"
#include "tests/simulation/metaserver/cluster/environment.h"
#include "tests/simulation/metaserver/cluster/state_disk.h"

namespace cairn::testing {

class World;

raft::Members Founders();

struct HostProcess {
  TaskScheduler tasks;
  std::shared_ptr<ForgetfulFiles> files;
  DiskReserve reserve{[this] { return files->Space("/"); }};
  std::unique_ptr<ReplicatedState> state{};
  RaftNode* raft = nullptr;
  std::optional<MetaserverCore> core{};
  Dispatcher gate{};
  int active_calls = 0;
};

class Host final : private RaftTransport, private ChunkRemover {
 public:
  Host(World& world, uint32_t id) : world_(world), id_(id) {}

  // Does nothing while the previous process exists.
  void Start();
  void LosePower();
  // Like SIGSTOP, and SIGCONT after `time`.
  void Pause(Duration time);
  // Runs `work` on a new fiber of the process, unless that is down by then.
  void Enter(std::function<void(HostProcess&)> work);

  HostProcess* process() { return is_up_ ? process_.get() : nullptr; }
  Term ServingTerm() const { return is_up_ ? process_->state->ServingTerm() : Term(); }

  // Partitions between metaservers. Clients and the chunkserver still reach this one.
  BootTime deaf_until;
  BootTime mute_until;

 private:
  Status OpenState();
  void AssembleCore();
  void AskLeader(const Freshness::Done& done);
  void Transmit(Host& to, const std::function<void(HostProcess&)>& arrival);
  template <typename Work, typename Done>
  void CallDisk(const Work& work, Done done);

  void SetMembers(const raft::Membership&) override {}
  void Send(raft::Message message) override;
  void Remove(const v1::ServerRecord&, const v1::RemoveChunksRequest& request, Deadline,
              std::function<void(Status)> done) override;

  World& world_;
  const ServerId id_;
  Domain domain_ = Environment::MakeDomain();
  StateDisk state_disk_;
  std::shared_ptr<ForgetfulFiles> files_ = std::make_shared<ForgetfulFiles>();
  std::unique_ptr<HostProcess> process_;
  bool is_up_ = false;
};

}  // namespace cairn::testing
