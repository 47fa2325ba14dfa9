#include "cli/setup/config_texts.h"

#include <fmt/format.h>

#include <sstream>

#include "cli/dev/shape.h"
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

std::string ConfigValueJson(const ConfigValue& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return QuoteJson(*text);
  if (const auto* number = std::get_if<int64_t>(&value)) return std::to_string(*number);
  return JsonList(std::get<std::vector<std::string>>(value));
}

std::string ConfigKeyHelp(const ConfigKey& key) {
  if (key.type != ConfigType::kNumber) return key.help;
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
  text += "# A key that is commented out shows its default, unless the text names another.\n";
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

std::string ConfigScaffoldJson(ConfigKind kind, const std::vector<std::string>& metaservers) {
  std::vector<std::string> keys;
  for (const ConfigKey& key : ConfigKeys(kind)) {
    keys.push_back(fmt::format(R"({{"name":{},"example":{},"default_rule":{},"help":{}}})",
                               QuoteJson(key.name), QuoteJson(ConfigKeySample(key)),
                               QuoteJson(key.default_rule), QuoteJson(ConfigKeyHelp(key))));
  }
  return fmt::format("{{\"file\":{},\"text\":{},\"keys\":[{}]}}\n",
                     QuoteJson(DefaultConfigFile(kind)),
                     QuoteJson(ConfigScaffold(kind, metaservers)), fmt::join(keys, ","));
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

std::string EffectiveConfigJson(ConfigKind kind, const HostConfig& config) {
  std::vector<std::string> members;
  for (const ConfigKey& key : ConfigKeys(kind)) {
    members.push_back(fmt::format(R"({}:{{"value":{},"origin":{}}})", QuoteJson(key.name),
                                  ConfigValueJson(config.value(key.name)),
                                  QuoteJson(ConfigOriginText(config, key))));
  }
  return fmt::format("{{{}}}\n", fmt::join(members, ","));
}

}  // namespace cairn
