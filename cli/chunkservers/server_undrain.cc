#include "cli/chunkservers/chunkservers.h"
#include "cli/connection/server_argument.h"
#include "cli/verb.h"

namespace cairn {

void AddServerUndrainVerb(CLI::App& server, Action& chosen) {
  CLI::App& verb = *server.add_subcommand(
      "undrain", "Return a chunkserver to service after a drain or maintenance");
  auto options = std::make_shared<ClusterOptions>();
  auto target = std::make_shared<DiskTarget>();
  AddClusterOptions(verb, *options);
  AddServerArgument(verb, *target);
  verb.callback([&chosen, options, target] {
    chosen = [options, target](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(target->id, ResolveChunkserver(*options, target->argument));
      return ChangeServer(*options, *target, BackInService(), "is in service", console);
    };
  });
}

}  // namespace cairn
