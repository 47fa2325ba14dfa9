// cairn scrub diverged

#include <memory>
#include <nlohmann/json.hpp>

#include "cli/repair/diverged_chunks.h"
#include "cli/verb.h"

namespace cairn {
namespace {

Result<ExitCode> ShowDiverged(const ClusterOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options));
  ASSIGN_OR_RETURN(const DivergedChunks diverged, FetchDiverged(client));
  if (options.json) {
    PrintJson({{"diverged", DivergedJson(diverged)}, {"complete", diverged.is_complete}}, console);
  } else if (diverged.chunks.empty()) {
    console.out << "no diverged replicas have been found\n";
  } else {
    PrintDiverged(diverged, console);
  }
  return ReportCompleteness(diverged, console);
}

}  // namespace

void AddScrubDivergedVerb(CLI::App& scrub, Action& chosen) {
  CLI::App& verb = *scrub.add_subcommand("diverged", "List the files whose replicas differ");
  auto options = std::make_shared<ClusterOptions>();
  AddClusterOptions(verb, *options);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ShowDiverged(*options, console); };
  });
}

}  // namespace cairn
