#include "metaserver/services.h"

#include "metaserver/api/admin/cluster_service.h"
#include "metaserver/api/admin/divergence_admin.h"
#include "metaserver/api/admin/handlers.h"
#include "metaserver/api/admin/upgrade_admin.h"
#include "metaserver/api/admin/user_health.h"
#include "metaserver/leader/accounting/change_feed.h"
#include "metaserver/leader/retained/group_retirement.h"
#include "metaserver/leader/transactions/coordination.h"
#include "metaserver/leader/transactions/leader_query.h"
#include "raft/frame_transport.h"

namespace cairn {

MetaserverServices::MetaserverServices(MetaserverCore& core, const Parts& parts,
                                       const MetaserverConfig& config)
    : core_(core),
      parts_(parts),
      backups_(
          {&core.state, &core.maps, &core.registry, inspector_.get(), &core.clock, &core.guard},
          [&group = parts.group] {
            return BackupService::Group{group.List().cluster_id(), group.membership()};
          }),
      dashboard_({&core.state, &parts.group, &overviews_, &parts.channels, call_metrics_.get(),
                  config.http_paths, &core.leases, &core.tasks}),
      diagnostics_(config.description, config.log.level, dashboard_.MakeProbes()) {
  ConnectCore();
  RegisterAdminService(core.handlers, AdminParts());
  RegisterClusterService(
      core.handlers, core.membership, core.activation, [this] { return parts_.group.Members(); },
      core.self);
  AdminContext admin{&core.state, &core.maps, &core.registry};
  admin.group = &parts.group;
  admin.channels = &parts.channels;
  RegisterDivergenceAdmin(core.handlers, admin);
  RegisterRaftService(core.handlers, parts.storage.node(),
                      [this] { return parts_.storage.directory().identity().cluster_id; });
  RegisterUpgradeAdmin(core.handlers, admin);
  Serve(diagnostics_);
  Serve(overviews_);
  Serve(checks_);
  Serve(backups_);
  Serve(accounting_);
  ServePoolRemoval();
  checks_.Start();
  core.tasks.EverySecond("backup-cleanup", TaskScope::kAlways, [this] {
    backups_.Tick();
    return OkStatus();
  });
}

void MetaserverServices::ServePoolRemoval() {
  const auto remove = [this](const auto& call) {
    const auto is_wanted = [this] { return !core_.tasks.is_stopping() && core_.state.Serves(); };
    ReplyWithStatus(call, RemovePool({core_.state, core_.maps, core_.merge, core_.clock},
                                     core_.registry, PoolId(call.request().pool()), is_wanted));
  };
  core_.handlers.Handle<v1::RemovePoolRequest, v1::RemovePoolResponse>(
      v1::ADMIN_REMOVE_POOL, [this, remove](const auto& call) {
        pool_removals_.Submit([remove, call] { remove(call); });
      });
  core_.tasks.OnStop([this] { pool_removals_.Stop(); });
}

void MetaserverServices::ConnectCore() {
  core_.snapshots.SetRemovalMeter(&removal_meter_);
  core_.tasks.OnStop([this] { removal_meter_.Stop(); });
  core_.metadata.SetUserHealthQuery(
      [this](const auto& quotas) { return DescribeUserHealth(AdminParts(), quotas); });
  core_.metadata.feed().SetLeaderQuery([this](const auto& done) { AskLeaderForRevision(done); });
  core_.metadata.coordination().freshness().SetLeaderQuery(MakeLeaderQuery(
      core_.state, [this] { return core_.guard.CheckServesMounts(); },
      [this] { return ChannelToOtherLeader(); }));
}

AdminServiceParts MetaserverServices::AdminParts() {
  return {&core_.state,
          &core_.maps,
          &core_.registry,
          &core_.clock,
          &parts_.storage.directory(),
          &parts_.group,
          parts_.faults,
          [this](SessionId id) { return core_.sessions.OpenFiles(id); },
          [this](SessionId id) { return core_.sessions.Silence(id); },
          [this](SessionId id) { return core_.leases.LeasesOf(id); },
          &core_.sessions,
          parts_.tls,
          &census_,
          &core_.space_census,
          [this] { return core_.snapshots.schedules().Troubles(); },
          [this] { return core_.trash.FindTrouble(); },
          &core_.snapshots.held_space(),
          &core_.tasks,
          &core_.move_admin};
}

// Returns null if no other metaserver is known to lead.
std::shared_ptr<Channel> MetaserverServices::ChannelToOtherLeader() {
  const v1::ListMetaserversResponse self = parts_.group.List();
  for (const v1::MetaserverInfo& member : self.members()) {
    if (member.server() != self.leader() || member.server() == self.server()) continue;
    return parts_.channels.Get(ChooseAddress(member.address().frames()));
  }
  return nullptr;
}

void MetaserverServices::AskLeaderForRevision(
    const std::function<void(const Result<uint64_t>&)>& done) {
  const auto finish = [done](const Result<RawReply>& reply) {
    if (!reply) return done(Fail(reply.error()));
    done(reply->Parse<v1::FeedStatus>().transform(&v1::FeedStatus::newest));
  };
  const std::shared_ptr<Channel> leader = ChannelToOtherLeader();
  if (leader == nullptr)
    return done(Fail(ErrorCode::kNotLeader, "no other metaserver is the leader"));
  leader->CallAsync(v1::ADMIN_GET_FEED, v1::GetFeedRequest(), {},
                    Deadline::After(std::chrono::seconds(1)), finish);
}

}  // namespace cairn
