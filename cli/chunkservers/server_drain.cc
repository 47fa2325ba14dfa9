#include "cli/chunkservers/drain.h"
#include "cli/connection/server_argument.h"
#include "cli/verb.h"

namespace cairn {

void AddServerDrainVerb(CLI::App& server, Action& chosen) {
  CLI::App& verb =
      *server.add_subcommand("drain", "Move all replicas off a chunkserver; cancel with 'undrain'");
  auto options = std::make_shared<DrainOptions>();
  AddDrainOptions(verb, *options);
  AddServerArgument(verb, options->target);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(options->target.id,
                       ResolveChunkserver(options->cluster, options->target.argument));
      return Drain(*options, console);
    };
  });
}

}  // namespace cairn
