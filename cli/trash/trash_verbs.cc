// `cairn trash ls`, `empty` and `set` (docs/operations/trash.md).
#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "cli/files/each_path.h"
#include "cli/output/progress_report.h"
#include "cli/trash/trash_pages.h"
#include "cli/trash/trash_text.h"
#include "cli/verb.h"
#include "common/printable.h"
#include "common/units.h"

namespace cairn {
namespace {

struct TrashOptions {
  std::string directory = ".";
  std::vector<std::string> more_paths;
  bool recursive = false;
  std::optional<std::string> older;
  std::string keep;
  bool json = false;
};

std::string RetentionSentence(const std::string& directory, uint32_t seconds) {
  if (seconds == 0) return fmt::format("Files removed from {} are not kept.", Printable(directory));
  return fmt::format("Files removed from {} are kept for {}.", Printable(directory),
                     TrashRetentionText(seconds));
}

void PrintDeletion(TrashDeletion deletion, const TrashOptions& options, const Console& console) {
  console.out << fmt::format("Deletion {}\n", DeletionText(deletion, !options.recursive));
  std::ranges::reverse(deletion.items);
  std::ranges::stable_sort(deletion.items, {}, &v1::TrashItem::path);
  for (const v1::TrashItem* item : deletion.items) {
    if (item->is_purged()) continue;
    console.out << TrashItemLine(*item, PathOfTrashItem(options.directory, item->path()));
  }
}

// Keeps the order of the listing, in which the newest entry of a name comes first.
void PrintTrashJson(const std::vector<v1::TrashItem>& items, const TrashOptions& options,
                    const Console& console) {
  std::map<const v1::TrashItem*, std::string> deletions;
  for (const TrashDeletion& deletion : GroupDeletions(items)) {
    for (const v1::TrashItem* item : deletion.items) deletions[item] = deletion.name;
  }
  for (const v1::TrashItem& item : items) {
    if (item.is_purged()) continue;
    console.out << TrashItemJsonLine(item, PathOfTrashItem(options.directory, item.path()),
                                     deletions[&item]);
  }
}

// A `name` selects the entries of one file, which must have some.
Result<ExitCode> ListTrash(const TrashOptions& options, const std::string& name,
                           const Console& console) {
  ASSIGN_OR_RETURN(const TrashPlace place, OpenTrashPlace(options.directory, /*with_former=*/true));
  v1::ListTrashRequest request;
  request.set_below(place.below);
  request.set_is_complete(true);
  request.set_name(name);
  if (options.recursive) request.set_depth(v1::ListTrashRequest::TREE);
  std::vector<v1::TrashItem> items;
  v1::ListTrashResponse last;
  RETURN_IF_ERROR(FetchTrashPages(place.mount, request, [&](const v1::ListTrashResponse& page) {
    items.insert(items.end(), page.items().begin(), page.items().end());
    if (page.cursor().empty()) last = page;
  }));
  std::erase_if(items, std::mem_fn(&v1::TrashItem::is_restored));
  if (items.empty() && !name.empty()) return Fail(ErrorCode::kNotFound, "no such entry");
  if (options.json) {
    PrintTrashJson(items, options, console);
    return ExitCode::kOk;
  }
  console.out << (items.empty() ? "No trash entries found.\n" : TrashHeaderLine());
  for (TrashDeletion& each : GroupDeletions(items))
    PrintDeletion(std::move(each), options, console);
  if (items.empty() && !options.recursive) console.out << "Use -r to include subdirectories.\n";
  if (last.is_suspended()) {
    console.err << "cairn: the trash is suspended because the leader's disk is nearly full; "
                   "removed files are not kept\n";
  } else if ((items.empty() || last.keep_seconds() == 0) &&
             IsExistingDirectory(options.directory + "/")) {
    console.out << RetentionSentence(options.directory, last.keep_seconds()) << "\n";
  }
  return ExitCode::kOk;
}

Result<ExitCode> RunTrashLs(TrashOptions options, const Console& console) {
  options.directory = ResolveInRemovedDirectory(options.directory);
  Result<ExitCode> of_directory = ListTrash(options, "", console);
  const std::filesystem::path path = options.directory;
  if (of_directory || of_directory.error().code() != ErrorCode::kNotFound || !path.has_filename())
    return of_directory;
  TrashOptions parent = options;
  parent.directory = path.has_parent_path() ? path.parent_path().string() : ".";
  const Result<ExitCode> of_file = ListTrash(parent, path.filename().string(), console);
  if (of_file || options.directory.find_first_of("*?[") == std::string::npos)
    return of_file ? of_file : of_directory;
  return Fail(ErrorCode::kNotFound, "{}. For a pattern, use 'cairn trash restore --dry-run'",
              of_directory.error().message());
}

// `typo/..` must not stand for the whole directory.
Status CheckParentsResolve(const std::filesystem::path& path) {
  std::filesystem::path prefix;
  for (const std::filesystem::path& name : path) {
    if (name == ".." && !prefix.empty() && !IsExistingDirectory(prefix.string() + "/")) {
      return Status::Error(ErrorCode::kNotFound, "{} is not a directory",
                           Printable(prefix.string()));
    }
    prefix /= name;
  }
  return OkStatus();
}

// `ls` shows those too, so the user would expect them to be gone.
void MentionFormerDirectories(const std::string& directory, const Console& console) {
  const Result<TrashPlace> place = OpenTrashPlace(directory, /*with_former=*/true);
  if (!place || !IsExistingDirectory(directory + "/")) return;
  v1::ListTrashRequest request;
  request.set_below(place->below);
  request.set_is_complete(true);
  request.set_depth(v1::ListTrashRequest::TREE);
  v1::ListTrashResponse page;
  const auto is_former = [](const v1::TrashItem& item) {
    return item.is_in_removed_directory() && !item.is_purged() && !item.is_restored();
  };
  if (place->mount.Call(v1::FILES_LIST_TRASH, request, page).ok() &&
      std::ranges::any_of(page.items(), is_former)) {
    console.err << fmt::format(
        "cairn: the trash still has an earlier directory {}: to purge it, empty the parent's "
        "trash, or rename the current directory and repeat the command\n",
        QuotedPath(directory));
  }
}

// The entry of a directory goes in the pass after those inside it.
Result<ExitCode> RunTrashEmpty(const TrashOptions& options, const Console& console) {
  v1::EmptyTrashRequest request;
  if (options.older) {
    ASSIGN_OR_RETURN(const std::chrono::seconds older, ParseDuration(*options.older));
    request.set_older_seconds(static_cast<uint64_t>(older.count()));
  }
  RETURN_IF_ERROR(CheckParentsResolve(options.directory));
  ASSIGN_OR_RETURN(const TrashPlace place,
                   OpenTrashPlace(options.directory, /*with_former=*/false));
  request.set_below(place.below);
  const SystemClock clock;
  ProgressReport progress(console, clock, options.json);
  uint64_t removed = 0;
  uint64_t refused = 0;
  uint64_t restoring = 0;
  for (uint64_t before = UINT64_MAX; removed != before && (before == UINT64_MAX || refused > 0);) {
    before = removed;
    refused = restoring = 0;
    do {
      v1::EmptyTrashResponse page;
      RETURN_IF_ERROR(place.mount.Change(v1::FILES_EMPTY_TRASH, request, page));
      removed += page.entries();
      refused += page.refused();
      restoring += page.restoring();
      request.set_cursor(page.cursor());
      progress.Show({"emptying", "entries", removed});
    } while (!request.cursor().empty());
  }
  progress.Clear();
  if (refused == 0 && !options.older) MentionFormerDirectories(options.directory, console);
  const ExitCode code = refused == 0 ? ExitCode::kOk : ExitCode::kPartial;
  if (options.json) {
    PrintJson({{"removed", std::to_string(removed)}, {"refused", std::to_string(refused)}},
              console);
    return code;
  }
  console.out << fmt::format("Removed {} from the trash.\n",
                             CountText(removed, "entry", "entries"));
  if (restoring > 0) {
    console.out << fmt::format("Skipped {} because a restore is running: see 'cairn job ls'.\n",
                               CountText(restoring, "entry", "entries"));
  }
  if (refused > restoring) {
    console.out << fmt::format(
        "Skipped {} owned and removed by other users, or containing such entries.\n",
        CountText(refused - restoring, "entry", "entries"));
  }
  return code;
}

Result<ExitCode> RunTrashShow(const TrashOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(options.directory));
  v1::ListTrashRequest request;
  request.set_name("-");  // Any name keeps the listing short; only the setting is needed.
  v1::ListTrashResponse last;
  RETURN_IF_ERROR(
      FetchTrashPages(mount, request, [&](const v1::ListTrashResponse& page) { last = page; }));
  if (options.json) {
    PrintJson({{"keep_seconds", last.keep_seconds()}, {"suspended", last.is_suspended()}}, console);
    return ExitCode::kOk;
  }
  console.out << fmt::format(
      "{}: trash retention is {}{}\n", Printable(options.directory),
      last.keep_seconds() == 0 ? "off" : DurationInWords(last.keep_seconds()),
      last.is_suspended() ? " (suspended: the leader's disk is nearly full)" : "");
  return ExitCode::kOk;
}

Result<ExitCode> RunTrashSet(const TrashOptions& options, const Console& console) {
  v1::SetTrashRequest request;
  if (options.keep != "inherit") {
    ASSIGN_OR_RETURN(const uint32_t seconds, ParseTrashRetention(options.keep));
    request.set_seconds(seconds);
  }
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::OpenDirectory(options.directory));
  v1::SetTrashResponse response;
  RETURN_IF_ERROR(mount.Change(v1::FILES_SET_TRASH, request, response));
  if (options.json) {
    PrintJson({{"keep_seconds", response.keep_seconds()}}, console);
  } else {
    console.out << RetentionSentence(options.directory, response.keep_seconds())
                << " Earlier removals keep their expiry.\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddTrashVerbs(CLI::App& app, Action& chosen) {
  CLI::App& group = *app.add_subcommand("trash", "List, restore or purge deleted files");
  group.require_subcommand(1);
  auto options = std::make_shared<TrashOptions>();
  const auto add = [&](const char* name, const char* help, auto run) -> CLI::App& {
    CLI::App& verb = *group.add_subcommand(name, help);
    verb.callback([&chosen, options, run] {
      chosen = [options, run](const Console& console) {
        return RunOnEachPath(options->directory, options->more_paths, options->json, console,
                             [&] { return run(*options, console); });
      };
    });
    return verb;
  };
  CLI::App& list = add("ls", "List the deletions in a directory, or of a file", RunTrashLs);
  AddTrashRestoreVerb(group, chosen);
  CLI::App& empty = add("empty", "Permanently delete the trash entries of a path", RunTrashEmpty);
  CLI::App& set = add("set", "Set the trash retention of a directory tree", RunTrashSet);
  CLI::App& show = add("show", "Show the trash retention of a directory", RunTrashShow);
  show.add_option("directory", options->directory, "Directory on a Cairn mount")
      ->capture_default_str();
  for (CLI::App* verb : {&list, &empty}) {
    verb->add_option("directory", options->directory, "Existing or deleted path on a Cairn mount")
        ->capture_default_str();
  }
  list.add_flag("-r,--recursive", options->recursive, "Include subdirectories");
  list.add_flag("--json", options->json, "Print one line of JSON per entry");
  AddTextOption(empty, "--older", options->older,
                "Only entries removed at least this long ago: 12h, 3d")
      ->type_name("TIME");
  set.add_option("directory", options->directory, "Directory on a Cairn mount")->required();
  set.add_option("--keep", options->keep, "Retention: 12h, 7d, off or inherit")
      ->required()
      ->type_name("TIME");
  empty.footer("Subdirectories are included. Check with 'cairn trash ls -r' first.");
  set.footer("Applies to future deletions, including in subdirectories without their own setting.");
  for (CLI::App* verb : {&list, &set, &show})
    verb->add_option("more", options->more_paths, "Additional paths");
  for (CLI::App* verb : {&empty, &set, &show})
    verb->add_flag("--json", options->json, "Print JSON");
}

}  // namespace cairn
