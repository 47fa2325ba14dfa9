#include "metaserver/placement/plan_groups.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "common/hash.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/disk_ranking.h"

namespace cairn {
namespace {

// How full one server is with what has been planned so far.
struct NewLoad {
  const PlacementServer* server = nullptr;
  PlacementTarget target;
  double weight = 1;  // 1 for an average server
  uint32_t memberships = 0;
  uint32_t primaries = 0;

  // Weights differ a little even between equal disks. Without the chance in this, the same ones
  // would follow each other in every round, and a disk would share its groups with only a few.
  double Rank(uint32_t count) const {
    const uint64_t chance = MixBits((uint64_t{count} << 32) | server->id.value) % 1000;
    return (count + 0.5 + static_cast<double>(chance) / 1001) / weight;
  }
};

std::vector<NewLoad> WeighServers(std::span<const PlacementServer> servers) {
  double sum = 0;
  int known = 0;
  for (const PlacementServer& server : servers) {
    sum += server.weight;
    known += server.weight > 0 ? 1 : 0;
  }
  std::vector<NewLoad> loads(servers.size());
  for (size_t i = 0; i < servers.size(); ++i) {
    const PlacementServer& server = servers[i];
    loads[i].server = &server;
    loads[i].target.id = server.id;
    loads[i].target.chunkserver = server.chunkserver;
    loads[i].target.host = server.host;
    loads[i].target.rack = server.rack;
    if (server.weight > 0) loads[i].weight = server.weight * known / sum;
  }
  return loads;
}

class MemberChooser {
 public:
  explicit MemberChooser(std::span<const PlacementServer> servers) : loads_(WeighServers(servers)) {
    for (NewLoad& load : loads_) {
      by_id_[load.target.id] = &load;
      ranking_.Set(load.target, load.Rank(0));
    }
  }

  // Each member is the least loaded server that is as far from the others as can be.
  void AddGroup(uint32_t copies, std::vector<const PlacementServer*>& members) {
    std::vector<const PlacementTarget*> taken;
    std::vector<NewLoad*> chosen;
    const auto is_new = [&](const PlacementTarget& target) {
      return std::ranges::count(taken, &target) == 0;
    };
    while (chosen.size() < copies) {
      NewLoad& load = *by_id_.at(ranking_.Best(taken, is_new).disk->id);
      ranking_.Set(load.target, load.Rank(++load.memberships));
      taken.push_back(&load.target);
      chosen.push_back(&load);
    }
    std::ranges::stable_sort(chosen, {},
                             [](const NewLoad* load) { return load->Rank(load->primaries); });
    ++chosen.front()->primaries;
    for (const NewLoad* load : chosen) members.push_back(load->server);
  }

  PartDomain ChooseDomain(CodeGeometry code) const {
    std::vector<const PlacementTarget*> disks;
    disks.reserve(loads_.size());
    for (const NewLoad& load : loads_) disks.push_back(&load.target);
    return ChoosePartDomain(disks, code);
  }

  // Returns false if the domains are too few.
  bool AddSet(CodeGeometry code, PartDomain domain, std::vector<const PlacementServer*>& members) {
    std::vector<const PlacementTarget*> taken;
    const auto has_place = [&](const PlacementTarget& target) {
      const auto is_near = [&](const auto* other) { return ShareDomain(domain, *other, target); };
      return std::cmp_less(std::ranges::count_if(taken, is_near), code.parity_parts);
    };
    while (taken.size() < code.parts()) {
      const PlacementTarget* disk = ranking_.Best(taken, has_place).disk;
      if (disk == nullptr) return false;
      NewLoad& load = *by_id_.at(disk->id);
      ranking_.Set(load.target, load.Rank(++load.memberships));
      taken.push_back(disk);
      members.push_back(load.server);
    }
    return true;
  }

 private:
  std::vector<NewLoad> loads_;
  absl::flat_hash_map<ServerId, NewLoad*> by_id_;
  DiskRanking ranking_;
};

}  // namespace

Result<std::vector<const PlacementServer*>> PlanGroupMembers(
    PoolId pool, uint32_t copies, std::span<const PlacementServer> servers) {
  if (copies == 0)
    return Fail(ErrorCode::kInvalidArgument, "pool {} has a replica count of 0", pool);
  if (servers.size() < copies) {
    return Fail(ErrorCode::kUnavailable,
                "{} copies need {} chunkservers: {} are up, {} are missing", copies, copies,
                servers.size(), copies - servers.size());
  }
  MemberChooser chooser(servers);
  std::vector<const PlacementServer*> members;
  const uint32_t count = GroupCountFor(copies, static_cast<uint32_t>(servers.size()));
  for (uint32_t i = 0; i < count; ++i) chooser.AddGroup(copies, members);
  return members;
}

Result<std::vector<const PlacementServer*>> PlanSetMembers(
    CodeGeometry code, std::span<const PlacementServer> servers) {
  MemberChooser chooser(servers);
  const PartDomain domain = chooser.ChooseDomain(code);
  const uint32_t sets =
      std::clamp(GroupCountFor(code.parts(), static_cast<uint32_t>(servers.size())), 1U,
                 kMostGroupsOfGeneration / code.parts());
  std::vector<const PlacementServer*> members;
  for (uint32_t i = 0; i < sets; ++i) {
    if (chooser.AddSet(code, domain, members)) continue;
    return Fail(ErrorCode::kUnavailable, "too few disks are up for the code {}+{}: {}",
                code.data_parts, code.parity_parts, servers.size());
  }
  return members;
}

Result<std::vector<v1::PlacementGroup>> PlanGroups(PoolId pool, uint32_t copies,
                                                   std::span<const PlacementServer> servers) {
  ASSIGN_OR_RETURN(const auto members, PlanGroupMembers(pool, copies, servers));
  std::vector<v1::PlacementGroup> groups(members.size() / copies);
  for (size_t i = 0; i < members.size(); ++i) {
    groups[i / copies].set_pool(pool.value);
    v1::Member& member = *groups[i / copies].add_members();
    member.set_server(members[i]->id.value);
    member.set_state(v1::MEMBER_ACTIVE);
    member.set_incarnation(members[i]->incarnation.value);
    member.set_boot_id(members[i]->boot_id);
  }
  return groups;
}

}  // namespace cairn
