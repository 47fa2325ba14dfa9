#include "rpc/leader_finder.h"

#include <algorithm>
#include <set>

namespace cairn {

namespace {
template <typename Container, typename Value>
bool Contains(const Container& container, const Value& value) {
  return std::find(container.begin(), container.end(), value) != container.end();
}

// A UNIX socket in a list is another host's. Ours are among the configured addresses.
Address AddressOf(const v1::MetaserverAddress& listed, LeaderFinder::Port port) {
  const bool frames = port == LeaderFinder::Port::kFrames;
  return ChooseAddress(frames ? listed.frames() : listed.grpc(), /*allow_unix=*/false);
}

}  // namespace

LeaderFinder::LeaderFinder(const std::vector<Address>& configured, Port port) : port_(port) {
  for (const Address& address : configured) {
    if (Find(address) == nullptr)
      members_.push_back({address, /*configured=*/true, ServerId{}, {}});
  }
}

int LeaderFinder::Rank(const Member& member, const Round& round) const {
  if (member.address == round.previous) return round.previous_answers ? 0 : 6;
  const auto previous = std::find_if(members_.begin(), members_.end(), [&](const Member& other) {
    return other.address == round.previous;
  });
  if (previous != members_.end() && previous->server != ServerId{} &&
      previous->server == member.server) {
    return 7;  // the previous one again, by another address
  }
  const bool named = round.named != ServerId{} && member.server == round.named;
  if (named && member.configured) return 1;
  // Perhaps the named one, by a better address than the list has.
  if (member.configured && member.server == ServerId{}) return 2;
  if (named) return 3;
  return member.configured ? 4 : 5;
}

std::optional<Address> LeaderFinder::Next(const Round& round, BootTime now) const {
  const auto order = [&](const Member& member) {
    return std::pair(round.asks_hung ? member.skipped_until : BootTime{}, Rank(member, round));
  };
  const Member* best = nullptr;
  for (const Member& member : members_) {
    if (now < member.skipped_until && !round.asks_hung) continue;
    if (Contains(round.asked, member.address)) continue;
    // The same one by another address.
    if (member.server != ServerId{} && Contains(round.heard, member.server)) continue;
    if (best == nullptr || order(member) < order(*best)) best = &member;
  }
  return best == nullptr ? std::nullopt : std::optional(best->address);
}

void LeaderFinder::Heard(const Address& from, const v1::FindLeaderResponse& answer) {
  for (const v1::MetaserverMember& listed : answer.members()) {
    Learn(ServerId(listed.server()), listed.address());
  }
  if (Member* member = Find(from)) {
    member->server = ServerId(answer.server());  // it knows best, even if its list is old
    member->skipped_until = {};
  }
  const bool leads = answer.server() != 0 && answer.leader() == answer.server();
  if (leads && answer.members_size() > 0) ForgetAllBut(answer.members());
}

void LeaderFinder::Hangs(const Address& from, BootTime now) {
  const Member* hanging = Find(from);
  if (hanging == nullptr) return;
  const ServerId server = hanging->server;
  for (Member& member : members_) {
    const bool same = port_ == Port::kFrames && server != ServerId{} && member.server == server;
    if (same || member.address == from) member.skipped_until = now + kSkipHungFor;
  }
}

void LeaderFinder::Responds(const Address& from) {
  if (Member* member = Find(from)) member->skipped_until = {};
}

void LeaderFinder::SetMembers(const MemberList& members) {
  for (const v1::MetaserverMember& listed : members) {
    Learn(ServerId(listed.server()), listed.address());
  }
  ForgetAllBut(members);
}

bool LeaderFinder::Knows(const Address& address) const {
  return std::any_of(members_.begin(), members_.end(),
                     [&](const Member& member) { return member.address == address; });
}

void LeaderFinder::Learn(ServerId server, const v1::MetaserverAddress& listed) {
  const Address address = AddressOf(listed, port_);
  if (server == ServerId{} || address.host.empty() || address.port == 0) return;
  if (Member* known = Find(address)) {
    known->server = server;  // a new one may have come in under the address of an old one
    return;
  }
  for (Member& member : members_) {
    if (member.configured || member.server != server) continue;
    member.address = address;  // It has moved.
    member.skipped_until = {};
    return;
  }
  members_.push_back({address, /*configured=*/false, server, {}});
  const auto first = std::find_if(members_.begin(), members_.end(),
                                  [](const Member& member) { return !member.configured; });
  if (static_cast<size_t>(members_.end() - first) > kMaxLearned) members_.erase(first);
}

void LeaderFinder::ForgetAllBut(const MemberList& members) {
  const auto gone = [&](const Member& member) {
    return !member.configured &&
           std::none_of(members.begin(), members.end(), [&](const v1::MetaserverMember& listed) {
             return ServerId(listed.server()) == member.server &&
                    AddressOf(listed.address(), port_) == member.address;
           });
  };
  members_.erase(std::remove_if(members_.begin(), members_.end(), gone), members_.end());
}

size_t LeaderFinder::servers() const {
  size_t unknown = 0;
  std::set<ServerId> known;
  for (const Member& member : members_) {
    if (member.server == ServerId{}) {
      ++unknown;
    } else {
      known.insert(member.server);
    }
  }
  return known.size() + unknown;
}

LeaderFinder::Member* LeaderFinder::Find(const Address& address) {
  const auto found = std::find_if(members_.begin(), members_.end(),
                                  [&](const Member& member) { return member.address == address; });
  return found == members_.end() ? nullptr : &*found;
}

}  // namespace cairn
