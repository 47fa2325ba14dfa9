#include "cli/chunkservers/remove_disks.h"
#include "cli/verb.h"

namespace cairn {

void AddDiskRemoveVerb(CLI::App& disk, Action& chosen) {
  CLI::App& verb = *disk.add_subcommand(
      "remove", "Remove a disk from the cluster, unless it holds needed replicas");
  auto removal = std::make_shared<Removal>();
  AddClusterOptions(verb, removal->cluster);
  AddDiskArgument(verb, removal->target);
  AddRemovalOptions(verb, *removal);
  removal->hint = "remove it from chunkserver.toml, unless a new disk has its path";
  verb.callback([&chosen, removal] {
    chosen = [removal](const Console& console) { return RemoveDisks(*removal, console); };
  });
}

}  // namespace cairn
