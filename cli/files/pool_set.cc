#include <algorithm>

#include "cli/connection/admin_client.h"
#include "cli/connection/class_options.h"
#include "cli/files/pool_progress.h"
#include "cli/repair/scrub_start.h"
#include "cli/usage.h"
#include "cli/verb.h"

namespace cairn {

namespace {
struct PoolOptions {
  ClusterOptions cluster;
  uint32_t pool = 0;
  uint32_t min_active = 0;
  uint32_t copies = 0;
  ClassOptions disk_class;
  bool skips_scrub = false;
  bool wait = false;
  std::optional<uint32_t> timeout_s;

  bool moves_data() const { return copies != 0 || disk_class.word; }
};

std::string DescribePoolChange(const PoolOptions& options) {
  if (!options.moves_data()) return fmt::format("min active is {}", options.min_active);
  std::vector<std::string> parts;
  if (options.copies != 0) parts.push_back(CopiesText(options.copies));
  if (options.disk_class.word) parts.push_back("class " + *options.disk_class.word);
  return fmt::format("{} has {}; {}",
                     options.pool == 0 ? "the default pool" : fmt::format("pool {}", options.pool),
                     fmt::join(parts, " and "),
                     options.wait ? "all its data has followed"
                                  : "its data follows in the background (see 'cairn pool ls')");
}

// Surplus copies are dropped unread, and one of them may be the only intact one.
Status ScrubBeforeDropping(AdminClient& client, const PoolOptions& options,
                           const Console& console) {
  if (options.copies == 0 || !options.disk_class.less_safe || options.skips_scrub)
    return OkStatus();
  v1::GetStatusResponse status;
  RETURN_IF_ERROR(
      client.CallLeader("GetStatus", v1::GetStatusRequest(), status, Deadline::After(kChangeTime)));
  const auto pool = std::ranges::find_if(status.pools(), [&](const v1::Pool& each) {
    return options.pool == 0 || each.id() == options.pool;
  });
  if (pool == status.pools().end() || pool->copies() <= options.copies) return OkStatus();
  if (!options.cluster.json)
    console.err << "cairn: scrubbing all disks before copies are dropped (--no-scrub skips that)\n";
  const Console errors{console.err, console.err, false, console.err_is_terminal};
  const Result<ExitCode> scrubbed = ScrubAllDisks(options.cluster, errors);
  if (scrubbed && *scrubbed == ExitCode::kOk) return OkStatus();
  if (!scrubbed)
    return {scrubbed.error().code(), scrubbed.error().message() + "; the pool is unchanged"};
  return {ErrorCode::kNotEmpty,
          "the scrub is incomplete or has found problems, so the pool is unchanged"};
}

Result<ExitCode> SetPool(const PoolOptions& options, const Console& console) {
  if (!options.moves_data() && options.min_active == 0)
    return Fail(ErrorCode::kInvalidArgument, "specify --copies, --class or --min-active");
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  if (options.moves_data() || options.wait) RETURN_IF_ERROR(CheckClusterHasClasses(client));
  RETURN_IF_ERROR(ScrubBeforeDropping(client, options, console));
  v1::SetPoolRequest request;
  request.set_pool(options.pool);
  request.set_min_active(options.min_active);
  if (options.copies != 0) request.set_copies(options.copies);
  options.disk_class.AddTo(request);
  v1::SetPoolResponse response;
  RETURN_IF_ERROR(client.CallLeader("SetPool", request, response, Deadline::After(kChangeTime)));
  if (options.wait) {
    RETURN_IF_ERROR(
        AwaitPool(client, options.pool, options.timeout_s, console, options.cluster.json));
  }
  if (options.cluster.json) {
    PrintJsonOf(request, console);
  } else {
    console.out << DescribePoolChange(options) << "\n";
  }
  return ExitCode::kOk;
}
}  // namespace

void AddPoolSetVerb(CLI::App& pool, Action& chosen) {
  CLI::App& verb = *pool.add_subcommand("set", "Change the settings of a pool");
  auto options = std::make_shared<PoolOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("--pool", options->pool, "Pool ID (default: the default pool)");
  verb.add_option("--copies", options->copies, "Number of copies, also of existing files")
      ->check(CLI::Range(1, 16));
  AddClassOptions(verb, options->disk_class, /*allows_any=*/true);
  verb.add_option("--min-active", options->min_active,
                  "Minimum number of active copies for a placement group to accept writes")
      ->check(CLI::Range(1, 16));
  verb.add_flag("--no-scrub", options->skips_scrub, "Drop copies without verifying the others");
  CLI::Option* wait =
      verb.add_flag("--wait", options->wait, "Show progress and wait until the data has moved");
  verb.add_option("--timeout", options->timeout_s, "Seconds to wait (default: no limit)")
      ->transform(DurationAsNumber())
      ->needs(wait)
      ->check(CLI::Range(1, 31536000));
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return SetPool(*options, console); };
  });
}

}  // namespace cairn
