// The command line of the metaserver and the chunkserver: --config, --export, --version and --help.
#pragma once

#include <optional>
#include <span>
#include <string>

namespace cairn {

struct ServerCommandLine {
  // Empty if the default file is meant.
  std::string config_file;
  // A metaserver is to write a backup of this directory instead of serving, unless it is empty.
  std::string export_directory;
  // Set if the server must not start, because help, the version or an error was printed.
  std::optional<int> exit_code;
};

// `server` is "metaserver" or "chunkserver". `words` are the arguments of main().
ServerCommandLine ParseServerCommandLine(const std::string& server, const std::string& description,
                                         std::span<const char* const> words);

}  // namespace cairn
