// The configuration files.
#include "chunkserver/chunkserver_config.h"
#include "metaserver/metaserver_config.h"
#include "rpc/host_config.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

std::string Quoted(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7f || c == '"' || c == '\\') {
      quoted += fmt::format("\\u{:04x}", byte);
    } else {
      quoted += c;
    }
  }
  return quoted + '"';
}

std::string Written(const ChunkserverConfig& config) {
  std::string text = "directories = [";
  for (const std::string& directory : config.directories) text += Quoted(directory) + ", ";
  text += "]\nmetaservers = [";
  for (const Address& address : config.metaservers) text += Quoted(address.ToString()) + ", ";
  text += fmt::format("]\nlisten = {}\nhost = {}\nrack = {}\nunix_socket = {}\n",
                      Quoted(config.listen.ToString()), Quoted(config.host), Quoted(config.rack),
                      Quoted(config.unix_socket));
  return text + fmt::format("[tls]\nca = {}\ncertificate = {}\nkey = {}\n", Quoted(config.tls.ca),
                            Quoted(config.tls.certificate), Quoted(config.tls.key));
}

void TryChunkserver(std::string_view text) {
  const Result<ChunkserverConfig> config = ParseChunkserverConfig("chunkserver.toml", text);
  if (!config.has_value()) return;
  CAIRN_CHECK(!config->directories.empty() && !config->metaservers.empty());
  const Result<ChunkserverConfig> again = ParseChunkserverConfig("again", Written(*config));
  CAIRN_CHECK(again.has_value());
  CAIRN_CHECK(again->directories == config->directories && again->listen == config->listen);
  CAIRN_CHECK(again->metaservers == config->metaservers && again->host == config->host);
}

void TryMetaserver(std::string_view text) {
  const Result<MetaserverConfig> config = ParseMetaserverConfig("metaserver.toml", text);
  if (!config.has_value()) return;
  CAIRN_CHECK(!config->directory.empty() && !config->tls.key.empty());
  CAIRN_CHECK(config->log_segment_bytes >= 64u << 10 && config->log_segment_bytes <= 256u << 20);
}

void TryClient(std::string_view text) {
  const Result<HostConfig> config = HostConfig::Parse(ConfigKind::kClient, "client.toml", text);
  if (config && config->Metaservers()) CAIRN_CHECK(!config->text("mount_source").empty());
}

}  // namespace

CAIRN_FUZZ_TARGET(config, std::string_view bytes) {
  TryChunkserver(bytes);
  TryMetaserver(bytes);
  TryClient(bytes);
}

}  // namespace cairn
