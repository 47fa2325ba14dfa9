// A mount with one program, which makes random calls. It drives the real DelegationState and
// MetadataCache as client/metadata/ does, with callbacks in place of threads.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/cache/metadata_cache.h"
#include "client/delegation/delegation_state.h"
#include "common/cluster_version.h"
#include "tests/simulation/delegation/network.h"
#include "tests/simulation/delegation/oracle.h"

namespace cairn::delegation_simulation {

// What a seed chooses before the run.
struct Setup {
  uint32_t cluster_version = kMaxClusterVersion;
  // All programs run as this user. Unless that is root, two mounts in three are the user's own.
  uint32_t user = 0;
  client::DelegationSizes sizes;
};

struct World {
  World(uint64_t seed, const Setup& chosen) : setup(chosen), random(seed, 0) {}

  const Setup setup;
  ManualClock clock;
  simulation::Random random;
  Network network{clock, random};
  Oracle oracle;
};

// When it has lost its session, the call under way fails and it opens another.
class Mount {
 public:
  Mount(World& world, int id);
  ~Mount() { world_.network.Kill(id_); }

  // Does what threads would do now. With `may_call` an idle program makes its next call.
  void Step(bool may_call);

  int id() const { return id_; }
  SessionId session() const { return state_.session(); }
  bool has_queued_changes() const { return state_.committed() < state_.newest_change(); }
  bool is_stuck() const {
    return in_call_ && world_.clock.Now() - call_began_ > std::chrono::milliseconds(200);
  }
  bool is_idle() const { return !in_call_ && !lost_ && state_.IsSettled(); }

 private:
  using Action = std::function<void()>;

  // Sends the request until it is answered.
  template <typename Response, typename Request>
  void Ask(v1::Method method, const Request& request,
           const std::function<void(const Result<Response>&)>& done);
  void When(std::function<bool()> condition, Action action);
  void WhenCommitted(uint64_t change, Action action);
  v1::RequestId NextId();
  template <typename Request>
  void SetCaller(Request& request) const;

  void OpenSession();
  void ReplaceSession();
  void Listen();
  void OnNews(const v1::ListenResponse& news, BootTime sent);
  void SendBatch();

  void BeginCall();
  void BeginChange();
  void Fsync();
  void Refuse();
  template <typename Response, typename Request>
  void Change(v1::Method method, Request request, int grants = 0);
  template <typename Response>
  void Learn(uint64_t ticket, v1::Method method, const Response& response);
  void GetAttributes(InodeId inode);
  void Lookup(InodeId parent, const std::string& name);
  void AskForName(InodeId parent, const std::string& name, size_t began, bool again);
  void List(InodeId directory);

  InodeId Pick(const std::vector<InodeId>& inodes);
  std::string PickName();
  void Remember(const v1::Attributes& attributes);

  World& world_;
  const int id_;
  client::DelegationState state_{world_.clock, {}, world_.setup.sizes};
  client::MetadataCache cache_{world_.clock};
  std::vector<std::pair<std::function<bool()>, Action>> waits_;
  std::set<uint64_t> unanswered_;
  uint64_t last_sequence_ = 0;
  std::vector<v1::RecallAnswer> answers_;
  std::vector<InodeId> directories_{kRootInode};
  std::vector<InodeId> inodes_{kRootInode};
  BootTime call_began_;
  bool in_call_ = false;
  bool in_direct_change_ = false;
  bool opening_ = false;
  bool lost_ = false;
};

}  // namespace cairn::delegation_simulation
