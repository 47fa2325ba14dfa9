// `cairn du` reads the sums that the metaservers keep. Without those, it has the leader add the
// tree up, which needs no call for each file.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/container/flat_hash_set.h"
#include "cli/connection/admin_client.h"
#include "cli/files/each_path.h"
#include "cli/files/kept_sums.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr Duration kTreePageTime = std::chrono::seconds(60);

struct DuOptions {
  ClusterOptions cluster;
  std::string path = ".";
  std::vector<std::string> more_paths;
  bool summarize = false;
  bool allocated = false;
  bool walk = false;
  bool users = false;
  bool groups = false;
};

struct TreeSize {
  uint64_t bytes = 0;
  uint64_t files = 0;
  uint64_t directories = 0;
  std::optional<uint64_t> allocated_bytes = std::nullopt;  // A walk does not tell them.

  static TreeSize From(const v1::Sums& sums) {
    return {sums.bytes(), sums.files(), sums.directories(), sums.allocated_bytes()};
  }
  uint64_t Shown(bool allocated) const { return allocated ? allocated_bytes.value_or(0) : bytes; }
  void Add(const TreeSize& other) {
    bytes += other.bytes;
    files += other.files;
    directories += other.directories;
  }
  std::vector<std::string> Row(const std::string& path, bool allocated) const {
    return {FormatBytes(Shown(allocated)), std::to_string(files), std::to_string(directories),
            Printable(path)};
  }
  Json JsonFields(const std::string& path) const {
    Json fields = {{"path", Printable(path)},
                   {"bytes", std::to_string(bytes)},
                   {"files", std::to_string(files)},
                   {"directories", std::to_string(directories)}};
    if (allocated_bytes) fields["allocated_bytes"] = std::to_string(*allocated_bytes);
    return fields;
  }
};

struct TreeSizes {
  TreeSize total{.directories = 1};
  std::map<std::string, TreeSize> subdirectories;
  absl::flat_hash_set<uint64_t> linked;  // These files have several names, and were counted.

  void Add(const v1::SumTreeResponse::Branch& branch) {
    TreeSize size{branch.bytes(), branch.files(), branch.directories()};
    for (const auto& file : branch.linked()) {
      if (linked.insert(file.inode()).second) size.Add({.bytes = file.bytes(), .files = 1});
    }
    total.Add(size);
    if (!branch.name().empty()) subdirectories[branch.name()].Add(size);
  }
};

Result<TreeSizes> FetchTreeSizes(const DuOptions& options, uint64_t top, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  const Interruption interruption;
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  TreeSizes sizes;
  std::optional<uint64_t> inodes;  // The tree holds at most all inodes of the cluster.
  v1::SumTreeRequest request;
  request.add_stack()->set_directory(top);
  while (true) {
    if (interruption.Rest(Duration::zero())) return Fail(ErrorCode::kCancelled, "interrupted");
    v1::SumTreeResponse page;
    RETURN_IF_ERROR(client.CallLeader("SumTree", request, page, Deadline::After(kTreePageTime),
                                      kTreePageTime / 2));
    for (const auto& branch : page.branches()) sizes.Add(branch);
    *request.mutable_stack() = page.stack();
    if (page.stack().empty()) break;
    if (!inodes) inodes = FetchInodeCount(client);
    progress.Show({"counting", "inodes", sizes.total.files + sizes.total.directories, *inodes,
                   /*may_end_early=*/true});
  }
  return sizes;
}

void ReportTreeSizes(const DuOptions& options, const TreeSizes& sizes, Table& table,
                     const Console& console) {
  std::vector<std::pair<std::string, TreeSize>> rows;
  if (!options.summarize) rows.assign(sizes.subdirectories.begin(), sizes.subdirectories.end());
  std::stable_sort(rows.begin(), rows.end(), [&](const auto& a, const auto& b) {
    return a.second.Shown(options.allocated) > b.second.Shown(options.allocated);
  });
  const std::string prefix = options.path.ends_with('/') ? options.path : options.path + "/";
  Json subdirectories = Json::array();
  for (const auto& [name, size] : rows) {
    table.Add(size.Row(prefix + name, options.allocated));
    subdirectories.push_back(size.JsonFields(prefix + name));
  }
  table.Add(sizes.total.Row(options.path, options.allocated));
  if (!options.cluster.json) return;
  Json tree = sizes.total.JsonFields(options.path);
  tree["subdirectories"] = subdirectories;
  PrintJson(tree, console);
}

Result<TreeSizes> FetchKeptSizes(const DuOptions& options, const LocalFile& top) {
  using Request = v1::GetUsageRequest;
  const Request::Parts parts = options.summarize ? Request::NONE : Request::SUBDIRECTORIES;
  ASSIGN_OR_RETURN(const v1::GetUsageResponse usage, FetchUsage(options.path, top, parts));
  TreeSizes sizes;
  sizes.total = TreeSize::From(usage.total());
  for (const auto& part : usage.parts()) {
    sizes.subdirectories[part.name()] = TreeSize::From(part.sums());
  }
  return sizes;
}

// An administrator's certificate may get further than the mount, whose root may be squashed.
Result<TreeSizes> FetchSizes(DuOptions options, const LocalFile& top, const Console& console) {
  UseClusterOf(top, options.cluster);
  if (options.walk) return FetchTreeSizes(options, top.inode, console);
  Result<TreeSizes> kept = FetchKeptSizes(options, top);
  if (kept || options.allocated || !OpenCluster(options.cluster)) return kept;
  if (kept.error().code() == ErrorCode::kNotSupported) {
    console.err << fmt::format("cairn: {}; scanning the tree instead\n", kept.error().message());
  }
  return FetchTreeSizes(options, top.inode, console);
}

Result<ExitCode> MeasureDuPath(const DuOptions& options, Table& table, const Console& console) {
  ASSIGN_OR_RETURN(const LocalFile top, FindLocalFile(options.path));
  RETURN_IF_ERROR(CheckDirectory(options.path, top));
  if (options.users || options.groups) {
    const auto parts = options.users ? v1::GetUsageRequest::USERS : v1::GetUsageRequest::GROUPS;
    ASSIGN_OR_RETURN(const v1::GetUsageResponse usage, FetchUsage(options.path, top, parts));
    PrintOwners(usage, options.users, options.cluster.json, console);
    return ExitCode::kOk;
  }
  ASSIGN_OR_RETURN(const TreeSizes sizes, FetchSizes(options, top, console));
  ReportTreeSizes(options, sizes, table, console);
  return ExitCode::kOk;
}

Result<ExitCode> RunDu(DuOptions options, const Console& console) {
  Table table({options.allocated ? "ALLOCATED" : "SIZE", "FILES", "DIRECTORIES", "PATH"});
  Result<ExitCode> result =
      RunOnEachPath(options.path, options.more_paths, options.cluster.json, console,
                    [&] { return MeasureDuPath(options, table, console); });
  if (!options.cluster.json && !table.empty()) table.Print(console);
  return result;
}

}  // namespace

void AddDuVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("du", "Show disk usage and file counts of a directory");
  verb.footer(
      "SIZE is the apparent size of regular files, including holes and excluding replication.\n"
      "ALLOCATED is the space used by one copy. A file with several hard links is counted once.");
  auto options = std::make_shared<DuOptions>();
  verb.add_option("directory", options->path, "Directory on a Cairn mount")->capture_default_str();
  verb.add_option("more", options->more_paths, "Additional paths");
  AddClusterOptions(verb, options->cluster);
  verb.add_flag("-s,--summarize", options->summarize, "Show only the total");
  CLI::Option* walk = verb.add_flag(
      "--walk", options->walk, "Scan the tree and count every file that has a hard link in it");
  verb.add_flag("--allocated", options->allocated, "Show allocated space instead of apparent sizes")
      ->excludes(walk);
  CLI::Option* users = verb.add_flag("--users", options->users, "Show cluster-wide usage by user");
  users->excludes(walk);
  verb.add_flag("--groups", options->groups, "Show cluster-wide usage by group")
      ->excludes(walk, users);
  AddHumanReadableFlag(verb);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunDu(*options, console); };
  });
}

}  // namespace cairn
