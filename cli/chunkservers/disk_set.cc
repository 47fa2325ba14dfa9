// `cairn disk set` corrects the class of a disk.
#include "cli/chunkservers/chunkservers.h"
#include "cli/connection/class_options.h"
#include "cli/verb.h"

namespace cairn {
namespace {

struct DiskSetOptions {
  ClusterOptions cluster;
  DiskTarget target;
  ClassOptions disk_class;
};

Result<ExitCode> SetDiskClass(const DiskSetOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  RETURN_IF_ERROR(CheckClusterHasClasses(client));
  v1::SetServerRequest request;
  options.disk_class.AddTo(request);
  return ChangeServer(options.cluster, options.target, request, "has class " + request.disk_class(),
                      console);
}

}  // namespace

void AddDiskSetVerb(CLI::App& disk, Action& chosen) {
  CLI::App& verb = *disk.add_subcommand("set", "Set the class of a disk");
  auto options = std::make_shared<DiskSetOptions>();
  AddClusterOptions(verb, options->cluster);
  AddDiskArgument(verb, options->target);
  AddClassOptions(verb, options->disk_class, /*allows_any=*/false)->required();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return SetDiskClass(*options, console); };
  });
}

}  // namespace cairn
