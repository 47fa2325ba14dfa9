#include "common/config_keys.h"

#include <fmt/format.h>

#include <utility>

namespace cairn {
namespace {

ConfigKey ListenKey(std::string name, uint16_t port, std::string_view peers) {
  return {.name = std::move(name),
          .type = ConfigType::kAddress,
          .fallback = fmt::format("[::]:{}", port),
          .port = port,
          .help = fmt::format("The address and TCP port for {}. The default accepts IPv4 and IPv6 "
                              "on all interfaces.",
                              peers)};
}

ConfigKey HttpKey(uint16_t port, std::string_view pages) {
  return {.name = "http_listen",
          .type = ConfigType::kAddressOrOff,
          .fallback = fmt::format("127.0.0.1:{}", port),
          .port = port,
          .help = fmt::format("The address and TCP port for {}, or off. It uses neither TLS nor "
                              "authentication. The server starts even if the port is in use.",
                              pages)};
}

ConfigKey MetaserversKey(std::string default_rule) {
  return {.name = "metaservers",
          .type = ConfigType::kAddresses,
          .fallback = std::vector<std::string>(),
          .default_rule = std::move(default_rule),
          .example = R"(["node1", "node2", "node3"])",
          .port = 7401,
          .help =
              "The metaservers, each as HOST or HOST:PORT, with IPv6 addresses in brackets. PORT "
              "is the metaserver's grpc_listen port and defaults to 7401."};
}

std::vector<ConfigKey> MetaserverKeys() {
  return {
      {.name = "directory",
       .type = ConfigType::kPath,
       .fallback = "/var/lib/cairn/metaserver",
       .help = "The directory for the metadata and the Raft log."},
      ListenKey("listen", 7400, "mounts and other metaservers"),
      ListenKey("grpc_listen", 7401, "the cairn command and chunkservers"),
      HttpKey(7402, "the dashboard and metrics"),
      {.name = "http_paths",
       .type = ConfigType::kNumber,
       .fallback = int64_t{0},
       .least = 0,
       .most = 10,
       .help =
           "The maximum number of paths that the dashboard shows for files that are unreadable or "
           "have one replica left. They are visible to anyone who can connect to http_listen."},
      {.name = "unix_socket",
       .default_rule = "none",
       .example = R"("/run/cairn/metaserver.sock")",
       .help = "A UNIX socket for mounts on this host. Any local user can connect to it without a "
               "certificate, with that user's permissions."},
      {.name = "raft.segment_bytes",
       .type = ConfigType::kSize,
       .fallback = int64_t{16} << 20,
       .least = int64_t{64} << 10,
       .most = int64_t{256} << 20,
       .help = "The size of each Raft log segment file."},
      {.name = "raft.kept_log_bytes",
       .type = ConfigType::kSize,
       .fallback = int64_t{128} << 20,
       .least = int64_t{64} << 10,
       .most = int64_t{64} << 30,
       .help = "The amount of Raft log retained so that offline metaservers can catch up. A "
               "metaserver that is further behind receives a full copy of the metadata."},
  };
}

std::vector<ConfigKey> ChunkserverKeys() {
  return {
      MetaserversKey("the metaservers of client.toml"),
      {.name = "directory",
       .type = ConfigType::kPath,
       .fallback = "/var/lib/cairn/chunkserver",
       .help = "The data directory of a server with one disk."},
      {.name = "directories",
       .type = ConfigType::kDirectories,
       .fallback = std::vector<std::string>(),
       .default_rule = "none",
       .example = R"(["/srv/disk1/cairn", "/srv/disk2/cairn"])",
       .help = "One data directory per disk, as an alternative to the directory key. They must be "
               "writable by the server's user and must not be nested."},
      ListenKey("listen", 7410, "mounts and other servers"),
      HttpKey(7412, "metrics"),
      {.name = "host",
       .default_rule = "the host name",
       .example = R"("node1")",
       .help = "The name or address by which all servers and mounts reach this server. It must be "
               "different on each machine."},
      {.name = "rack",
       .default_rule = "none",
       .example = R"("rack1")",
       .help = "The failure domain: a name shared by servers that may fail together. Replicas are "
               "spread across racks."},
      {.name = "speed_tests",
       .type = ConfigType::kNumber,
       .fallback = int64_t{1},
       .least = 0,
       .most = 1,
       .help =
           "Set to 0 to exclude this server from speed comparisons, so that it is never reported "
           "as slow. Use this if its disks or network link are known to be slower than most."},
      {.name = "unix_socket",
       .default_rule = "none",
       .example = R"("/run/cairn/chunkserver.sock")",
       .help = "A UNIX socket that lets mounts on this host bypass TLS and read chunk files "
               "directly. Servers in containers that share a kernel need different paths."},
  };
}

std::vector<ConfigKey> ClientKeys() {
  return {
      MetaserversKey("none"),
      {.name = "mount_source",
       .default_rule = "the hosts of metaservers, at port 7400",
       .example = R"("node1:7400,node2:7400,node3:7400")",
       .help = "The addresses that mounts connect to. Set this if the metaservers' listen key uses "
               "a non-default port."},
  };
}

ConfigKey IdentityKey(ConfigKind kind, std::string name, const char* ending, std::string help) {
  ConfigKey key{.name = std::move(name), .help = std::move(help)};
  const std::string file =
      fmt::format("{}/tls/{}.{}", kConfigDirectory, ConfigKindName(kind), ending);
  if (kind == ConfigKind::kClient) {
    key.default_rule = fmt::format("admin.{0} or client.{0} in {1}/tls", ending, kConfigDirectory);
    key.example = fmt::format("\"{}\"", file);
    key.help += " By default commands prefer admin, and mounts prefer client.";
  } else {
    key.type = ConfigType::kPath;
    key.fallback = file;
  }
  return key;
}

void AddTlsKeys(ConfigKind kind, std::vector<ConfigKey>& keys) {
  keys.push_back({.name = "tls.ca",
                  .type = kind == ConfigKind::kClient ? ConfigType::kText : ConfigType::kPath,
                  .fallback = fmt::format("{}/tls/ca.crt", kConfigDirectory),
                  .help = "The cluster's CA certificate, in PEM format."});
  keys.push_back(
      IdentityKey(kind, "tls.certificate", "crt", "This host's certificate, in PEM format."));
  keys.push_back(
      IdentityKey(kind, "tls.key", "key", "The certificate's private key, in PEM format."));
}

void AddLogKeys(ConfigKind kind, std::vector<ConfigKey>& keys) {
  keys.push_back({.name = "log.file",
                  .default_rule = "standard error, which systemd sends to the journal",
                  .example = fmt::format("\"/var/log/cairn/{}.log\"", ConfigKindName(kind)),
                  .help = "The file to append the log to. The server's user must be able to create "
                          "it. The server does not rotate it."});
  keys.push_back({.name = "log.level",
                  .type = ConfigType::kLogLevel,
                  .fallback = "info",
                  .help = "The lowest level that is logged: trace, debug, info, warn or error."});
}

}  // namespace

std::string ConfigKindName(ConfigKind kind) {
  if (kind == ConfigKind::kClient) return "client";
  return kind == ConfigKind::kMetaserver ? "metaserver" : "chunkserver";
}

std::optional<ConfigKind> ParseConfigKind(std::string_view name) {
  for (const ConfigKind kind : kConfigKinds) {
    if (ConfigKindName(kind) == name) return kind;
  }
  return std::nullopt;
}

std::vector<ConfigKey> ConfigKeys(ConfigKind kind) {
  std::vector<ConfigKey> keys;
  switch (kind) {
    case ConfigKind::kMetaserver:
      keys = MetaserverKeys();
      break;
    case ConfigKind::kChunkserver:
      keys = ChunkserverKeys();
      break;
    case ConfigKind::kClient:
      keys = ClientKeys();
      break;
  }
  AddTlsKeys(kind, keys);
  if (kind != ConfigKind::kClient) AddLogKeys(kind, keys);
  return keys;
}

}  // namespace cairn
