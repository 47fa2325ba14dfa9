
#include "absl/container/flat_hash_map.h"
#include "metaserver/machine/cluster/group_checks.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/placement/group_row.h"
#include "metaserver/placement/plan_groups.h"
#include "rpc/pool_layout.h"

namespace cairn {

namespace {

// Gives the groups of a command one after another. A short command names only their servers.
class NewGroups {
 public:
  NewGroups(const v1::CreateGroupsCommand& create, uint32_t copies, const MetadataTransaction& txn)
      : create_(create), copies_(static_cast<int>(copies)), txn_(txn) {}

  // It is 0 if the servers do not make whole groups.
  int count() const {
    if (create_.servers().empty()) return create_.groups_size();
    const bool is_whole = copies_ > 0 && create_.servers_size() % copies_ == 0;
    return is_whole ? create_.servers_size() / copies_ : 0;
  }

  Result<v1::PlacementGroup> Get(int index) {
    if (create_.servers().empty()) {
      RETURN_IF_ERROR(CheckMembers(create_.groups(index), txn_));
      return create_.groups(index);
    }
    v1::PlacementGroup group;
    for (int copy = 0; copy < copies_; ++copy) {
      const ServerId server(create_.servers(index * copies_ + copy));
      if (FindMember(group, server) != nullptr) {
        return Fail(ErrorCode::kInvalidArgument, "member {} is listed twice", server);
      }
      RETURN_IF_ERROR(AddMember(server, group));
    }
    return group;
  }

 private:
  Status AddMember(ServerId server, v1::PlacementGroup& group) {
    const auto [known, is_new] = members_.try_emplace(server);
    v1::Member& member = known->second;
    if (is_new) {
      ASSIGN_OR_RETURN(const auto row, LoadRow<v1::ServerRecord>(txn_, schema::ServerKey(server)));
      if (!row) return Status::Error(ErrorCode::kNotFound, "server {}", server);
      member.set_server(server.value);
      member.set_state(v1::MEMBER_ACTIVE);
      member.set_incarnation(row->incarnation());
      member.set_boot_id(row->boot_id());
    }
    *group.add_members() = member;
    return OkStatus();
  }

  const v1::CreateGroupsCommand& create_;
  const int copies_;
  const MetadataTransaction& txn_;
  absl::flat_hash_map<ServerId, v1::Member> members_;
};

}  // namespace

Result<v1::Outcome> CreateGroups(const v1::Command& command, MetadataTransaction& txn) {
  const v1::CreateGroupsCommand& create = command.create_groups();
  const PoolId pool_id(create.pool());
  ASSIGN_OR_RETURN(auto pool, LoadRow<v1::Pool>(txn, schema::PoolKey(pool_id)));
  if (!pool) return Fail(ErrorCode::kNotFound, "pool {}", pool_id);
  if (pool->group_count() != 0) {
    return Fail(ErrorCode::kExists, "pool {} already has placement groups", pool_id);
  }
  NewGroups groups(create, create.copies() != 0 ? create.copies() : pool->copies(), txn);
  const int set_size = static_cast<int>(std::max(GeometryOf(pool->code()).parts(), 1U));
  if (groups.count() == 0 || groups.count() % set_size != 0 ||
      groups.count() > static_cast<int>(kMostGroupsOfGeneration)) {
    return Fail(ErrorCode::kInvalidArgument, "invalid number of placement groups: {}",
                groups.count());
  }
  v1::StateRecord& state = txn.mutable_state();
  state.set_map_version(state.map_version() + 1);
  pool->clear_is_removed();
  pool->set_first_group(state.next_group());
  pool->set_group_count(static_cast<uint32_t>(groups.count()));
  for (int index = 0; index < groups.count(); ++index) {
    ASSIGN_OR_RETURN(v1::PlacementGroup group, groups.Get(index));
    group.set_id(state.next_group());
    group.set_pool(pool_id.value);
    group.set_epoch(1);
    group.set_holds_parts(pool->has_code());
    Activate(group);  // it is empty: there is nothing a member could lack
    group.set_changed_at(state.map_version());
    txn.Put(schema::GroupKey(PgId(group.id())), group);
    state.set_next_group(group.id() + 1);
  }
  txn.Put(schema::PoolKey(pool_id), *pool);
  return v1::Outcome();
}

}  // namespace cairn
