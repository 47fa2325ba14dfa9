#include "metaserver/api/admin/upgrade_admin.h"

#include <utility>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/leader/group/metaserver_group.h"

namespace cairn {
namespace {

using FinalizeCall = Call<v1::FinalizeUpgradeRequest, v1::FinalizeUpgradeResponse>;

Status CheckChunkserverVersions(const MapSnapshot& map, const ServerRegistry& registry) {
  for (const auto& [id, record] : map.servers) {
    const uint32_t supported = registry.Counters(id).max_cluster_version;
    if (supported == 0 || registry.View(record).presence != ServerView::Presence::kAlive) {
      return Status::Error(ErrorCode::kBusy, "disk {} on {} is unreachable; start or remove it", id,
                           record.host());
    }
    if (supported < kMaxClusterVersion) {
      return Status::Error(ErrorCode::kNotSupported,
                           "the chunkserver on {} runs an older release; upgrade it",
                           record.host());
    }
  }
  return OkStatus();
}

void ReplyFinalized(const FinalizeCall& call, uint32_t previous_version) {
  v1::FinalizeUpgradeResponse response;
  response.set_previous_version(previous_version);
  response.set_cluster_version(kMaxClusterVersion);
  call.Reply(response);
}

void ProposeVersion(ReplicatedState& state, Term term, const FinalizeCall& call) {
  v1::Command command;
  command.set_only_in_term(term.value);
  command.mutable_raise_cluster_version()->set_version(kMaxClusterVersion);
  ProposeFor(call, state, std::move(command), [call](const v1::Outcome& outcome) {
    LOG_INFO("upgrade finalized cluster_version={}", kMaxClusterVersion);
    ReplyFinalized(call, outcome.previous_version());
  });
}

void FinalizeUpgrade(const AdminContext& parts, const FinalizeCall& call) {
  if (!parts.state->Serves() || !parts.state->IsBorn()) {
    return call.Fail(
        Status(ErrorCode::kNotLeader, "this metaserver is not the leader of a cluster"));
  }
  const auto map = parts.maps->Get();
  if (!map) return call.Fail(map.error());
  const uint32_t current = (*map)->cluster_version;
  if (current == kMaxClusterVersion) return ReplyFinalized(call, current);
  const Status ready = CheckChunkserverVersions(**map, *parts.registry);
  if (!ready.ok()) return call.Fail(ready);
  parts.group->PrepareAll(kMaxClusterVersion, [parts, call](const Result<Term>& term) {
    term ? ProposeVersion(*parts.state, *term, call) : call.Fail(term.error());
  });
}

}  // namespace

void RegisterUpgradeAdmin(Dispatcher& dispatcher, const AdminContext& parts) {
  AddHandler(dispatcher, v1::ADMIN_FINALIZE_UPGRADE, parts, FinalizeUpgrade);
  dispatcher.Handle<v1::PrepareUpgradeRequest, v1::PrepareUpgradeResponse>(
      v1::ADMIN_PREPARE_UPGRADE,
      [parts](const auto& call) { ReplyWithStatus(call, parts.group->Prepare(call.request())); });
}

}  // namespace cairn
