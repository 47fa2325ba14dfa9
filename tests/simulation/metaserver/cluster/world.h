// Three metaservers, a chunkserver, the network to them, and what they have committed.
#pragma once

#include <array>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "namespace/rows/scan_rows.h"
#include "tests/simulation/metaserver/cluster/chunkserver.h"
#include "tests/simulation/metaserver/cluster/host.h"

namespace cairn::testing {

enum class Delivery {
  kUnreliable,  // May be lost, duplicated, or arrive after the sender has given up.
  kAnyMember,   // Likewise, but to a random metaserver.
  kConnected,   // A loss breaks the connection, and no attempt overlaps the next.
};

template <typename Response>
Result<Response> ParseReply(const Result<std::string>& reply) {
  if (!reply) return Fail(reply.error());
  Response response;
  CAIRN_CHECK(response.ParseFromString(*reply));
  return response;
}

template <typename Row>
std::vector<Row> RowsOf(const ReadView& view, std::string_view prefix) {
  std::vector<Row> rows;
  const auto add = [&](std::string_view, Row row) {
    rows.push_back(std::move(row));
    return true;
  };
  CAIRN_CHECK(ScanRows<Row>(view, prefix, prefix, add).ok());
  return rows;
}

class World : public Environment {
 public:
  using Environment::Environment;

  std::array<Host, 3>& hosts() { return hosts_; }
  ModelChunkserver& chunkserver() { return chunkserver_; }
  Duration raft_delay() const { return raft_delay_; }
  // Returns a host that believes that it leads, or else any.
  Host& PickLeader();

  // Founds the cluster, runs `main` on a fiber, and shuts everything down.
  void Run(const Action& main);
  bool IsRunning() const { return is_running_; }
  // Workloads run while this holds.
  bool IsFaulty() const { return !is_calm_ && IsSound(); }
  void Calm();
  // Runs the action between two steps of fibers, which may be within one instant.
  void AfterSteps(uint64_t steps, Action action) {
    step_actions_.emplace(steps_ + steps, std::move(action));
  }

  // For fibers. A rest is mostly shorter than `usual`, but now and then a long pause.
  void Rest(Duration usual);
  Result<std::string> Exchange(v1::Method method, const std::string& request, Delivery delivery);
  // Repeats the request until it has a final answer.
  Result<std::string> Insist(v1::Method method, const std::string& request, Delivery delivery);
  // For requests without a request id.
  template <typename Response>
  Result<Response> Call(v1::Method method, const google::protobuf::MessageLite& request) {
    return ParseReply<Response>(Insist(method, request.SerializeAsString(), Delivery::kConnected));
  }

  // Hosts report what they apply.
  void NoteState(std::shared_ptr<const ReadView> view);
  void NoteCommand(const v1::Command& command, const v1::Outcome& outcome);

  // The newest state that any member has applied, for oracles.
  std::shared_ptr<const ReadView> View() const { return newest_; }
  Term term() const { return term_; }
  // The entry with index i was first applied at element i - 1.
  const std::vector<BootTime>& commit_times() const { return commit_times_; }
  uint64_t InodeAt(const std::string& path) const;
  v1::InodeRecord RecordAt(const std::string& path) const;
  std::vector<std::string> NamesIn(const std::string& path) const;
  bool Lives(uint64_t session) const;

  // By inode, the term in which a transaction proposed its removal. A later leader may commit it.
  std::map<uint64_t, Term> removal_terms;
  std::list<Action> invariants;  // Checked whenever View() advances.
  uint64_t spared_session = 0;   // Neither evicted nor expired.
  int preparing_workloads = 0;   // Faults wait for them.
  bool steps_clock = false;

 private:
  void Found();

  const Duration raft_delay_ = random().Between(1ms, 30ms);
  ModelChunkserver chunkserver_{*this};
  std::array<Host, 3> hosts_{{{*this, 1}, {*this, 2}, {*this, 3}}};
  std::shared_ptr<const ReadView> newest_;
  std::map<uint64_t, std::shared_ptr<const ReadView>> states_;  // By applied index.
  std::vector<BootTime> commit_times_;
  Term term_;
  std::multimap<uint64_t, Action> step_actions_;
  uint64_t steps_ = 0;
  bool is_calm_ = false;
  bool is_running_ = true;
};

}  // namespace cairn::testing
