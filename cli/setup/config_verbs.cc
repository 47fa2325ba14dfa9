// cairn config scaffold | check | show. They read this host's files and contact no server.
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/setup/config_mistakes.h"
#include "cli/setup/config_texts.h"
#include "cli/verb.h"

namespace cairn {
namespace {

struct ConfigVerbOptions {
  std::string kind;
  std::string file;
  std::optional<std::string> metaservers;
  bool origin = false;
  bool json = false;
};

using ConfigVerb = Result<ExitCode> (*)(const ConfigVerbOptions&, const Console&);

// Without a KIND argument the name of the file decides.
Result<ConfigKind> ChosenConfigKind(const ConfigVerbOptions& options) {
  const std::optional<ConfigKind> kind = ParseConfigKind(
      options.kind.empty() ? std::filesystem::path(options.file).stem().string() : options.kind);
  if (kind.has_value()) return *kind;
  return Fail(ErrorCode::kInvalidArgument,
              "specify the configuration type of {}: metaserver, chunkserver or client",
              options.file);
}

Result<ExitCode> ScaffoldConfig(const ConfigVerbOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const ConfigKind kind, ChosenConfigKind(options));
  std::vector<std::string> metaservers;
  if (options.metaservers.has_value()) {
    if (kind == ConfigKind::kMetaserver) {
      return Fail(ErrorCode::kInvalidArgument,
                  "omit --metaservers: a metaserver gets its peers from 'cairn cluster init'");
    }
    ASSIGN_OR_RETURN(const std::vector<Address> addresses,
                     ParseAddresses(*options.metaservers, kMetaserverGrpcPort));
    for (const Address& address : addresses) {
      if (!address.unix_path.empty()) {
        return Fail(ErrorCode::kInvalidArgument,
                    "--metaservers: {} is a socket; specify HOST[:PORT]", address.ToString());
      }
      std::string& text = metaservers.emplace_back(address.ToString());
      if (address.port == kMetaserverGrpcPort) text.resize(text.rfind(':'));
    }
  }
  if (options.json) {
    PrintJson(ConfigScaffoldJson(kind, metaservers), console);
  } else {
    console.out << ConfigScaffold(kind, metaservers);
  }
  return ExitCode::kOk;
}

Status CheckConfigFile(ConfigKind kind, const std::string& file) {
  ASSIGN_OR_RETURN(const HostConfig config, HostConfig::Load(kind, file));
  if (kind != ConfigKind::kMetaserver) RETURN_IF_ERROR(config.Metaservers());
  return CheckForMistakes(kind, config);
}

Result<ExitCode> CheckConfig(const ConfigVerbOptions& options, const Console& console) {
  std::vector<ConfigKind> kinds(kConfigKinds.begin(), kConfigKinds.end());
  const bool named = !options.kind.empty() || !options.file.empty();
  if (named) {
    ASSIGN_OR_RETURN(const ConfigKind kind, ChosenConfigKind(options));
    kinds = std::vector{kind};
  }
  std::string text;
  Json files = Json::array();
  for (const ConfigKind kind : kinds) {
    const std::string file = options.file.empty() ? DefaultConfigFile(kind) : options.file;
    const bool exists = !IsConfigAbsent(file);
    // A host need not run every kind of program.
    if (named || exists) RETURN_IF_ERROR(CheckConfigFile(kind, options.file));
    text += fmt::format("{}: {}\n", file, exists ? "ok" : "no file, the defaults apply");
    files.push_back({{"kind", ConfigKindName(kind)}, {"file", file}, {"exists", exists}});
  }
  if (options.json) {
    PrintJson({{"files", files}}, console);
  } else {
    console.out << text;
  }
  return ExitCode::kOk;
}

Result<ExitCode> ShowConfig(const ConfigVerbOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const ConfigKind kind, ChosenConfigKind(options));
  // Verbs look for certificates beside the client.toml that they read.
  std::string directory = kConfigDirectory;
  if (kind == ConfigKind::kClient && !options.file.empty()) {
    directory = std::filesystem::absolute(options.file).parent_path().string();
  }
  ASSIGN_OR_RETURN(const HostConfig config, HostConfig::Load(kind, options.file, directory));
  if (options.json) {
    PrintJson(EffectiveConfigJson(kind, config), console);
  } else {
    console.out << EffectiveConfigText(kind, config, options.origin);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddConfigVerbs(CLI::App& app, Action& chosen) {
  CLI::App& config =
      *app.add_subcommand("config", "Generate, validate and show this host's configuration");
  config.require_subcommand(1);
  const auto options = std::make_shared<ConfigVerbOptions>();
  const auto add = [&](const char* name, const char* help, ConfigVerb run) -> CLI::App& {
    CLI::App& verb = *config.add_subcommand(name, help);
    verb.add_option("kind", options->kind, "Configuration type: metaserver, chunkserver or client")
        ->check(CLI::IsMember({"metaserver", "chunkserver", "client"}))
        ->required();
    verb.add_flag("--json", options->json, "Print JSON");
    verb.callback([&chosen, options, run] {
      chosen = [options, run](const Console& console) { return run(*options, console); };
    });
    return verb;
  };

  CLI::App& scaffold =
      add("scaffold", "Print a configuration template that documents every key", ScaffoldConfig);
  scaffold.add_option_function<std::string>(
      "--metaservers", [options](const std::string& text) { options->metaservers = text; },
      "Set the 'metaservers' key: HOST[:PORT],...");

  CLI::App& check =
      add("check", "Validate one configuration file, or all in /etc/cairn", CheckConfig);
  check.get_option("kind")->required(false);
  check.add_option("--file", options->file, "Check this file, not the one in /etc/cairn");

  CLI::App& show = add("show", "Print the effective configuration", ShowConfig);
  show.add_option("--file", options->file, "Read this file, not the one in /etc/cairn");
  show.add_flag("--origin", options->origin, "Show the file and line that each value comes from");
}

}  // namespace cairn
