#include "cli/verb.h"

namespace cairn {

void AddClusterOptions(CLI::App& verb, ClusterOptions& options) {
  verb.add_option("--dir", options.directory,
                  "Use the dev cluster in this directory; the default dev cluster is used if "
                  "--cluster, $CAIRN_CLUSTER and /etc/cairn/client.toml specify no cluster");
  verb.add_option("--cluster", options.cluster,
                  "Connect to these metaservers: HOST[:PORT],... (gRPC)");
  verb.add_option("--tls-dir", options.tls_directory,
                  "Directory containing ca.crt, admin.crt and admin.key");
  verb.add_flag("--json", options.json, "Print JSON");
}

void AddDevDirectoryOption(CLI::App& verb, std::string& directory) {
  verb.add_option("--dir", directory,
                  "Dev cluster directory (default ~/.local/state/cairn/dev, or "
                  "$XDG_STATE_HOME/cairn/dev if that variable is set)");
}

void AddHumanReadableFlag(CLI::App& verb) {
  // This is a copy, because the old flag is destroyed before the new one is made.
  const std::string description = verb.get_help_ptr()->get_description();
  verb.set_help_flag("--help", description);
  verb.add_flag("-h,--human-readable")->description("Ignored; sizes are always printed with units");
}

CLI::Option* AddTextOption(CLI::App& verb, const std::string& name,
                           std::optional<std::string>& value, const std::string& description) {
  const auto set = [&value](const std::string& text) { value = text; };
  return verb.add_option_function<std::string>(name, set, description);
}

}  // namespace cairn
