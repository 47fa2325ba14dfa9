#include "cli/setup/config_texts.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <sstream>

#include "cli/output/output.h"

namespace cairn {
namespace {

constexpr size_t kScaffoldColumns = 80;

std::string ConfigValueToml(const ConfigValue& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return QuoteToml(*text);
  if (const auto* number = std::get_if<int64_t>(&value)) return std::to_string(*number);
  std::vector<std::string> items = std::get<std::vector<std::string>>(value);
  for (std::string& item : items) item = QuoteToml(item);
  return fmt::format("[{}]", fmt::join(items, ", "));
}

Json ConfigValueJson(const ConfigValue& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return *text;
  if (const auto* number = std::get_if<int64_t>(&value)) return *number;
  return std::get<std::vector<std::string>>(value);
}

std::string ConfigKeyHelp(const ConfigKey& key) {
  if (key.type != ConfigType::kNumber && key.type != ConfigType::kSize) return key.help;
  return fmt::format("{} The range is {} to {}.", key.help, key.least, key.most);
}

std::string ConfigKeySample(const ConfigKey& key) {
  return key.example.empty() ? ConfigValueToml(key.fallback) : key.example;
}

std::string TomlComment(const std::string& text) {
  std::string comment;
  std::string line = "#";
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() + 1 + word.size() > kScaffoldColumns) {
      comment += line + "\n";
      line = "#";
    }
    line += " " + word;
  }
  return comment + line + "\n";
}

std::string ConfigOriginText(const HostConfig& config, const ConfigKey& key) {
  return config.origin(key.name).empty() ? "default" : config.origin(key.name);
}

}  // namespace

// Dotted keys are used instead of [tables], so that any key can be appended to the file.
std::string ConfigScaffold(ConfigKind kind, const std::vector<std::string>& metaservers) {
  std::string text =
      fmt::format("# {}; see cairn-{}.toml(5).\n", DefaultConfigFile(kind), ConfigKindName(kind));
  text += "# Commented-out keys show their default value unless stated otherwise.\n";
  for (const ConfigKey& key : ConfigKeys(kind)) {
    text += "\n" + TomlComment(ConfigKeyHelp(key));
    if (key.name == "metaservers" && !metaservers.empty()) {
      text += fmt::format("{} = {}\n", key.name, ConfigValueToml(metaservers));
      continue;
    }
    if (!key.default_rule.empty()) text += fmt::format("# Default: {}.\n", key.default_rule);
    text += fmt::format("#{} = {}\n", key.name, ConfigKeySample(key));
  }
  return text;
}

Json ConfigScaffoldJson(ConfigKind kind, const std::vector<std::string>& metaservers) {
  Json keys = Json::array();
  for (const ConfigKey& key : ConfigKeys(kind)) {
    keys.push_back({{"name", key.name},
                    {"example", ConfigKeySample(key)},
                    {"default_rule", key.default_rule},
                    {"help", ConfigKeyHelp(key)}});
  }
  return {{"file", DefaultConfigFile(kind)},
          {"text", ConfigScaffold(kind, metaservers)},
          {"keys", keys}};
}

std::string EffectiveConfigText(ConfigKind kind, const HostConfig& config, bool with_origin) {
  std::string text;
  for (const ConfigKey& key : ConfigKeys(kind)) {
    const std::string value = ConfigValueToml(config.value(key.name));
    if (config.origin(key.name).empty() && (value == "\"\"" || value == "[]")) {
      text += fmt::format("# {} is not set\n", key.name);
      continue;
    }
    const std::string line = fmt::format("{} = {}", key.name, value);
    text += with_origin ? fmt::format("{:<50}  # {}", line, ConfigOriginText(config, key)) : line;
    text += "\n";
  }
  return text;
}

Json EffectiveConfigJson(ConfigKind kind, const HostConfig& config) {
  Json keys = Json::object();
  for (const ConfigKey& key : ConfigKeys(kind)) {
    keys[std::string(key.name)] = {{"value", ConfigValueJson(config.value(key.name))},
                                   {"origin", ConfigOriginText(config, key)}};
  }
  return keys;
}

}  // namespace cairn
