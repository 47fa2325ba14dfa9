#include "cli/connection/server_processes.h"

#include <map>

#include "absl/strings/match.h"
#include "cli/connection/fleet.h"
#include "common/printable.h"
#include "rpc/hello.h"

namespace cairn {

Result<ServerProcesses> ServerProcesses::Fetch(const ClusterOptions& options) {
  ASSIGN_OR_RETURN(const ClusterAccess access,
                   FindCluster(options, LookupEnvironment::OfProcess()));
  ASSIGN_OR_RETURN(AdminClient client, AdminClient::Open(access));
  const v1::GetStatusRequest request;
  const v1::GetStatusResponse type;
  ASSIGN_OR_RETURN(const Answers answers,
                   AskBest(client, {"GetStatus", &request, &type}, Deadline::After(kSurveyTime)));
  const auto& status = static_cast<const v1::GetStatusResponse&>(*answers.best().answer);

  ServerProcesses servers;
  servers.knows_chunkservers_ = answers.best().Leads();
  for (const v1::MetaserverInfo& member : answers.best().says.members()) {
    servers.all_.push_back({fmt::format("meta{}", member.server()),
                            ChooseAddress(member.address().frames(), /*allow_unix=*/false),
                            ServerId(), member.server()});
  }
  std::map<uint32_t, const v1::ChunkserverStatus*> one_disk_each;
  for (const v1::ChunkserverStatus& disk : status.chunkservers()) {
    const v1::ChunkserverStatus*& chosen = one_disk_each[ChunkserverOf(disk)];
    if (chosen == nullptr || !chosen->up()) chosen = &disk;
  }
  for (const auto& [id, disk] : one_disk_each) {
    servers.all_.push_back({fmt::format("chunk{}", id),
                            ChooseAddress(disk->frames(), /*allow_unix=*/false),
                            ServerId(disk->server()), id});
  }

  ChannelOptions channels;
  channels.hello.set_min_version(kProtocolVersion);
  channels.hello.set_max_version(kProtocolVersion);
  channels.hello.set_cluster_id(status.cluster_id());
  channels.hello.set_role(v1::ROLE_ADMIN);
  ASSIGN_OR_RETURN(channels.tls, TlsContext::Load(access.tls));
  servers.channels_ = std::make_unique<ChannelPool>(std::move(channels), "cairn-poller");
  return servers;
}

Result<ServerProcess> ServerProcesses::Find(const std::string& name) const {
  std::vector<std::string> names;
  for (const ServerProcess& server : all_) {
    if (server.name == name) return server;
    names.push_back(server.name);
  }
  const std::vector<ServerProcess> on_host = OnHost(name);
  if (on_host.size() == 1 && knows_chunkservers_) return on_host.front();
  if (on_host.size() > 1) {
    names.clear();
    for (const ServerProcess& server : on_host) names.push_back(server.name);
    return Fail(ErrorCode::kInvalidArgument, "host '{}' has several servers; specify one of {}",
                Printable(name), fmt::join(names, ", "));
  }
  if (!knows_chunkservers_ && name.starts_with("chunk")) {
    return Fail(ErrorCode::kUnavailable, "cannot look up server {}: the cluster has no leader",
                name);
  }
  return Fail(ErrorCode::kNotFound, "unknown server {}; known servers: {}", name,
              fmt::join(names, ", "));
}

std::vector<ServerProcess> ServerProcesses::OnHost(const std::string& host) const {
  std::vector<ServerProcess> found;
  for (const ServerProcess& server : all_) {
    const std::string& full = server.address.host;
    const bool is_name = full.find_first_not_of("0123456789.") != std::string::npos;
    if (absl::EqualsIgnoreCase(host, full) || host == server.address.ToString() ||
        (is_name && absl::StartsWithIgnoreCase(full, host + "."))) {
      found.push_back(server);
    }
  }
  return found;
}

}  // namespace cairn
