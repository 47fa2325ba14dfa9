#include <sys/stat.h>

#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "cli/connection/admin_client.h"
#include "cli/connection/class_options.h"
#include "cli/files/each_path.h"
#include "cli/files/layout_text.h"
#include "cli/files/local_file.h"
#include "cli/files/subdirectories.h"
#include "cli/output/progress_report.h"
#include "cli/verb.h"
#include "common/disk_class.h"
#include "common/ids.h"
#include "common/units.h"

namespace cairn {

namespace {
// Without -R, subdirectories are only looked at for the answer, which a large tree must not delay.
constexpr Duration kSubdirectoryLookTime = std::chrono::seconds(2);

struct LayoutSetOptions {
  ClusterOptions cluster;
  std::string path;
  std::vector<std::string> more_paths;
  uint32_t copies = 0;
  ClassOptions disk_class;
  std::string chunk_size;
  std::optional<std::string> code;
  std::optional<std::string> later_class;
  std::optional<std::string> after;
  bool inherit = false;
  bool recursive = false;
};

// What became of the directories below the one that was named.
struct SubdirectoryLayouts {
  uint64_t set = 0;
  uint64_t differing = 0;
  std::set<std::string> differences;  // "1 copy"
  bool all_seen = true;
};

Result<uint32_t> ParseChunkSize(const std::string& text) {
  ASSIGN_OR_RETURN(const uint64_t bytes, ParseSize(text));
  const bool power_of_two = (bytes & (bytes - 1)) == 0;
  if (power_of_two && bytes >= kMinChunkSize && bytes <= kMaxChunkSize) {
    return static_cast<uint32_t>(bytes);
  }
  return Fail(ErrorCode::kInvalidArgument,
              "invalid --chunk-size {}: must be a power of two from {}M to {}M", text,
              kMinChunkSize >> 20, kMaxChunkSize >> 20);
}

Status AddLaterLayout(const LayoutSetOptions& options, v1::SetLayoutRequest& request) {
  if (!options.code && !options.later_class && !options.after) return OkStatus();
  v1::LaterLayout& later = *request.mutable_later();
  request.set_chooses_code(options.code == "auto");
  if (options.code && !request.chooses_code()) {
    ASSIGN_OR_RETURN(*later.mutable_code(), ParseErasureCode(*options.code));
  }
  if (options.later_class) {
    later.set_disk_class(*options.later_class == "same" ? "" : *options.later_class);
  }
  if (!options.after) return OkStatus();
  ASSIGN_OR_RETURN(const std::chrono::seconds after, ParseDuration(*options.after));
  if (after.count() > std::numeric_limits<uint32_t>::max()) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "invalid --after {}: must be at most 136 years", *options.after);
  }
  later.set_after_seconds(static_cast<uint32_t>(after.count()));
  return OkStatus();
}

Result<v1::SetLayoutRequest> MakeRequest(const LayoutSetOptions& options) {
  v1::SetLayoutRequest request;
  request.set_inherit(options.inherit);
  request.set_copies(options.copies);
  options.disk_class.AddTo(request);
  if (!options.chunk_size.empty()) {
    ASSIGN_OR_RETURN(const uint32_t bytes, ParseChunkSize(options.chunk_size));
    request.set_chunk_size(bytes);
  }
  RETURN_IF_ERROR(AddLaterLayout(options, request));
  const bool sets_something = options.copies != 0 || !options.chunk_size.empty() ||
                              options.disk_class.word || request.has_later();
  if (sets_something != options.inherit) return request;
  return Fail(ErrorCode::kInvalidArgument,
              "specify --copies, --class, --chunk-size, --code, --later-class or --after, or "
              "--inherit alone");
}

// `where` is the directory after the change, if the leader has answered.
std::string Told(const LayoutSetOptions& options, const Result<v1::WhereResponse>& where) {
  if (options.inherit) return options.path + ": new files get the cluster default";
  std::string what;
  if (options.copies != 0) what = CopiesText(options.copies);
  if (options.disk_class.word)
    what += fmt::format("{}class {}", what.empty() ? "" : ", ", *options.disk_class.word);
  if (!options.chunk_size.empty()) {
    what += fmt::format("{}chunks of {}", what.empty() ? "" : ", ", options.chunk_size);
  }
  if (what.empty()) what = where ? StoredLayoutText(*where) : "the new layout";
  if (where && where->has_later_pool()) what += ", and " + IdleFilesText(*where);
  return fmt::format(
      "{}: new files get {}; existing files are unchanged (see 'cairn layout apply')", options.path,
      what);
}

std::string ToldOfSubdirectories(const SubdirectoryLayouts& below) {
  if (below.set > 0) {
    return fmt::format("also applied to {}\n",
                       CountText(below.set, "subdirectory", "subdirectories"));
  }
  if (below.differing == 0) return "";
  return fmt::format("{}{} ({}); -R sets subdirectories too\n", below.all_seen ? "" : "at least ",
                     CountText(below.differing, "subdirectory keeps its own layout",
                               "subdirectories keep their own layout"),
                     fmt::join(below.differences, "; "));
}

Status SendLayout(AdminClient& client, v1::SetLayoutRequest request, uint64_t inode) {
  request.set_inode(inode);
  v1::SetLayoutResponse response;
  return client.CallLeader("SetLayout", request, response, Deadline::After(kChangeTime));
}

Result<v1::WhereResponse> FetchDirectoryLayout(AdminClient& client, uint64_t inode) {
  v1::WhereRequest request;
  request.set_inode(inode);
  v1::WhereResponse where;
  RETURN_IF_ERROR(client.CallLeader("Where", request, where, Deadline::After(kAskTime)));
  return where;
}

// Describes those parts of a directory's layout that `change` is about.
Result<std::string> FetchLayoutText(AdminClient& client, const v1::SetLayoutRequest& change,
                                    uint64_t inode) {
  ASSIGN_OR_RETURN(const v1::WhereResponse where, FetchDirectoryLayout(client, inode));
  std::vector<std::string> parts;
  if (change.inherit() || change.copies() != 0) parts.push_back(CopiesText(where.copies()));
  if (change.has_disk_class() || (change.inherit() && where.has_disk_class()))
    parts.push_back("class " + (where.has_disk_class() ? where.disk_class() : "any"));
  if (change.inherit() || change.chunk_size() != 0) {
    parts.push_back("chunks of " + FormatBytes(where.layout().chunk_size()));
  }
  if (change.has_later() || (change.inherit() && where.has_later_pool())) {
    parts.push_back(where.has_later_pool() ? "files " + IdleFilesText(where) : "idle files stay");
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

// The layout has been set, so a failure here only makes the answer less exact.
SubdirectoryLayouts CompareSubdirectories(AdminClient& client, const v1::SetLayoutRequest& request,
                                          const std::string& path) {
  SubdirectoryLayouts below;
  const Result<std::string> wanted = FetchLayoutText(client, request, request.inode());
  const auto compare = [&](uint64_t inode) -> Status {
    RETURN_IF_ERROR(wanted);
    const Result<std::string> layout = FetchLayoutText(client, request, inode);
    if (!layout && layout.error().code() == ErrorCode::kNotFound) return OkStatus();
    RETURN_IF_ERROR(layout);
    if (*layout == *wanted) return OkStatus();
    ++below.differing;
    below.differences.insert(*layout);
    return OkStatus();
  };
  const auto skipped = VisitSubdirectories(path, Deadline::After(kSubdirectoryLookTime), compare);
  below.all_seen = skipped.has_value() && skipped->empty();
  return below;
}

// A directory is set before it is listed, so one that is made meanwhile inherits the new layout.
Result<SubdirectoryLayouts> SetSubdirectories(AdminClient& client,
                                              const v1::SetLayoutRequest& request,
                                              const LayoutSetOptions& options,
                                              const Console& console) {
  SubdirectoryLayouts below;
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  const auto set = [&](uint64_t inode) -> Status {
    const Status sent = SendLayout(client, request, inode);
    if (sent.code() == ErrorCode::kNotFound) return OkStatus();  // It was removed meanwhile.
    RETURN_IF_ERROR(sent);
    progress.Show({"setting", "directories", ++below.set});
    return OkStatus();
  };
  const auto skipped =
      VisitSubdirectories(options.path, Deadline::After(std::chrono::years(10)), set);
  progress.Clear();
  if (!skipped.has_value()) {
    return Fail(skipped.error().code(),
                "{}; some subdirectories were not updated: run the command again",
                skipped.error().message());
  }
  for (const std::string& cause : *skipped) console.err << "cairn: skipped " << cause << "\n";
  below.all_seen = skipped->empty();
  return below;
}

void PrintLayoutSet(const LayoutSetOptions& options, const v1::SetLayoutRequest& request,
                    const Result<v1::WhereResponse>& where, const SubdirectoryLayouts& below,
                    const Console& console) {
  if (options.cluster.json) {
    Json answer = ToJson(request);
    answer["subdirectories"] = {{"set", std::to_string(below.set)},
                                {"differing", std::to_string(below.differing)},
                                {"all_seen", below.all_seen}};
    if (where && where->has_later_pool()) {
      answer["later_pool"] = ToJson(where->later_pool());
      answer["after_seconds"] = where->after_seconds();
    }
    return PrintJson(answer, console);
  }
  console.out << WithoutControls(Told(options, where) + "\n" + ToldOfSubdirectories(below));
  if (!options.recursive && !below.all_seen && below.differing == 0) {
    console.out << "subdirectories keep their own layout; -R sets them too\n";
  }
}

Result<ExitCode> SetLayout(LayoutSetOptions options, const Console& console) {
  ASSIGN_OR_RETURN(v1::SetLayoutRequest request, MakeRequest(options));
  ASSIGN_OR_RETURN(const LocalFile directory, FindLocalFile(options.path));
  RETURN_IF_ERROR(CheckDirectory(options.path, directory));
  UseClusterOf(directory, options.cluster);
  request.set_inode(directory.inode);
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  if (request.has_disk_class() || request.has_later()) {
    RETURN_IF_ERROR(CheckClusterHasClasses(client));
  }
  RETURN_IF_ERROR(SendLayout(client, request, directory.inode));
  const Result<v1::WhereResponse> where = FetchDirectoryLayout(client, directory.inode);
  if (!options.recursive) {
    PrintLayoutSet(options, request, where, CompareSubdirectories(client, request, options.path),
                   console);
    return ExitCode::kOk;
  }
  ASSIGN_OR_RETURN(const SubdirectoryLayouts below,
                   SetSubdirectories(client, request, options, console));
  PrintLayoutSet(options, request, where, below, console);
  return below.all_seen ? ExitCode::kOk : ExitCode::kPartial;
}
}  // namespace

void AddLayoutSetVerb(CLI::App& layout, Action& chosen) {
  CLI::App& verb = *layout.add_subcommand("set", "Set the layout for new files and subdirectories");
  auto options = std::make_shared<LayoutSetOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("directory", options->path, "Path on a Cairn mount")->required();
  verb.add_option("more", options->more_paths, "Additional paths");
  verb.add_option("--copies", options->copies, "Number of copies of each chunk")
      ->check(NumberOf("number of copies; give 1 or more"));
  AddClassOptions(verb, options->disk_class, /*allows_any=*/true);
  verb.add_option("--chunk-size", options->chunk_size, "Chunk size: a power of two from 1M to 64M");
  AddTextOption(verb, "--code", options->code,
                "Erasure code for idle files: auto, K+M (such as 4+2) or off");
  AddTextOption(verb, "--later-class", options->later_class,
                "Disk class for idle files: ssd, hdd or same")
      ->check(CLI::IsMember(
          std::vector<std::string>{std::string(kSsdClass), std::string(kHddClass), "same"}));
  AddTextOption(verb, "--after", options->after,
                "Time without changes after which a file is idle: 0s, 12h, 7d (default: 1d)");
  verb.add_flag("--inherit", options->inherit, "Reset to the cluster default");
  verb.add_flag("-R,--recursive", options->recursive, "Also apply to all existing subdirectories");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) {
      return RunOnEachPath(options->path, options->more_paths, options->cluster.json, console,
                           [&] { return SetLayout(*options, console); });
    };
  });
}

}  // namespace cairn
