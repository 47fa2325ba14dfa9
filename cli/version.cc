#include <nlohmann/json.hpp>

#include "cli/verb.h"

namespace cairn {

void AddVersionVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("version", "Print the version");
  auto json = std::make_shared<bool>(false);
  verb.add_flag("--json", *json, "Print JSON");
  verb.callback([&chosen, json] {
    chosen = [json](const Console& console) -> Result<ExitCode> {
      if (*json) {
        PrintJson({{"version", CAIRN_VERSION}}, console);
      } else {
        console.out << "cairn " << CAIRN_VERSION << "\n";
      }
      return ExitCode::kOk;
    };
  });
}

}  // namespace cairn
