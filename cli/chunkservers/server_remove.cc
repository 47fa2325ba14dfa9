#include "cli/chunkservers/remove_disks.h"
#include "cli/connection/server_argument.h"
#include "cli/verb.h"

namespace cairn {

void AddServerRemoveVerb(CLI::App& server, Action& chosen) {
  CLI::App& verb = *server.add_subcommand(
      "remove", "Remove a chunkserver from the cluster, unless it holds needed replicas");
  auto removal = std::make_shared<Removal>();
  AddClusterOptions(verb, removal->cluster);
  AddServerArgument(verb, removal->target);
  AddRemovalOptions(verb, *removal);
  removal->hint = "you can now stop its process";
  verb.callback([&chosen, removal] {
    chosen = [removal](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(removal->target.id,
                       ResolveChunkserver(removal->cluster, removal->target.argument));
      return RemoveDisks(*removal, console);
    };
  });
}

}  // namespace cairn
