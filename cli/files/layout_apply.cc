#include "cli/files/layout_apply.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "cli/connection/class_options.h"
#include "cli/files/each_path.h"
#include "cli/files/local_file.h"
#include "cli/verb.h"

namespace cairn {
namespace {

struct LayoutApplyOptions {
  ClusterOptions cluster;
  std::string path;
  std::vector<std::string> more_paths;
  LayoutApplyFlags flags;
  bool recursive = false;
  bool wait = false;
  std::optional<uint32_t> timeout_s;
};

// A path whose moves have been ordered.
struct AppliedPath {
  std::string path;
  uint64_t inode = 0;
  AdminClient client;
  Json answer;
};

Result<AppliedPath> StartApplying(const LayoutApplyOptions& options,
                                  const Interruption& interruption, const Console& console) {
  ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(options.path));
  if (!S_ISREG(file.mode) && !S_ISDIR(file.mode)) {
    return Fail(ErrorCode::kInvalidArgument, "{} is neither a regular file nor a directory",
                options.path);
  }
  ClusterOptions cluster = options.cluster;
  UseClusterOf(file, cluster);
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(cluster));
  RETURN_IF_ERROR(CheckClusterHasClasses(client));
  LayoutWalker walker(client, file.inode, options.recursive, interruption, console, cluster.json);
  ASSIGN_OR_RETURN(Json answer, ApplyLayoutToPath(walker, options.path, options.flags, console));
  return AppliedPath{options.path, file.inode, std::move(client), std::move(answer)};
}

std::string DescribeSettledPath(const v1::ApplyLayoutResponse& walk) {
  std::vector<std::string> rests;
  if (walk.shared_files() > 0) {
    rests.push_back("shared data of " + CountText(walk.shared_files(), "file") +
                    " stays in its pool");
  }
  if (walk.damaged_files() > 0) {
    rests.push_back("data of " + CountText(walk.damaged_files(), "file") +
                    " is lost (see 'cairn health')");
  }
  if (rests.empty()) return "all moves are complete";
  return fmt::format("the moves have ended, but {}", fmt::join(rests, ", and "));
}

// Returns whether all data has moved, and none of it is lost.
Result<bool> AwaitAppliedPaths(std::vector<AppliedPath>& paths, const LayoutApplyOptions& options,
                               const Interruption& interruption, const Console& console) {
  const Deadline deadline = options.timeout_s
                                ? Deadline::After(std::chrono::seconds(*options.timeout_s))
                                : Deadline::After(std::chrono::years(10));
  bool is_complete = true;
  for (AppliedPath& each : paths) {
    console.out.flush();
    LayoutWalker walker(each.client, each.inode, options.recursive, interruption, console,
                        options.cluster.json);
    const Result<v1::ApplyLayoutResponse> walk = walker.AwaitMoves(deadline);
    if (!walk) return Fail(walk.error().code(), "{}: {}", each.path, walk.error().message());
    is_complete &= walk->shared_files() == 0 && walk->damaged_files() == 0;
    if (options.cluster.json) {
      each.answer["is_settled"] = true;
      each.answer["shared_files"] = std::to_string(walk->shared_files());
      each.answer["damaged_files"] = std::to_string(walk->damaged_files());
      PrintJson(each.answer, console);
    } else {
      console.out << WithoutControls(each.path) << ": " << DescribeSettledPath(*walk) << "\n";
    }
  }
  return is_complete;
}

// The moves of all paths are ordered before any is awaited.
Result<ExitCode> RunLayoutApply(LayoutApplyOptions options, const Console& console) {
  options.flags.json = options.cluster.json;
  const Interruption interruption;
  std::vector<AppliedPath> awaited;
  const auto start = [&]() -> Result<ExitCode> {
    ASSIGN_OR_RETURN(AppliedPath applied, StartApplying(options, interruption, console));
    if (options.wait) {
      awaited.push_back(std::move(applied));
    } else if (options.cluster.json) {
      PrintJson(applied.answer, console);
    }
    return ExitCode::kOk;
  };
  ASSIGN_OR_RETURN(const ExitCode code, RunOnEachPath(options.path, options.more_paths,
                                                      options.cluster.json, console, start));
  ASSIGN_OR_RETURN(const bool is_complete,
                   AwaitAppliedPaths(awaited, options, interruption, console));
  return is_complete || code != ExitCode::kOk ? code : ExitCode::kPartial;
}

}  // namespace

Result<Json> ApplyLayoutToPath(LayoutWalker& walker, const std::string& path,
                               const LayoutApplyFlags& flags, const Console& console) {
  ASSIGN_OR_RETURN(const LayoutPlan plan, walker.FetchPlan());
  if (!flags.json) PrintLayoutPlan(path, plan, console);
  Json answer = LayoutPlanJson(path, plan);
  answer["is_dry_run"] = flags.is_dry_run;
  answer["is_settled"] = plan.walk.unsettled_files() == 0;
  answer["refusals"] = Json::array();
  for (const Status& check :
       {flags.less_safe ? OkStatus() : CheckPlanTolerance(plan), CheckPlanSpace(plan)}) {
    if (check.ok()) continue;
    if (!flags.is_dry_run) return Fail(check);
    answer["refusals"].push_back(check.message());
    if (!flags.json) console.out << "would be refused: " << check.message() << "\n";
  }
  if (flags.is_dry_run) {
    if (!flags.json) console.out << "dry run: nothing was changed\n";
    return answer;
  }
  console.out.flush();
  // Files without data to move still have to learn their new layout.
  RETURN_IF_ERROR(walker.OrderMoves());
  if (!flags.json && !plan.walk.transfers().empty()) {
    console.out << (plan.status.is_paused()
                        ? "the data moves after 'cairn layout resume', because moves are paused\n"
                        : "the data moves in the background (see 'cairn layout status')\n");
  }
  return answer;
}

void AddLayoutApplyVerb(CLI::App& layout, Action& chosen) {
  CLI::App& verb =
      *layout.add_subcommand("apply", "Move existing files to the layout of their directory");
  verb.footer(
      "Files stay readable and writable while they move. The command is refused if the data would\n"
      "not fit, or would survive fewer failures than it does now.");
  auto options = std::make_shared<LayoutApplyOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("path", options->path, "File or directory on a Cairn mount")->required();
  verb.add_option("more", options->more_paths, "Additional paths");
  verb.add_flag("-R,--recursive", options->recursive, "Include the files in all subdirectories");
  CLI::Option* dry_run = verb.add_flag("--dry-run", options->flags.is_dry_run,
                                       "Show what would move, and change nothing");
  verb.add_flag("--less-safe", options->flags.less_safe,
                "Allow moves that lower the fault tolerance");
  CLI::Option* wait =
      verb.add_flag("--wait", options->wait, "Show progress and wait until the data has moved")
          ->excludes(dry_run);
  verb.add_option("--timeout", options->timeout_s, "Seconds to wait (default: no limit)")
      ->transform(DurationAsNumber())
      ->needs(wait)
      ->check(CLI::Range(1, 31536000));
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunLayoutApply(*options, console); };
  });
}

}  // namespace cairn
