// Finds out whether this metaserver's cluster was rebuilt or restored without it (decision 0033).
// It asks at the addresses of the other members, where the new cluster's metaservers may listen.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "cairn/v1/admin.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "raft/raft_node.h"
#include "rpc/channel.h"

namespace cairn {

// Thread-compatible.
class SuccessorWatch {
 public:
  // Asks the metaserver at an address of the membership who it is.
  using Ask = std::function<Result<v1::ListMetaserversResponse>(const std::string& address)>;
  explicit SuccessorWatch(Ask ask) : ask_(std::move(ask)) {}

  // Asks the members that have not answered yet or are missed now, so it asks nobody in a whole
  // group. Returns the id of the cluster that has replaced `cluster_id`, or an empty string.
  std::string FindSuccessor(const std::string& cluster_id, const RaftNodeStatus& status);
  // Returns true once every member has answered as itself. A rebuild uses up one member, so the
  // group had not been rebuilt when this process started.
  bool has_seen_all() const { return has_seen_all_; }

 private:
  const Ask ask_;
  std::set<ServerId> seen_;
  bool has_seen_all_ = false;
};

// Whether the group lacks a leader, or its leader lacks a member.
bool MissesMember(const raft::CoreStatus& core);

// Asks over a connection of its own, which names no cluster. Blocks for a second at most.
Result<v1::ListMetaserversResponse> FetchMetaserverView(const std::string& address,
                                                        ChannelOptions options,
                                                        std::shared_ptr<Poller> poller);

}  // namespace cairn
