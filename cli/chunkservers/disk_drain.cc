#include "cli/chunkservers/drain.h"
#include "cli/verb.h"

namespace cairn {

void AddDiskDrainVerb(CLI::App& disk, Action& chosen) {
  CLI::App& verb =
      *disk.add_subcommand("drain", "Move all replicas off a disk; cancel with 'undrain'");
  auto options = std::make_shared<DrainOptions>();
  AddDrainOptions(verb, *options);
  AddDiskArgument(verb, options->target);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Drain(*options, console); };
  });
}

}  // namespace cairn
