#include <sys/xattr.h>

#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "cli/files/mount_sync.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {

namespace {

struct SyncVerbOptions {
  std::string path;
  bool lists = false;
  bool accepts = false;
  bool json = false;
};

// Lists or accepts the incomplete files of a tree (decision 0062). It goes on after an error.
class IncompleteFileWalk {
 public:
  IncompleteFileWalk(const SyncVerbOptions& options, const Console& console)
      : options_(options), console_(console) {}

  ExitCode Run() {
    std::error_code error;
    std::filesystem::is_directory(options_.path, error) ? Walk(options_.path)
                                                        : Visit(options_.path);
    if (options_.json)
      PrintJson({{options_.accepts ? "accepted" : "incomplete", found_}}, console_);
    return code_;
  }

 private:
  void Walk(const std::filesystem::path& directory) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
      if (entry->is_symlink(error)) continue;
      entry->is_directory(error) ? Walk(entry->path()) : Visit(entry->path());
    }
    if (error) Report(error.value(), directory);
  }

  void Visit(const std::string& file) {
    if (::getxattr(file.c_str(), kIncompleteAttribute, nullptr, 0) < 0 ||
        (options_.accepts && ::removexattr(file.c_str(), kIncompleteAttribute) != 0))
      return Report(errno, file);
    if (options_.json) return found_.push_back(Printable(file));
    console_.out << Printable(file) << "\n";
  }

  void Report(int error, const std::string& path) {
    if (error == ENODATA || error == ENOENT || error == EOPNOTSUPP) return;
    const Status failure = Status::FromErrno(error, Printable(path));
    console_.err << "cairn: " << failure.message() << "\n";
    code_ = ExitCodeOf(failure);
  }

  const SyncVerbOptions& options_;
  const Console& console_;
  Json found_ = Json::array();
  ExitCode code_ = ExitCode::kOk;
};

Result<ExitCode> WalkIncompleteFiles(const SyncVerbOptions& options, const Console& console) {
  SyncAnswer answer;  // The sync discovers this mount's losses, and marks their files.
  if (::getxattr(options.path.c_str(), kSyncBelowAttribute, &answer, sizeof(answer)) < 0) {
    if (errno != EOPNOTSUPP && errno != ENODATA)
      return Fail(Status::FromErrno(errno, Printable(options.path)));
    return Fail(ErrorCode::kNotSupported, "{} is not on a Cairn mount of release 0.4 or later",
                Printable(options.path));
  }
  const Status synced = StatusOfSync(answer);
  if (answer.unfinished != 0) return Fail(synced);
  const ExitCode code = IncompleteFileWalk(options, console).Run();
  if (synced.ok() || synced.message().ends_with(kIncompleteAdvice)) return code;
  console.err << "cairn: " << synced.message() << "\n";  // These losses have no mark.
  return ExitCodeOf(synced);
}

Result<ExitCode> SyncPathOnMount(const SyncVerbOptions& options, const Console& console) {
  if (options.lists || options.accepts) return WalkIncompleteFiles(options, console);
  const MountSyncRequest request{options.path, /*before_unmount=*/false, std::nullopt};
  ASSIGN_OR_RETURN(const SyncAnswer answer, RequestSync(request, Deadline::After(kSyncAnswerTime)));
  RETURN_IF_ERROR(StatusOfSync(answer));
  if (options.json) PrintJson({{"synced", Printable(options.path)}}, console);
  return ExitCode::kOk;
}

}  // namespace

void AddSyncVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("sync", "Flush a mount's pending writes to disk and report lost writes");
  auto options = std::make_shared<SyncVerbOptions>();
  verb.add_option("path", options->path,
                  "Path on the mount; lost writes at or below it are reported")
      ->required();
  verb.add_flag("--list-incomplete", options->lists,
                "Sync only this path, and list its files that have lost writes");
  verb.add_flag("--accept-incomplete", options->accepts,
                "Like --list-incomplete, but also allow jobs and transactions to use the files")
      ->excludes("--list-incomplete");
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return SyncPathOnMount(*options, console); };
  });
}

}  // namespace cairn
