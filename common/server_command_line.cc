#include "common/server_command_line.h"

#include <CLI/CLI.hpp>

namespace cairn {

ServerCommandLine ParseServerCommandLine(const std::string& server, const std::string& description,
                                         std::span<const char* const> words) {
  ServerCommandLine line;
  CLI::App app(description);
  app.add_option("--config", line.config_file,
                 "Read this configuration file instead of /etc/cairn/" + server + ".toml")
      ->type_name("FILE")
      ->check(
          [](const std::string& file) { return file.empty() ? "the path must not be empty" : ""; });
  if (server == "metaserver") {
    app.add_option("--export", line.export_directory,
                   "Export the metadata in this data directory to standard output, for 'cairn meta "
                   "rebuild'")
        ->type_name("DIRECTORY")
        ->check([](const std::string& name) {
          return name.empty() ? "the path must not be empty" : "";
        });
  }
  app.set_version_flag("--version", "cairn-" + server + " " CAIRN_VERSION);
  try {
    app.parse(static_cast<int>(words.size()), words.data());
  } catch (const CLI::ParseError& error) {
    line.exit_code = app.exit(error);
  }
  return line;
}

}  // namespace cairn
