#include "metaserver/leader/group/successor_watch.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "metaserver/leader/group/metaserver_address.h"

namespace cairn {
namespace {

constexpr Duration kSuccessorAskTime = std::chrono::seconds(1);

// A follower leaves the question to its leader.
bool IsMemberMissed(const raft::CoreStatus& core, ServerId member) {
  return core.leader == ServerId() ||
         std::ranges::any_of(core.peers, [member](const raft::CoreStatus::Peer& peer) {
           return peer.id == member && !peer.active;
         });
}

}  // namespace

bool MissesMember(const raft::CoreStatus& core) {
  return std::ranges::any_of(core.membership.All(),
                             [&core](ServerId member) { return IsMemberMissed(core, member); });
}

std::string SuccessorWatch::FindSuccessor(const std::string& cluster_id,
                                          const RaftNodeStatus& status) {
  const std::vector<ServerId> members = status.core.membership.All();
  if (cluster_id.empty() || members.empty()) return "";
  seen_.insert(status.self);
  for (const ServerId member : members) {
    if (member == status.self) continue;
    if (seen_.contains(member) && !IsMemberMissed(status.core, member)) continue;
    const auto answer = ask_(*status.core.membership.AddressOf(member));
    if (!answer) continue;
    if (std::ranges::count(answer->replaced_clusters(), cluster_id) > 0) {
      return answer->cluster_id();
    }
    if (answer->cluster_id() == cluster_id && answer->server() == member.value) {
      seen_.insert(member);
    }
  }
  const auto is_seen = [this](ServerId member) { return seen_.contains(member); };
  has_seen_all_ = has_seen_all_ || std::ranges::all_of(members, is_seen);
  return "";
}

Result<v1::ListMetaserversResponse> FetchMetaserverView(const std::string& address,
                                                        ChannelOptions options,
                                                        std::shared_ptr<Poller> poller) {
  ASSIGN_OR_RETURN(const v1::MetaserverAddress parsed, ParseMetaserver(address));
  options.hello.clear_cluster_id();
  const std::shared_ptr<Channel> channel =
      MakeChannel(ChooseAddress(parsed.frames()), std::move(options), std::move(poller));
  auto answer = channel->Call<v1::ListMetaserversResponse>(
      v1::ADMIN_LIST_METASERVERS, v1::ListMetaserversRequest(), Deadline::After(kSuccessorAskTime));
  channel->Close();
  return answer;
}

}  // namespace cairn
