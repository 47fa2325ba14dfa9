#include "cli/setup/config_mistakes.h"

#include <arpa/inet.h>

#include <string>
#include <vector>

#include "cli/connection/cluster_lookup.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {
namespace {

// Each of the functions that end in Mistake returns what is wrong with a value, or nothing.

std::string HostMistake(const std::string& host) {
  if (host == "0.0.0.0" || host == "::") return "must be an address that other hosts can reach";
  in6_addr ignored{};
  if (::inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &ignored) == 1) return "";
  const Result<Address> address = ParseAddress(host, /*default_port=*/0);
  if (address && address->host == host) return "";
  return "must be a name or an address, without a port or brackets; the port is taken from "
         "'listen'";
}

std::string PathMistake(const std::string& path) {
  return path.starts_with('~') ? "begins with '~', which is not expanded; use an absolute path"
                               : "";
}

std::string SourceMistake(const std::string& source) {
  if (source.empty()) return "";
  for (const std::string& server : SplitMountSource(source).servers) {
    const Result<Address> address = ParseAddress(server, kMetaserverFramesPort);
    if (!address) return "must be HOST[:PORT],...: " + Printable(address.error().message());
  }
  return "";
}

std::string ValueMistake(const ConfigKey& key, const std::string& value) {
  if (key.name == "host") return HostMistake(value);
  if (key.name == "mount_source") return SourceMistake(value);
  const bool is_tls = key.name.starts_with("tls.");
  if (is_tls && value.empty()) return "is empty; omit the key to use the default";
  const bool is_path = key.type == ConfigType::kPath || key.type == ConfigType::kDirectories ||
                       is_tls || key.name == "unix_socket" || key.name == "log.file";
  return is_path ? PathMistake(value) : "";
}

std::vector<std::string> TextsOfValue(const ConfigValue& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return {*text};
  if (const auto* list = std::get_if<std::vector<std::string>>(&value)) return *list;
  return {};
}

}  // namespace

Status CheckForMistakes(ConfigKind kind, const HostConfig& config) {
  for (const ConfigKey& key : ConfigKeys(kind)) {
    const std::string& origin = config.origin(key.name);
    if (origin.empty()) continue;
    for (const std::string& value : TextsOfValue(config.value(key.name))) {
      const std::string mistake = ValueMistake(key, value);
      if (mistake.empty()) continue;
      return Status::Error(ErrorCode::kInvalidArgument, "{}: {} = \"{}\" {}", origin, key.name,
                           Printable(value), mistake);
    }
  }
  return OkStatus();
}

}  // namespace cairn
