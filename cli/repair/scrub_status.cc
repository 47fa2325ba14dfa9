#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/connection/fleet.h"
#include "cli/repair/scrub_text.h"
#include "cli/verb.h"

namespace cairn {

namespace {
void PrintScrubs(const Fleet& fleet, const Console& console) {
  Table table({"SERVER", "PASS", "READ", "FOUND", "MENDED", "LOST", "MADE EQUAL",
               "LAST WHOLE PASS"});
  for (const auto& server : fleet.status.chunkservers()) {
    const v1::ScrubProgress& scrub = server.scrub();
    const auto heard = [&fleet](std::string text) { return fleet.led ? std::move(text) : "?"; };
    v1::ScrubProgress pass;
    pass.set_total_bytes(scrub.total_bytes());
    pass.set_done_bytes(scrub.done_bytes());
    // The last word of a server that is not heard says nothing about its pass now.
    const char* kind = scrub.running() ? "ordered" : "paced";
    table.Add({std::to_string(server.server()), heard(server.up() ? kind : "down"),
               heard(server.up() ? ScrubPassText(pass) : "-"),
               heard(std::to_string(scrub.found_blocks())),
               heard(std::to_string(scrub.mended_blocks())),
               heard(std::to_string(server.damaged_chunks())),
               heard(std::to_string(scrub.differing_chunks())), heard(ScrubAgeText(scrub))},
              server.damaged_chunks() > 0 ? Colour::kBad : Colour::kNone);
  }
  table.Print(console);
  const auto& servers = fleet.status.chunkservers();
  const auto has_diverged = [](const auto& server) { return server.diverged_chunks() > 0; };
  if (std::any_of(servers.begin(), servers.end(), has_diverged)) {
    console.out << "the replicas of some files differ; 'cairn scrub diverged' lists them\n";
  }
}

Result<ExitCode> ShowScrubs(const ClusterOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const Fleet fleet, FetchFleet(options));
  if (!options.json) {
    PrintScrubs(fleet, console);
    return ExitCode::kOk;
  }
  Json servers = Json::array();
  for (const auto& server : fleet.status.chunkservers()) {
    servers.push_back({{"server", server.server()},
                       {"damaged_chunks", server.damaged_chunks()},
                       {"diverged_chunks", server.diverged_chunks()},
                       {"scrub", ToJson(server.scrub())},
                       {"up", server.up()}});
  }
  PrintJson({{"from_leader", fleet.led}, {"servers", servers}}, console);
  return ExitCode::kOk;
}
}  // namespace

void AddScrubStatusVerb(CLI::App& scrub, Action& chosen) {
  CLI::App& verb =
      *scrub.add_subcommand("status", "Show each chunkserver's scrub progress and findings");
  auto options = std::make_shared<ClusterOptions>();
  AddClusterOptions(verb, *options);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ShowScrubs(*options, console); };
  });
}

}  // namespace cairn
