#include "cli/repair/scrub_start.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "cli/connection/admin_client.h"
#include "cli/connection/fleet.h"
#include "cli/connection/server_argument.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "cli/repair/diverged_chunks.h"
#include "cli/repair/scrub_text.h"
#include "cli/usage.h"
#include "cli/verb.h"
#include "common/backoff.h"

namespace cairn {

namespace {
constexpr Duration kScrubLook = std::chrono::milliseconds(500);

struct ScrubStartOptions {
  ClusterOptions cluster;
  std::string number_or_host;
  uint32_t server = 0;
  bool wait = false;
  std::optional<int> timeout_s;  // none: until all is read
};

// By server id: which order it will have answered when it is done.
using ScrubOrders = google::protobuf::Map<uint32_t, uint64_t>;

struct ScrubLook {
  bool known = false;  // a leader told
  bool done = true;    // but for servers that are not up
  uint64_t up_servers = 0;
  uint64_t silent_servers = 0;
  uint64_t damaged_chunks = 0;
  uint64_t uncompared_groups = 0;
  bool has_diverged = false;
  bool has_old_server = false;  // It does not compare bytes, or leads and drops the findings.
  bool has_findings = false;  // A server has met bad blocks or differing copies since its start.
  std::string text;
  ProgressStep step{"scrubbing", "bytes"};

  bool IsWell() const {
    return silent_servers == 0 && damaged_chunks == 0 && uncompared_groups == 0 && !has_diverged &&
           !has_old_server;
  }
};

void AddServer(const v1::ChunkserverStatus& server, uint64_t order, ScrubLook& look) {
  const bool scrubbed = IsScrubbed(server, order);
  ++(server.up() ? look.up_servers : look.silent_servers);
  look.done = look.done && (scrubbed || !server.up());
  look.damaged_chunks += server.damaged_chunks();
  v1::ScrubProgress pass = server.scrub();
  look.uncompared_groups += pass.uncompared_groups();
  look.has_diverged = look.has_diverged || server.diverged_chunks() > 0;
  look.has_old_server = look.has_old_server || (server.up() && !pass.has_uncompared_groups());
  // A server that has done the order reports the paced pass that follows it, which begins at 0.
  if (scrubbed) pass.set_done_bytes(pass.total_bytes());
  look.has_findings = look.has_findings || pass.found_blocks() + pass.differing_chunks() > 0;
  if (server.up()) {
    const bool has_begun = scrubbed || pass.running();
    look.step.total += has_begun ? pass.total_bytes() : server.stored_bytes();
    look.step.done += has_begun ? pass.done_bytes() : 0;
  }
  std::string how = ScrubPassText(pass);
  if (!scrubbed && !server.scrub().running()) how = "waits";
  if (!server.up()) how = "offline, will be scrubbed when it returns";
  look.text += fmt::format("{}server {}: {}", look.text.empty() ? "" : "; ", server.server(), how);
}

Result<ScrubLook> LookAtScrub(const ScrubStartOptions& options, const ScrubOrders& orders) {
  ScrubLook look;
  const Result<Fleet> fleet = FetchFleet(options.cluster);
  if (!fleet.has_value() && !IsTransient(fleet.error().code())) {
    return Fail(fleet.error());
  }
  look.known = fleet.has_value() && fleet->led;
  look.text = look.known ? "" : "no leader answers";
  for (const auto& [id, order] : std::map<uint32_t, uint64_t>(orders.begin(), orders.end())) {
    const v1::ChunkserverStatus* server =
        look.known ? FindChunkserver(fleet->status, id) : nullptr;
    if (server != nullptr) AddServer(*server, order, look);  // else it was removed
  }
  return look;
}

std::string ScrubVerdict(const ScrubLook& look) {
  std::vector<std::string> troubles;
  if (look.silent_servers > 0) {
    troubles.push_back(CountText(look.silent_servers, "server is", "servers are") + " offline");
  }
  if (look.damaged_chunks > 0) {
    troubles.push_back(CountText(look.damaged_chunks, "stored chunk is", "stored chunks are") +
                       " still corrupt; 'cairn fsck' lists the files");
  }
  if (look.has_diverged) {
    troubles.emplace_back("the replicas of the files above differ; see 'cairn scrub inspect'");
  }
  if (look.uncompared_groups > 0) {
    troubles.emplace_back("some replicas were not compared; scrub again when all are active");
  }
  if (look.has_old_server) {
    troubles.emplace_back("servers older than 0.4 miss diverged replicas; upgrade and scrub again");
  }
  if (troubles.empty()) troubles.emplace_back("all is well");
  return fmt::format("read {} on {}: {}", FormatBytes(look.step.done),
                     CountText(look.up_servers, "server"), fmt::join(troubles, ", and "));
}

// The leader is always asked, because one of release 0.3 shows no findings in its status.
Result<DivergedChunks> AddDiverged(const ScrubStartOptions& options, ScrubLook& look) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  Result<DivergedChunks> diverged = FetchDiverged(client);
  if (!diverged && diverged.error().code() == ErrorCode::kUnimplemented) {
    look.has_old_server = true;
    return DivergedChunks();
  }
  RETURN_IF_ERROR(diverged);
  if (options.server == 0 && !diverged->chunks.empty()) look.has_diverged = true;
  if (!look.has_diverged) return DivergedChunks();
  return diverged;
}

Result<ExitCode> TellScrubbed(const ScrubStartOptions& options, ScrubLook look,
                              const Console& console) {
  ASSIGN_OR_RETURN(const DivergedChunks diverged, AddDiverged(options, look));
  if (look.has_old_server && options.cluster.json) {
    console.err << "cairn: servers older than 0.4 do not find diverged replicas\n";
  }
  if (options.cluster.json) {
    PrintJson({{"done", look.silent_servers == 0 && !look.has_old_server},
               {"damaged_chunks", look.damaged_chunks},
               {"uncompared_groups", look.uncompared_groups},
               {"diverged", DivergedJson(diverged)}},
              console);
  } else {
    if (look.has_findings || !look.IsWell()) console.out << look.text << "\n";
    PrintDiverged(diverged, console);
    console.out << ScrubVerdict(look) << "\n";
  }
  return look.IsWell() ? ExitCode::kOk : ExitCode::kPartial;
}

Result<ExitCode> AwaitScrub(const ScrubStartOptions& options, const ScrubOrders& orders,
                            const Console& console) {
  const Deadline deadline =
      options.timeout_s ? Deadline::After(std::chrono::seconds(*options.timeout_s))
                        : Deadline::After(std::chrono::years(10));
  const Interruption interruption;
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  ProgressStep step = ScrubLook().step;  // Without a leader, the last figures stay.
  do {
    ASSIGN_OR_RETURN(const ScrubLook look, LookAtScrub(options, orders));
    if (look.known && look.done) {
      progress.Clear();
      return TellScrubbed(options, look, console);
    }
    if (look.known) step = look.step;
    step.what = look.known ? look.step.what : look.text;
    progress.Show(step);
    if (deadline.Passed()) {
      return Fail(ErrorCode::kDeadlineExceeded, "{}; the scrub continues", look.text);
    }
    if (!console.out.good()) return ExitCode::kFailed;  // nobody reads on
  } while (!interruption.Rest(std::min(kScrubLook, deadline.Left())));
  return Fail(ErrorCode::kCancelled, "interrupted; the scrub continues");
}

std::string OrderedText(uint32_t server) {
  if (server == 0) return "scrub started on all servers";
  return fmt::format("scrub started on server {}", server);
}

Result<ExitCode> StartScrub(const ScrubStartOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::StartScrubRequest request;
  request.set_server(options.server);
  v1::StartScrubResponse response;
  RETURN_IF_ERROR(client.CallLeader("StartScrub", request, response, Deadline::After(kChangeTime)));
  if (options.wait) return AwaitScrub(options, response.orders(), console);
  if (options.cluster.json) {
    PrintJsonOf(response, console);
  } else {
    console.out << OrderedText(options.server) << "\n";
  }
  return ExitCode::kOk;
}
}  // namespace

Result<ExitCode> ScrubAllDisks(const ClusterOptions& cluster, const Console& console) {
  ScrubStartOptions options;
  options.cluster = cluster;
  options.wait = true;
  return StartScrub(options, console);
}

void AddScrubStartVerb(CLI::App& scrub, Action& chosen) {
  CLI::App& verb =
      *scrub.add_subcommand("start", "Verify all stored data now, subject to the repair throttle");
  auto options = std::make_shared<ScrubStartOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("--server", options->number_or_host, "Only this chunkserver, by number or host")
      ->type_name("SERVER")
      ->check(ServerNumberOrHost());
  CLI::Option* wait = verb.add_flag("--wait", options->wait,
                                    "Wait for the scrub to finish; exit 7 if problems remain");
  verb.add_option("--timeout", options->timeout_s, "Maximum seconds to wait (default: no limit)")
      ->transform(DurationAsNumber())
      ->needs(wait)
      ->check(CLI::Range(1, 31536000));
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) -> Result<ExitCode> {
      ASSIGN_OR_RETURN(options->server,
                       ResolveChunkserver(options->cluster, options->number_or_host));
      return StartScrub(*options, console);
    };
  });
}

}  // namespace cairn
