#include "metaserver/metaserver_config.h"

#include "rpc/host_config.h"

namespace cairn {
namespace {

MetaserverConfig ToMetaserverConfig(const HostConfig& host) {
  MetaserverConfig config;
  config.directory = host.text("directory");
  config.listen = host.address("listen");
  config.grpc_listen = host.address("grpc_listen");
  config.log_segment_bytes = static_cast<size_t>(host.number("raft.segment_bytes"));
  config.kept_log_bytes = static_cast<size_t>(host.number("raft.kept_log_bytes"));
  config.unix_socket = host.text("unix_socket");
  config.tls = host.Tls();
  config.log = host.Log();
  config.http_listen = host.Http();
  config.http_paths = static_cast<int>(host.number("http_paths"));
  config.description = host.Describe();
  return config;
}

}  // namespace

Result<MetaserverConfig> ParseMetaserverConfig(const std::string& name, std::string_view text) {
  ASSIGN_OR_RETURN(const HostConfig host, HostConfig::Parse(ConfigKind::kMetaserver, name, text));
  return ToMetaserverConfig(host);
}

Result<MetaserverConfig> LoadMetaserverConfig(const std::string& file) {
  ASSIGN_OR_RETURN(const HostConfig host, HostConfig::Load(ConfigKind::kMetaserver, file));
  return ToMetaserverConfig(host);
}

}  // namespace cairn
