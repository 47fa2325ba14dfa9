// `cairn du` has the leader add up a tree, which needs no call for each file.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/container/flat_hash_set.h"
#include "cli/connection/admin_client.h"
#include "cli/files/local_file.h"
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
  bool summarize = false;
};

struct TreeSize {
  uint64_t bytes = 0;
  uint64_t files = 0;
  uint64_t directories = 0;

  void Add(const TreeSize& other) {
    bytes += other.bytes;
    files += other.files;
    directories += other.directories;
  }
  std::vector<std::string> Row(const std::string& path) const {
    return {FormatBytes(bytes), std::to_string(files), std::to_string(directories),
            Printable(path)};
  }
  Json JsonFields(const std::string& path) const {
    return {{"path", Printable(path)},
            {"bytes", std::to_string(bytes)},
            {"files", std::to_string(files)},
            {"directories", std::to_string(directories)}};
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

void PrintTreeSizes(const DuOptions& options, const TreeSizes& sizes, const Console& console) {
  std::vector<std::pair<std::string, TreeSize>> rows;
  if (!options.summarize) rows.assign(sizes.subdirectories.begin(), sizes.subdirectories.end());
  std::stable_sort(rows.begin(), rows.end(),
                   [](const auto& a, const auto& b) { return a.second.bytes > b.second.bytes; });
  const std::string prefix = options.path.ends_with('/') ? options.path : options.path + "/";
  Table table({"SIZE", "FILES", "DIRECTORIES", "PATH"});
  Json subdirectories = Json::array();
  for (const auto& [name, size] : rows) {
    table.Add(size.Row(prefix + name));
    subdirectories.push_back(size.JsonFields(prefix + name));
  }
  table.Add(sizes.total.Row(options.path));
  if (!options.cluster.json) return table.Print(console);
  Json tree = sizes.total.JsonFields(options.path);
  tree["subdirectories"] = subdirectories;
  PrintJson(tree, console);
}

Result<ExitCode> RunDu(DuOptions options, const Console& console) {
  ASSIGN_OR_RETURN(const LocalFile top, FindLocalFile(options.path));
  RETURN_IF_ERROR(CheckDirectory(options.path, top));
  UseClusterOf(top, options.cluster);
  ASSIGN_OR_RETURN(const TreeSizes sizes, FetchTreeSizes(options, top.inode, console));
  PrintTreeSizes(options, sizes, console);
  return ExitCode::kOk;
}

}  // namespace

void AddDuVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("du", "Bytes and files below a directory");
  verb.footer(
      "SIZE adds up the sizes of regular files, with their holes and without their copies.\n"
      "A file with several names counts once.");
  auto options = std::make_shared<DuOptions>();
  verb.add_option("directory", options->path, "A directory below a mount")->capture_default_str();
  AddClusterOptions(verb, options->cluster);
  verb.add_flag("-s,--summarize", options->summarize, "Only the total");
  AddHumanReadableFlag(verb);
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunDu(*options, console); };
  });
}

}  // namespace cairn
