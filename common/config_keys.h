// The table of all configuration keys. The parser takes types, limits and defaults from it.
// `cairn config`, docs/operations/configuration.md and the section 5 man pages are made from it.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace cairn {

inline constexpr char kConfigDirectory[] = "/etc/cairn";

// Each kind has one file, KIND.toml.
enum class ConfigKind { kMetaserver, kChunkserver, kClient };
inline constexpr std::array kConfigKinds = {
    ConfigKind::kMetaserver,
    ConfigKind::kChunkserver,
    ConfigKind::kClient,
};

std::string ConfigKindName(ConfigKind kind);
std::optional<ConfigKind> ParseConfigKind(std::string_view name);

enum class ConfigType {
  kText,
  kPath,
  kLogLevel,
  kNumber,
  kSize,
  kAddress,
  kAddressOrOff,
  kAddresses,
  kDirectories,
};
using ConfigValue = std::variant<std::string, int64_t, std::vector<std::string>>;

struct ConfigKey {
  std::string name{};  // "tls.key" is the key `key` in the table [tls]
  ConfigType type = ConfigType::kText;
  ConfigValue fallback{};
  // Where the default is no fixed value: the default in words, and an example in TOML.
  std::string default_rule{};
  std::string example{};
  int64_t least = 0;  // limits of a number
  int64_t most = 0;
  uint16_t port = 0;  // of an address that names none
  std::string help{};
};

// In the order in which they are printed.
std::vector<ConfigKey> ConfigKeys(ConfigKind kind);

}  // namespace cairn
