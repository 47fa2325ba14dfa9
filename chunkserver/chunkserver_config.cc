#include "chunkserver/chunkserver_config.h"

#include "rpc/host_config.h"

namespace cairn {
namespace {

Result<ChunkserverConfig> ToChunkserverConfig(const HostConfig& host) {
  ChunkserverConfig config;
  ASSIGN_OR_RETURN(config.metaservers, host.Metaservers());
  config.directories = host.list("directories");
  if (config.directories.empty()) config.directories.push_back(host.text("directory"));
  config.listen = host.address("listen");
  config.host = host.text("host");
  config.rack = host.text("rack");
  config.speed_tests = host.number("speed_tests") != 0;
  config.unix_socket = host.text("unix_socket");
  config.tls = host.Tls();
  config.log = host.Log();
  config.http_listen = host.Http();
  config.description = host.Describe();
  return config;
}

}  // namespace

Result<ChunkserverConfig> ParseChunkserverConfig(const std::string& name, std::string_view text) {
  ASSIGN_OR_RETURN(const HostConfig host, HostConfig::Parse(ConfigKind::kChunkserver, name, text));
  return ToChunkserverConfig(host);
}

Result<ChunkserverConfig> LoadChunkserverConfig(const std::string& file) {
  ASSIGN_OR_RETURN(const HostConfig host, HostConfig::Load(ConfigKind::kChunkserver, file));
  return ToChunkserverConfig(host);
}

}  // namespace cairn
